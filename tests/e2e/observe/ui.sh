#!/usr/bin/env bash
# The web page in a real browser: it shows the cluster, keeps texts as text, and reveals nothing else.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh
. ../lib_backup.sh
. ../lib_volume.sh
needs_mirrors
need jq ss chromium restic rsync
cluster_up 4
cluster_join 3
make_image
SCREENSHOTS=${SCREENSHOTS:-$WORK}
shoal 1 image import "$WORK/image.tar" shop:1 >/dev/null
shoal 1 secret create password - <<<hunter22 >/dev/null
create() { expect_exit 0 shoal 1 service create --detach --stop-grace-period 1s --name "$@"; }
create web --replicas 4 --publish 8080:80 --secret password --env KEY=hunter22 --label key=hunter22 --update-delay 1h \
    shop:1 sh -c 'echo "GET /<b>bold</b> 200"; echo "cache is cold" >&2; exec sleep 600' hunter22
create agent --mode global --tty shop:1 sh -c 'echo on a terminal; exec sleep 600'
create mailer --restart-condition none shop:1 sh -c 'exit 3'
create search --replicas 2 --constraint node.labels.disk==ssd shop:1 sleep 600
create crash --restart-delay 1h shop:1 sh -c 'echo "<i>SMTP_HOST</i> is not set"; exit 1'
cat >"$WORK/compose.yaml" <<'FILE'
name: blog
services:
  db:
    image: shop:$TAG
    command: [sh, -c, "echo 'first <img src=x> (1+1'; seq 200; exec sleep 600"]
    environment: {KEY: hunter22}
    stop_signal: SIGKILL
    volumes: ["data:/data"]
    deploy: {update_config: {monitor: 100ms}, resources: {limits: {memory: 64m}}}
volumes: {data: {}}
FILE
shoal 1 image import "$WORK/image.tar" shop:2 >/dev/null
for tag in 1 2; do TAG=$tag expect_exit 0 shoal 1 stack deploy -c "$WORK/compose.yaml"; done
mkdir "$WORK/backups"
expect_exit 0 shoal 1 address create public "$(address 200)"
expect_match_within 30 '^blog_data .* held' shoal 1 volume ls --cluster
expect_exit 0 shoal 1 volume backup --repository "$WORK/backups" --password-secret password \
    --trial-schedule @yearly --trial-cmd 'echo hunter22' blog_data
expect_running 1 web 4
expect_running 1 agent 4
expect_exit 0 shoal 1 service update --detach --force web

expect_error 'not a swarm manager' host 4 timeout 30 "$SHOAL" --socket "$WORK/4/run/shoal.sock" ui
# The browser's host has no network but loopback.
ip -n "$CLUSTER-client" link set eth0 down
ui() { host client "$SHOAL" --socket "$WORK/1/run/shoal.sock" ui; }
ui >"$WORK/url" &
within 30 test -s "$WORK/url" || fail "shoal ui prints no URL"
url=$(cat "$WORK/url")
get() { host client curl -sS -m 60 --noproxy '*' --path-as-is --fail-with-body "$@"; }
id_of() { get "${url}overview" | jq -r ".Services[], .Nodes[], .Networks[] | select(.Name == \"$1\") | .ID"; }
overview_has() { get "${url}overview" | holds "$1"; }
has_usage() { get "${url}usage/$(id_of "$1")" | holds "[.Tasks[] | select(.MemoryKiB[0] > 0)] | length >= $2"; }
logs_have() { get "${url}logs/$(id_of "$1")" | grep -aq "$2"; }

say "-- only on loopback, only with the token, only reading, no secrets"
[ "$(host client ss -Hltn | awk '{ print $4 }')" = 127.0.0.1:7948 ] || fail "it listens elsewhere"
expect_error 'already in use.*--listen' ui
expect_exit 0 get -i -H 'Host: localhost:9000' "$url"
expect_match "Content-Security-Policy: default-src 'none'"
for name in shop.example localhost.example 127.0.0.1.example; do
    expect_error 'must be localhost' get -H "Host: $name" "${url}overview"
