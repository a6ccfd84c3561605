# shellcheck shell=sh
# The command of the proxy's tasks. It needs only sh, wget, mkdir and sleep.
: "${SHOAL_HTTPS_CONFIG:?upgrade all managers}"
store=/data/caddy/certificates got=/dev/shm/certificates
nl='
'
umask 077

is_configured() { case $SHOAL_HTTPS_CONFIG in *"$1\""*) ;; *) return 1 ;; esac }

# Fetches the certificates of a ready task. 2: it is unreachable. Some builds of wget crash on -T.
# Only the password of a proxy keeps the key out of the arguments, which all users of the host can read.
ask() {
    no_proxy='' http_proxy=http://task:$SHOAL_HTTPS_KEY@shoal-https:8080 \
        wget -O $got http://shoal-https:8080/certificates 2>$got.log &
    tenths=0
    while kill -0 $! 2>/dev/null; do
        [ $((tenths += 1)) -le 100 ] || kill -9 $!
        sleep 0.1
    done
    wait $! && return
    [ $tenths -le 100 ] || return 2
    while read -r line; do
        case $line in *"No route"* | *"timed out"*) return 2 ;; esac
    done <$got.log
    return 1
}

# Stores what this node lacks. The health check waits for the names that another task serves.
keep() { # SOURCE
    while read -r line; do
        case $line in
        "@issuer "*) issuer=${line#* } && is_configured "$store/$issuer" || return ;;
        "@name "*) name=${line#* } text= ;;
        @key) key=$text text= ;;
        @json) json=$text text= ;;
        @crt)
            is_configured "\"$name" || continue
            at=$store/$issuer/$name/$name
            if [ ! -s "$at.crt" ]; then
                mkdir -p "${at%/*}" && printf %s "$key" >"$at.key" && printf %s "$json" >"$at.json" &&
                    printf %s "$text" >"$at.crt" || exit
                echo "copied the certificate of $name from $1"
            fi
            [ "$1" = 'a backup' ] || echo >"/dev/shm/awaited.$name"
            ;;
        ?*) text=$text$line$nl ;;
        esac
    done <$got
}

# The first task finds no other, and tasks of earlier versions share nothing.
refusals=0
while [ $refusals -lt 2 ]; do
    case $SHOAL_HTTPS_CONFIG in *$store/*) ;; *) break ;; esac
    ask
    case $? in
    0) keep 'another task'; break ;;
    1) refusals=$((refusals + 1)) ;;
    2)
        set -- $store/*/*/*.crt
        [ ! -e "$1" ] || break
        echo "waiting for the certificates of the other tasks, which are unreachable"
        ;;
    esac
done
printf %s "${SHOAL_HTTPS_RESTORED:-}" >$got
keep 'a backup'
: >$got

exec caddy run --config - <<END
$SHOAL_HTTPS_CONFIG
END
