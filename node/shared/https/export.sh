# shellcheck shell=sh
# Prints the certificates that a task of the proxy has for the host names in its arguments, as start.sh reads them.
store=/data/caddy/certificates
for name; do
    for folder in "$store"/*/"$name"; do
        issuer=${folder%/*} at=$folder/$name
        case $SHOAL_HTTPS_CONFIG in *"$issuer\""*) ;; *) continue ;; esac
        if [ ! -s "$at.key" ] || [ ! -s "$at.json" ] || [ ! -s "$at.crt" ]; then continue; fi
        printf '@issuer %s\n@name %s\n' "${issuer##*/}" "$name"
        for part in key json crt; do
            while read -r line || [ -n "$line" ]; do printf '%s\n' "$line"; done <"$at.$part"
            echo "@$part"
        done
    done
done