done
expect_error 403 get http://127.0.0.1:7948/
expect_error 403 get "${url%??}x/overview"
expect_error read-only get -X POST "${url}overview"
for path in services swarm ../swarm 'logs/web%3F' usage/web timeline/169 points/.. 'marks/a%3Fb' timeline/1/web "logs/$(id_of web)/5001" "usage/$(id_of ingress)"; do
    expect_error 404 get "$url$path"
done
within 60 overview_has '[.Tasks[] | select(.Current and .State == "running") | .Outdated] |
    length == 9 and (map(select(.)) | length == 3)' || fail "the update does not start"
within 60 overview_has 'any(.Tasks[]; .State == "failed")' || fail "no task has failed"
within 60 overview_has 'any(.Services[].Why.Places[]; .Code == "backs_off")' || fail "no task waits for its restart"
expect_within 60 logs_have agent terminal
expect_within 60 logs_have blog_db ' 200'
expect_within 60 has_usage agent 4 # from each node, this manager included
expect_within 60 has_usage blog_db 1
expect_exit 0 get "${url}overview"
! grep -o 'hunter22\|SWMTKN' <<<"$OUT" || fail "the page receives a secret"

# One browser, driven by its DevTools protocol: JSON messages that end with NUL, on descriptors 3 and 4.
mkfifo "$WORK/to" "$WORK/from"
host client chromium --headless=new --no-sandbox --disable-gpu --disable-quic --no-first-run \
    --disable-background-networking --disable-component-update --disable-sync --no-proxy-server \
    --user-data-dir="$WORK/profile" --hide-scrollbars --remote-debugging-pipe about:blank \
    3<"$WORK/to" 4>"$WORK/from" >/dev/null 2>&1 &
browser_pid=$!
exec {to}>"$WORK/to" {from}<"$WORK/from"
browser() { # METHOD PARAMETERS: prints the answer
    local message=
    printf '{"id":1,"method":"%s","params":%s%s}\0' "$1" "$2" "${session:+,\"sessionId\":$session}" >&"$to"
    until [[ $message == '{"id":'* ]]; do read -r -d '' -t 180 -u "$from" message || fail "the browser does not answer $1"; done
    echo "$message"
}
target=$(browser Target.createTarget '{"url":"about:blank"}' | jq .result.targetId)
session=$(browser Target.attachToTarget "{\"targetId\":$target,\"flatten\":true}" | jq .result.sessionId)

page() { # NAME FRAGMENT light|dark
    picture=$SCREENSHOTS/$1.png
    browser Emulation.setDeviceMetricsOverride "{\"width\":${WIDTH:-1280},\"height\":1200,\"deviceScaleFactor\":1,\"mobile\":false}"
    browser Emulation.setEmulatedMedia "{\"features\":[{\"name\":\"prefers-color-scheme\",\"value\":\"$3\"}]}"
    browser Page.navigate "{\"url\":\"$url#$2\"}"
} >/dev/null
shows() { # PATTERN..: sets $drawn, and $lacking to the first one that it lacks
    drawn=$(browser Runtime.evaluate '{"expression":"document.body?.innerHTML"}' | jq -r .result.result.value)
    for lacking; do grep -qE -- "$lacking" <<<"$drawn" || return 1; done
}
expect_all() {
    within 90 shows "$@" || fail "the page does not show /$lacking/: $drawn"
    [ "$SCREENSHOTS" = "$WORK" ] || browser Page.captureScreenshot '{}' | jq -r .result.data | base64 -d >"$picture"
}
# run CODE: prints what the body of an async function returns in the page
run() {
    browser Runtime.evaluate "$(jq -nc --arg code "(async () => { $1 })()" '{expression: $code, awaitPromise: true}')" |
        jq -r '.result.result | .value // .description'
}
is_true() { [ "$(run "return String($1)")" = true ]; }
expect_true() { within 30 is_true "$1" || fail "not true in the page: $1"; }
# intercept PREFIX ANSWER: the page's requests that begin with PREFIX get ANSWER, an expression. No PREFIX ends that.
intercept() { run "window.real ??= fetch; window.fetch = (path, options) => path.startsWith('${1:--}') ? ${2:-null} : real(path, options)" >/dev/null; }
HANGS='new Promise(() => {})' FAILS='Promise.resolve(new Response("it broke", { status: 500 }))'
background() { browser Runtime.evaluate '{"expression":"getComputedStyle(document.body).backgroundColor"}'; }

