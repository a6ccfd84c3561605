#!/usr/bin/env bash
# Setting up machines over SSH: what is refused before any change, interruptions, and the token.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_machines.sh
. ../lib_setup.sh
setup_up 3

add() { laptop shoal node add --package "/tmp/$PACKAGE" "$@"; }
expect_exit 0 laptop shoal init --package /tmp ssh://root@h1

say "-- one machine that fails a check keeps all unchanged"
expect_exit 2 add h2
for one in "$(address 2)" '[fd00::2]:2377'; do
    expect_error 'several machines cannot have one address' add --advertise-addr "$one" ssh://root@h2 ssh://guest@h3
done
expect_error 'h3: its user cannot become root: .*password' add --advertise-addr eth0 ssh://root@h2 ssh://guest@h3
expect_match 'no machine was changed'
expect_error 'h3:2200: ssh cannot log in: .*refused' add ssh://root@h3:2200
expect_error 'same machine as h2' add ssh://root@h2 "ssh://root@$(address 2)"
machine_wrap 3 date 'echo $(($(/bin/date +%s) + 3600))'
expect_error 'h3: its clock is 3[0-9]{3} s ahead' add ssh://root@h3
machine_unwrap 3 date
machine 3 mount -t tmpfs -o size=8m none /var/lib/shoal
expect_error 'h3: the disk of /var/lib/shoal has 8 MiB free' add ssh://root@h3
machine 3 umount /var/lib/shoal
machine 3 systemd-run --unit=other socat -u UDP-RECV:7946 /dev/null
expect_match_within 30 7946 machine 3 ss -lnu
expect_error 'h3: port 7946/udp is in use' add ssh://root@h3
machine 3 systemctl stop other
machine 3 ip route add prohibit "$(address 1)"
expect_error "h3: it cannot connect to the manager at $(address 1):2377" add ssh://root@h3
machine 3 ip route del prohibit "$(address 1)"
laptop sh -c "mkdir other; cp /tmp/$PACKAGE other/shoal_$VERSION~debian9_amd64.deb"
expect_error 'h3: it needs a package for .*--package' laptop shoal node add --package other ssh://root@h3
laptop cp "/tmp/$PACKAGE" other
laptop sh -c 'cd other; sha256sum ./* >SHA256SUMS; truncate -s -1 ./*.deb'
expect_error 'checksum is not the one in SHA256SUMS' laptop shoal node add --package other ssh://root@h3
expect_bare 2
expect_bare 3

say "-- the power fails in the middle of an installation"
machine_wrap 2 dpkg 'case "$*" in *--install*) /usr/bin/dpkg --unpack "$3"; : >/run/held; exec sleep infinity ;; esac
    exec /usr/bin/dpkg "$@"'
add ssh://admin@h2 >"$WORK/printed" 2>&1 &
expect_within 120 machine 2 test -e /run/held
machine_unwrap 2 dpkg
machine_reset 2
! wait $! || fail "the command succeeded: $(cat "$WORK/printed")"
expect_success '0 of 1 machines are ready' cat "$WORK/printed"

say "-- the next run installs; while it joins, no process shows the token"
machine_wrap 2 shoal 'case "$*" in *" join "*)
        cat >/run/token; : >/run/held
        until [ -e /run/go ]; do sleep 0.05; done
        exec </run/token ;;
    esac
    exec /usr/bin/shoal "$@"'
laptop sh -c 'echo $$ >pid; exec "$@"' sh shoal node add --package "/tmp/$PACKAGE" ssh://admin@h2 >>"$WORK/printed" 2>&1 &
expect_within 120 machine 2 test -e /run/held
machine 2 cat /run/token >"$WORK/token"
grep -oP '^SHTKN-1-\w+-\K\w{25}$' "$WORK/token" >"$WORK/secret" || fail "no token on standard input"
! grep -lsaFf "$WORK/secret" /proc/[0-9]*/{cmdline,environ} | grep . || fail "a process shows the token"

say "-- the client is killed; the join goes on, and the next run finds it done"
laptop sh -c 'kill -9 $(cat pid)'
machine 2 touch /run/go
expect_ready 1 2
machine_unwrap 2 shoal
expect_success 'h2: ready as a worker' add ssh://admin@h2
expect_prints ssh://root@h1 laptop shoal cluster show -q
expect_error 'h2: it is a worker of this cluster already' add --manager ssh://admin@h2
expect_absent shoal-setup machine 2 ls /var/cache

say "-- a machine with the right version gets no file; a member of another cluster is refused"
machine_put 3 "$WORK/$PACKAGE" "/tmp/$PACKAGE"
expect_exit 0 machine 3 sh -s install "/tmp/$PACKAGE" <../../../packaging/shoal-install
expect_error 'not in the cluster that this client remembers' laptop shoal init ssh://root@h3
expect_absent sending laptop env XDG_CONFIG_HOME=/home/me/second shoal init ssh://root@h3
expect_error 'h3: it is a member of another cluster' add ssh://root@h3
expect_error 'h3: it is a manager of another cluster' laptop shoal init ssh://root@h3
expect_exit 0 shoal 3 leave --force

say "-- the token admits no second node, not even after the first was removed"
join() { shoal 3 join --token-stdin "$(address 1):2377" <"$WORK/token" 2>&1 | tee -a "$WORK/printed"; }
expect_success 'admits one node, and node .* has used it' join
expect_exit 0 shoal 1 node rm --force h2
expect_success 'admits one node, and node .* has used it' join
expect_absent '"h3"' shoal 1 node ls --format json

say "-- no log has it"
grep -q 'audit: POST /swarm/token' "$WORK/1/log" || fail "the audit log does not show that a token was made"
! grep -laFf "$WORK/secret" "$WORK"/*/log "$WORK/printed" | grep . || fail "a log has the token"
for i in laptop 1 2 3; do
    ! machine "$i" grep -rlsaFf - /var/log/sshd.log /var/log/dpkg.log /var/lib/shoal /home /root <"$WORK/secret" | grep . ||
        fail "a file of machine $i has the token"
done
say "faults are refused or healed"
