#!/usr/bin/env bash
# The alerts of the manual, evaluated by Prometheus on a node's metrics: each fires for its fault, and for
# nothing else.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

need jq promtool
sed -n '/^groups:/,/^```/p' ../../../docs/guides/operations.md | sed '$d' >"$WORK/rules.yml"
cluster_up 1
make_small_image
cluster_join 1
expect_exit 0 shoal 1 image import "$WORK/image.tar" web:1
cd "$WORK"

metrics() { curl -sf --unix-socket "$WORK/1/run/shoal.sock" http://shoal/metrics; }
has_metric() { metrics | grep -E "^$1"; }
expect_metric() { within 90 has_metric "$1" || { metrics | grep ^shoal_; fail "no metric $1"; }; }
create() { expect_exit 0 shoal 1 service create --stop-signal KILL --name "$@"; }

# The alerts after the metrics on standard input have stayed as they are. promtool's clock starts at 0.
expect_alerts() { # MINUTES [ALERT[:SUBJECT]..]
    grep ^shoal_ | jq -Rn --argjson minutes "$1" '{
        rule_files: ["rules.yml"], evaluation_interval: "5m",
        tests: [{interval: "5m",
            input_series: [inputs | capture("(?<series>.*) (?<value>.*)") | {series, values:
                "\((.value | tonumber) - if .series | test("timestamp") then now | floor else 0 end)+0x\($minutes / 5)"}],
            promql_expr_test: [{eval_time: "\($minutes)m",
                expr: "count by (alertname, of) (label_join(ALERTS{alertstate=\"firing\"}, \"of\", \"\", \"service\", \"host\", \"stack\"))",
                exp_samples: [$ARGS.positional[] | split(":") | {value: 1, labels:
                    "{alertname=\"\(.[0])\"\(if .[1] then ",of=\"\(.[1])\"" else "" end)}"}]}]}]}' --args "${@:2}" >test.yml
    promtool test rules test.yml || fail "wrong alerts after $1 minutes"
}

say "-- all is well"
create web --update-monitor 100ms --ready-cmd 'test ! -e /down' --ready-interval 500ms web:1 sleep 1d
create once --mode replicated-job web:1 echo
create backup -d --schedule @yearly web:1 echo
expect_exit 0 shoal 1 service update -d --force backup
expect_metric 'shoal_job_last_success_timestamp_seconds\{service="backup"\} [1-9]'
metrics >well
expect_alerts 30 <well
expect_alerts $((27 * 60)) ShoalJobOverdue:backup <well

say "-- faults"
create hangs -d --schedule '@every 2s' web:1 sleep 1d
create fails -d --schedule @yearly --restart-condition none web:1 sh -c 'exit 1'
expect_exit 0 shoal 1 service update -d --force fails
create changed --update-monitor 100ms --update-order start-first --update-failure-action rollback web:1 sleep 1d
expect_exit 1 shoal 1 service update --entrypoint /missing changed
echo 'services: {once: {image: "web:1", command: [/missing], restart: "no"}}' >compose.yaml
expect_exit 1 shoal 1 stack deploy shop
expect_metric 'shoal_stack_deploy\{stack="shop",verdict="rolled_back"\} 1'
expect_exit 0 shoal 1 exec web.1 sh -c ': >/down'
expect_metric 'shoal_operation\{kind="deploy",target="shop",target_id="[0-9a-z]{25}",state="rolled_back"\} 1'
expect_metric 'shoal_service_change\{service="changed",verdict="rolled_back"\} 1'
expect_metric 'shoal_job_runs_skipped\{service="hangs"\} [1-9]'
expect_metric 'shoal_service_tasks_ready\{service="hangs"\} 1'
expect_metric 'shoal_job_last_run_failed\{service="fails"\} 1'
expect_metric 'shoal_service_tasks_ready\{service="web"\} 0'
{
    metrics
    for row in none:0 soon:$((EPOCHSECONDS + 86400)) good:$((EPOCHSECONDS + 30 * 86400)); do
        echo "shoal_https_certificate_expiry_timestamp_seconds{host=\"${row%:*}\"} ${row#*:}"
    done
    echo 'shoal_operation{kind="reboot",target="cluster",state="failed"} 1'
} >faults
expect_alerts 30 ShoalError ShoalTasksNotReady:web ShoalChangeFailed:changed ShoalJobFailed:fails \
    ShoalJobHangs:hangs ShoalDeployFailed:shop ShoalCertificateEnds:none ShoalCertificateEnds:soon \
    ShoalOperationFailed <faults
expect_exit 1 shoal 1 doctor
expect_match 'service web is unreachable'
expect_match 'service changed: its last change .*rolled back'
expect_match 'job hangs: its run has not ended'
expect_match 'job fails: its last run has failed'
say "the documented alerts are right"
