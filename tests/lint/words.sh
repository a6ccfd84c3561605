#!/usr/bin/env bash
# What is in the tree is finished: no words that promise to finish it later. And everything that users
# read uses the plain terms of tests/lint/README.md: strings of the program, README.md and docs/.
. "$(dirname "$0")/lib.sh"
promises='TO''DO|FIX''ME|XX''X|HA''CK|not im''plemented yet|simpli''fied for now'
sources '*.c' '*.h' '*.sh' '*.md' '*.txt' '*.cmake' dev run |
    xargs -d '\n' grep -HnwE "$promises" >"$work/bad" || true
verdict "$work/bad" "a word that promises work instead of doing it"

riddles='nobody|somebody|whoever|anew|askers?|strangers?|go(es)? on|for want of|of before|in clear|sealed'
riddles="\b($riddles|(?<!there )is no (?!longer\b)\w+|(?<=: )(give|say|write))\b"
# Only what is between quotes, without comments.
sources '*.c' '*.h' | grep -v '^tests/' | xargs -d '\n' grep -Hn '"' |
    sed -E '/^[^:]+:[0-9]+: *(\/?\*|\/\/)/d; s| /\*.*||' | grep -iP "\"[^\"]*$riddles" >"$work/bad" || true
sources '*.md' '*.8' | grep -E '^(README.md|CONTRIBUTING.md|docs/)' |
    xargs -rd '\n' grep -HniP "$riddles" >>"$work/bad" || true
verdict "$work/bad" "a phrase that users should not have to interpret: tests/lint/README.md has the plain terms"

# These have no other meaning here, so they are also refused in names and comments.
private='(?<![a-z])(agendas?|conductors?|errands?|shelf|upkeep|(?<!shoal overlay )lanes?|remembered cluster'
private+='|fetch(es|ed|ing)? ahead|fault_(set|system|prefix))(?![a-z])'
sources '*.c' '*.h' '*.md' '*.8' | grep -vx tests/lint/README.md |
    xargs -d '\n' grep -HniP "$private" >"$work/bad" || true
verdict "$work/bad" "a private word: tests/lint/README.md has the standard term"
echo "no promises, no riddles, no private words"
