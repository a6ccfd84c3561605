#!/usr/bin/env bash
# Prometheus, as a service on a worker and not as root, finds nodes, services and tasks through its task's socket.
set -eu
cd "$(dirname "$0")"
. ../e2e/lib_local.sh
. ../e2e/lib_guides.sh

need prometheus
local_up 2
cluster_join 1
expect_exit 0 shoal 1 network create edge
create() { expect_exit 0 shoal 1 service create -d --network edge --stop-signal KILL --name "$@"; }
targets() { host client curl -sf -m 5 "http://$(address 2):9090/api/v1/targets"; }
# has_targets JOB COUNT [CONDITION]
has_targets() { targets | holds "[.data.activeTargets[] | select(.labels.job == \"$1\" and ${3:-true})] | length == $2"; }

cat >"$WORK/prometheus.yml" <<'END'
global: {scrape_interval: 1s}
scrape_configs:
  - job_name: nodes
    dockerswarm_sd_configs: [{host: "unix:///var/run/docker.sock", role: nodes, port: 9323}]
  - job_name: services
    dockerswarm_sd_configs: [{host: "unix:///var/run/docker.sock", role: services}]
    relabel_configs: [{source_labels: [__meta_dockerswarm_service_name], regex: shop, action: keep}]
  - job_name: tasks
    dockerswarm_sd_configs: [{host: "unix:///var/run/docker.sock", role: tasks, refresh_interval: 1s}]
    relabel_configs: [{source_labels: [__meta_dockerswarm_service_name], regex: shop, action: keep}]
END
guide tools prometheus
guide_yaml | sed '1d; s/job_name: /&guide-/; s/app_edge/edge/; s/role: tasks/&, refresh_interval: 1s/' >>"$WORK/prometheus.yml"
expect_exit 0 shoal 1 config create prometheus "$WORK/prometheus.yml"
create shop --replicas 2 web:1 sh -c 'mkdir /www; echo "orders 1" >/www/metrics; exec httpd -f -p 80 -h /www'
serves_on() { echo "mkdir /www; echo 'orders 1' >/www/metrics; exec httpd -f -p $1 -h /www"; } # PORT
create published --label prometheus.job=published -p 8080:80 -p 8443:443 web:1 sh -c "$(serves_on 80)"
create exporter --label prometheus.job=exporter --label prometheus.port=9100 web:1 sh -c "$(serves_on 9100)"
create prometheus --api-access discover --constraint node.role==worker --user 65534 -p 9090:9090 \
    --config source=prometheus,target=/prometheus.yml --mount type=tmpfs,target=/data \
    --mount "type=bind,ro,src=$(type -P prometheus),dst=/bin/prometheus" web:1 \
    prometheus --config.file=/prometheus.yml --storage.tsdb.path=/data

within 90 has_targets tasks 2 '.health == "up"' || fail "no two tasks: $(targets) $(shoal 1 service logs prometheus 2>&1)"
expect_within 30 has_targets nodes 2
expect_within 30 has_targets services 1

say "-- the guide's configuration scrapes a task at its own port"
for job in published exporter; do
    expect_within 30 has_targets $job 1 '.health == "up"'
    expect_exit 0 has_targets $job 1
done