say "-- nodes, services, updates, reasons and logs"
page overview / light
expect_all '>live<' '>h4<' 'leader · 10.99.0' '>Memory<' '1 of 4 tasks updated' '>blocked<' '>failing<' '8080 → 80/tcp'
expect_all '>&lt;i&gt;SMTP_HOST&lt;/i&gt; is not set<' 'class="cut bad"[^>]*>crash<' '>Reasons, logs and tasks<'
expect_all '>Notes<.*blog_data has a good backup'
! grep -q 'good backup\|>note<' <<<"${drawn%%>Notes<*}" || fail "something healthy needs attention"
expect_all '<table.*>crash<.*>mailer<.*>search<.*>web<.*>agent<' # what fails comes first
page service "/services/$(id_of web)" dark
expect_all 'GET /&lt;b&gt;bold&lt;/b&gt; 200' 'cache is cold' '>web.4<' 'previous version'
page terminal "/services/$(id_of agent)" light
expect_all '>on a terminal<'
WIDTH=500 page reasons "/services/$(id_of search)" light
expect_all '>Reasons<' 'disk==ssd'
page node "/nodes/$(id_of h1)" light
expect_all 'certificate valid until' '>agent.h1<' 'class="plot"' 'class="spark ' '>The last day<'

page usage /usage light
expect_all '>Peak memory<' '<polyline class="c[0-7]"[^>]*><title>blog_db<' '<title>h4<' 'class="marks"[^>]*><line'

say "-- stacks, networks, volumes and the search"
page stack /stacks/blog light
expect_all '>Revision 2 <' 'blog_db: [^<]*shop:1 → [^<]*shop:2<' '>blog_db added<' '>blog_default<' '>blog_data<'
expect_all '>Backup<' '>taken [^<]+<' '>restored and started, [^<]+<'
expect_success 'taken 2 days ago.*restored and started, 2 days ago' browser Runtime.evaluate "$(jq -nc --arg code '(async () => {
    const { cluster } = await import("./model.js"), { volumes } = await import("./lists.js");
    cluster.Now += 2.5 * 86400e3;
    return [volumes(cluster.Volumes)].flat(3).map(part => part?.textContent).join();
})()' '{expression: $code, awaitPromise: true}')"
page addresses /addresses light
expect_all ">public<.*>held<.*>$(address 200)<.*>h[1-4]<" 'No host names'
expect_success 'b.testnoneweb.*a.testexpiringwebsoon.*c.testvalid.*d.testunknown' browser Runtime.evaluate "$(jq -nc --arg code '(async () => {
    const { hostsOf } = await import("./model.js"), { hosts } = await import("./lists.js");
    const until = (Host, Issuer, day) => ({ Host, Issuer, NotBefore: "2030-01-01T00:00:00Z", NotAfter: `2030-${day}T00:00:00Z` });
    const proxy = (...Names) => ({ report: { HTTPS: { Names } } });
    return ["b", "a", "c", "d"].map(name => hosts(hostsOf({ Now: Date.parse("2030-03-01"), Services: [{ Name: "web", Hosts: [`${name}.test`] }],
        Nodes: [proxy(until("a.test", "late", "09-01"), until("b.test", "late", "09-01"), until("c.test", "late", "09-01")),
            proxy(until("a.test", "soon", "03-02"), { Host: "b.test" })] })).textContent).join();
})()' '{expression: $code, awaitPromise: true}')"
page survival /survival light
expect_all '>blog<.*>data<.*volume blog_data has no mirror, so only its last backup would be left' '>blog_data<.*>taken [^<]+<'
page operations /operations light
expect_all '>failed<.*>mailer<.*>in progress<.*>web<.*1 of 4 tasks updated.*>done<.*>blog<[^·]*>deploy · '
page network "/networks/$(id_of blog_default)" dark
expect_all ' encrypted' '>blog_db<' '>blog_db.1<.*>h[1-4]<.*>10\.'
page network "/networks/$(id_of blog_default)?q=blog_db.1" dark
expect_all 'Nothing matches.*>blog_db.1<'
page search '/stacks/blog/logs?q=%3CIMG+src%3Dx%3E+(1%2B' light
expect_all 'first <mark[^>]*>&lt;img src=x&gt; \(1\+</mark>1' 'lines match'
! grep -q '<img\|>200<' <<<"$drawn" || fail "the search shows markup, or lines that do not match"

