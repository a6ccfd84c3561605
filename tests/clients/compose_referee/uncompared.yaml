# Compose cannot run these keys with the dockerd of Debian 12 and its builder, or without Swarm. Both must accept them in silence.
x-shoal: {survive: true}
services:
  all:
    build: {context: shop/build, dockerfile_inline: "FROM app:1", shm_size: 5m}
    deploy: {resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: seat, value: 1}}]}}}
    healthcheck: {test: "true", start_period: 1m, start_interval: 1s}
    volumes: [{type: volume, source: data, target: /data, volume: {subpath: part}}]
    configs: [page]
    pull_policy: missing
    post_start: [{command: a, user: b, privileged: true, working_dir: /c, environment: [D=e]}]
    pre_stop: [{command: a, user: b, privileged: true, working_dir: /c, environment: [D=e]}]
volumes: {data: {}}
configs: {page: {content: a, template_driver: golang}}
