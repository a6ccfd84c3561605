#!/bin/sh
# guard.sh DIR SECONDS: installs DIR/new/*, and goes back unless the new daemon is confirmed in SECONDS.
#
# It runs in a unit of its own and needs nothing of Shoal, because the new program may not work at all.
# Its progress is in DIR, so that it can be started again at any point; until it has a result, a second
# unit does that at boot. The files: docs/formats/runtime.md.
set -u
DIR=$1 LIMIT=$2
UNITS=/etc/systemd/system RESUME=shoal-upgrade-resume.service
INSTALL_LIMIT=330 # shoal-install waits 300 s for dpkg's lock
export DPKG_DEB_COMPRESSOR_LEVEL=1 # the previous version stays on this disk

put() { # FILE TEXT: as a whole, and durably
    printf '%s\n' "$2" >"$1.new" && sync "$1.new" && mv "$1.new" "$1" && sync "$(dirname "$1")"
}

installer() { # ARGUMENT..: on failure, SAID has its last lines
    timeout -k 10 $INSTALL_LIMIT sh "$DIR/shoal-install" "$@" >"$DIR/output" 2>&1 9>&-
    status=$?
    cat "$DIR/output"
    SAID=$(tail -n 3 "$DIR/output" | tr -s ' \n' ' ' | sed 's/ $//' | tail -c 200)
    case $status in 124 | 125) SAID="it took more than $INSTALL_LIMIT s" ;; esac # 125 with uutils
    return $status
}

resume_at_boot() {
    mkdir -p $UNITS/multi-user.target.wants && put $UNITS/$RESUME "[Unit]
Description=Shoal: finish or undo an interrupted upgrade
Wants=network-online.target
After=network-online.target
RequiresMountsFor=\"$DIR\"

[Service]
ExecStart=/bin/sh \"$DIR/guard.sh\" \"$DIR\" $LIMIT" &&
        ln -sf $UNITS/$RESUME $UNITS/multi-user.target.wants/$RESUME && sync $UNITS/multi-user.target.wants
}

clean_up() {
    rm -f $UNITS/multi-user.target.wants/$RESUME $UNITS/$RESUME
    exit 0
}

finish() { # RESULT
    echo "$1"
    put "$DIR/result" "$1" || exit 1
    clean_up
}

is_confirmed() {
    waited=0
    until [ -e "$DIR/confirmed" ]; do
        [ $waited -lt $((LIMIT * 4)) ] || return 1
        sleep 0.25
        waited=$((waited + 1))
    done
}

exec 9>"$DIR/lock"
flock 9 || exit 1
[ ! -e "$DIR/result" ] || clean_up

if [ ! -e "$DIR/saved" ]; then
    rm -rf "$DIR/previous"
    installer repack "$DIR/previous" || finish "nothing was installed, because the present version cannot be saved: $SAID"
    { sync "$DIR"/previous/* "$DIR/previous" && resume_at_boot && put "$DIR/saved" ""; } ||
        finish "nothing was installed, because $DIR or $UNITS cannot be written"
fi

WHY=$(cat "$DIR/undoing" 2>/dev/null)
if [ -z "$WHY" ]; then
    if ! installer install "$DIR"/new/*; then
        WHY="the installation has failed ($SAID)"
    elif is_confirmed; then
        finish installed
    else
        WHY="the new version was not ready within $LIMIT s"
    fi
    put "$DIR/undoing" "$WHY" # if the disk is full, it goes back all the same
fi

installer install "$DIR"/previous/* || finish "$WHY, and it could not go back to the file in $DIR/previous ($SAID)"
finish "$WHY, so it has gone back to its previous version; \`journalctl -u shoal\` there has the details"