say "-- filters, titles, going back, and small screens"
for path in history operations problems; do
    page filter "/$path?q=nonsense" light
    expect_all '>Nothing matches the filter'
    expect_true "document.title === '${path^} · Shoal'"
done
page filter '/nodes?q=manager' light
expect_all 'leader · 10.99.0'
page filter '/stacks?q=depends' light
expect_all '>blog<'
WIDTH=390 page phone / light
expect_all '>Notes<'
expect_true "document.querySelector('header').offsetHeight < 130 && document.documentElement.scrollWidth <= 390"
expect_true "!document.querySelector('main').textContent.includes('\`')"
expect_exit 0 run "scrollTo(0, 700); await new Promise(done => addEventListener('scroll', done)); document.querySelector('td a.name').click()"
expect_true "location.hash.startsWith('#/services/') && scrollY === 0 && document.activeElement.tagName === 'MAIN'"
expect_exit 0 run 'history.back()'
expect_true "location.hash === '#/' && scrollY === 700"
page reasons "/services/$(id_of search)" light
expect_all '>search.1, search.2<'
expect_prints '300 B, 500 rows, 100 more: use the filter.' run 'const { size } = await import("./elements.js"), { table } = await import("./parts.js");
    const big = table(["N"], Array(600).fill(1), n => [n], "");
    return `${size(300)}, ${big.querySelectorAll("td").length} rows, ${big.lastChild.textContent}`'
for scheme in light dark; do
    page contrast / $scheme
    expect_prints none run 'const pen = new OffscreenCanvas(1, 1).getContext("2d"), { badge } = await import("./parts.js");
        const light = (...layers) => {
            for (pen.fillStyle of layers) pen.fillRect(0, 0, 1, 1);
            const [r, g, b] = [...pen.getImageData(0, 0, 1, 1).data].map(c => ((c / 255 + .055) / 1.055) ** 2.4);
            return .2126 * r + .7152 * g + .0722 * b + .05;
        };
        return ["good", "busy", "warn", "bad", "idle"].filter(tone => {
            const one = document.body.appendChild(badge([tone, "x"])), style = getComputedStyle(one);
            const ratio = light(style.color) / light(getComputedStyle(document.body).backgroundColor, style.backgroundColor);
            one.remove();
            return Math.max(ratio, 1 / ratio) < 4.5;
        }).join() || "none"'
done

say "-- a request that hangs"
intercept logs/ "$HANGS"
page hanging "/services/$(id_of search)" light
expect_all '>waiting<' '> of 2<'
expect_exit 0 shoal 1 service scale --detach search=3
expect_all '>waiting<' '> of 3<'
page hanging /history light
expect_all '>live<' '>History<span'
intercept overview 'new Promise(go => window.release = go).then(() => real(path))'
expect_all '>waiting<' 'This is the state at'
intercept
expect_exit 0 run 'release()'
expect_all '>live<'

say "-- a mirror"
expect_exit 0 shoal 1 volume mirror --size 64M blog_data
page volumes /volumes light
expect_all '>Mirror<.*>blog_data<.*>in sync<[^·]*>h[1-4]<'

say "-- the past"
expect_exit 0 shoal 1 service update --volume-rewind 1h blog_db
expect_within 60 has_points blog_data
sed -i 's/deploy: {/&labels: {shoal.volume.rewind: 1h}, /' "$WORK/compose.yaml"
TAG=1 expect_exit 0 shoal 1 stack deploy -c "$WORK/compose.yaml"
expect_within 60 shoal 1 exec blog_db.1 sh -c 'echo x >/data/file; busybox sync -f /data'
for path in /stacks/blog/past /volumes/blog_data; do
    page past $path light
    expect_all "shoal [a-z]+ points $(cut -d/ -f3 <<<$path) " '>before deploying revision [0-9] of blog<' 'iB changed in blog_data<' '<line class="c0"'
    # The page's zone is not that of the command.
    browser Emulation.setTimezoneOverride '{"timezoneId":"America/St_Johns"}' >/dev/null
    for row in first last; do
        command=$(run "dispatchEvent(new Event('redraw')); document.querySelector('tr:$row-child button.moment').click(); return document.querySelector('#command').textContent")
        [[ $command == shoal\ *\ rewind\ * ]] || fail "the page has no command: $command"
        expect_success 'blog_data gets the data of' eval "shoal 1 ${command#shoal } --dry-run"
    done
    choose() { run "const field = document.querySelector('#moment'); field.value = '$1'; field.dispatchEvent(new Event('input', { bubbles: true }))"; }
    expect_exit 0 choose 2001-01-01T00:00
    expect_all '>The oldest point is from [-0-9]+ [:0-9]+ -0[23]:30\. '
done
lists_every_point() { is_true "document.querySelectorAll('button.moment').length >= $(shoal 1 volume points blog_data | tail -n +2 | cut -c 1-19 | sort -u | wc -l)"; }
expect_within 60 lists_every_point

say "-- each stack's protection, with the verdict of the command"
expect_verdict() { # STACK VERDICT
    expect_match_within 60 "^$1 $2" shoal 1 survival "$1"
    expect_all "class=\"badge [a-z]+\"[^>]*>$2<"
}
expect_exit 0 shoal 1 secret create backup-key - <<<word
cat >"$WORK/wiki.yaml" <<FILE
name: wiki
x-shoal: {backup: {repository: $WORK/backups, password-secret: key}}
services:
  db: {image: "shop:1", command: [sleep, "600"], stop_signal: SIGKILL, volumes: ["data:/data"], deploy: {update_config: {monitor: 100ms}}}
volumes: {data: {}}
secrets: {key: {external: true, name: backup-key}}
FILE
expect_exit 0 shoal 1 stack deploy -c "$WORK/wiki.yaml"
page unprotected /stacks/wiki light
expect_verdict wiki 'depends on a single machine'
expect_all '>cannot go back<'
sed -i 's/^x-shoal: {/&survive: true, /' "$WORK/wiki.yaml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/wiki.yaml"
expect_within 180 has_backup 1 wiki
expect_exit 0 shoal 1 stack trial wiki
browser Runtime.evaluate '{"expression":"document.activeElement.blur()"}' >/dev/null # the README has this picture
page protected /stacks/wiki light
expect_verdict wiki 'survives the loss of any one machine'
expect_all 'badge good">goes back [^<]+<' 'badge good">backup proved [^<]+<' '>last backup [^<]+<'
for path in / /stacks /survival; do
    page "verdicts${path#/}" $path light
    expect_all '>blog<.*>no stack backup<' '>wiki<.*>survives the loss of any one machine<.*>backup proved '
done

expect_all '>Oldest point<.*>wiki_data<.*>[-0-9]+ [:0-9]+ -0[23]:30<'
page proved /volumes light
expect_all '>wiki_data<.*>restored and started, '

say "-- a request that fails"
intercept survival "$FAILS"
page failing /stacks/wiki light
expect_all '>incomplete<' 'it broke' '>survival not known<' '>backup not known<'
intercept
expect_all '>live<' 'badge good">backup proved'

say "-- a trial proves only the volumes of its backup"
sed -i 's|"data:/data"|&, "files:/files"|; s/^volumes: {/&files: {}, /' "$WORK/wiki.yaml"
expect_exit 0 shoal 1 stack deploy -c "$WORK/wiki.yaml"
page partial /stacks/wiki light
expect_all 'badge warn">partial backup proved' 'not in the tried backup: wiki_files'
expect_match_within 30 '^note: the last trial restore of stack wiki was without volume wiki_files' shoal 1 doctor
expect_prints 'bad first backup failed, bad backups fail, bad trial failed, warn partial backup proved' run 'const { backupOf } = await import("./promises.js");
    const BackedUpAt = new Date().toISOString(), tried = { BackedUpAt, TriedAt: BackedUpAt };
    return [{ BackupFailed: true }, { ...tried, BackupFailed: true }, { ...tried, TrialFailed: true }, { ...tried, Omissions: ["a"] }]
        .map(all => backupOf({ AllMachines: { HasRepository: true, ...all } }).slice(0, 2).join(" ").replace(" just now", "")).join(", ")'

say "-- a lost node"
cat >"$WORK/notes.yaml" <<'FILE'
name: notes
services:
  db: {image: "shop:1", command: [sleep, "600"], volumes: ["data:/data"], deploy: {placement: {constraints: [node.hostname==h4]}, update_config: {monitor: 100ms}}}
volumes: {data: {}}
FILE
expect_exit 0 shoal 1 stack deploy -c "$WORK/notes.yaml"
expect_match_within 30 '^notes_data .* held' shoal 1 volume ls --cluster
host_kill 4
page lost-volume '/volumes?q=notes' light
expect_all '>notes_data</div></td><td class=""><span class="badge bad">node is down<'
page lost-node "/nodes/$(id_of h4)" light
expect_all '>Needs attention<.*service notes_db is unreachable'
for path in /stacks/notes "/services/$(id_of agent)"; do # with frames, and from a terminal
    page lost-logs "$path/logs?q=nonsense" light
    expect_all '>incomplete<' '>Logs of (notes_db|agent) are missing: cannot read the logs on node h4'
done

say "-- a manager that falls silent costs no request"
mkdir -p "$WORK/config/shoal"
api 1 GET /swarm 2>/dev/null | jq --arg work "$WORK" '{Cluster: .ID, Managers: ["3", "1"] | map("unix://\($work)/\(.)/run/shoal.sock")}' \
    >"$WORK/config/shoal/cluster.json"
host client env -u DOCKER_HOST XDG_CONFIG_HOME="$WORK/config" "$SHOAL" ui --listen 127.0.0.1:0 >"$WORK/other-url" 2>"$WORK/other-errors" &
expect_within 30 test -s "$WORK/other-url"
seen_by() { get "$(cat "$WORK/other-url")overview" | jq -r '.NodeID as $id | .Nodes[] | select(.ID == $id) | .Name'; }
expect_prints h3 seen_by
kill -STOP "$(cat "$WORK/3/pid")"
expect_prints h1 seen_by
expect_prints 1 grep -c 'lost connection to .*/3/run' "$WORK/other-errors" # it is not tried first again

say "-- without a leader, and without the daemon"
daemon_kill 2
daemon_kill 3
within 60 overview_has 'any(.Health.Findings[]; .Code == "no_leader")' || fail "the loss is not shown"
page outage / dark
expect_all '>live<' '>shoal recover<' '>web<'
daemon_kill 1
for scheme in light dark; do
    page "offline-$scheme" / $scheme
    expect_all '>offline<' 'The node does not answer'
    background >"$WORK/$scheme"
done
! cmp -s "$WORK"/{light,dark} || fail "dark and light look the same"
printf '{"id":1,"method":"Browser.close"}\0' >&"$to"
expect_within 60 ended "$browser_pid" # it writes to its profile until then
say "the page shows the cluster"
