# The keys that `docker stack deploy` serves; e2e/stack/deploy compares the results. No task is placed.
version: "3.13"
x-nowhere: &nowhere {constraints: [node.labels.none == 1]}
services:
  all:
    image: localhost/web:latest
    entrypoint: [sh, -c]
    command: echo "a b" 'c' $$HOME ${UNSET_IN_TESTS:-d}
    env_file: app.env
    environment: {Z: 1, B: own, B2: "true", EMPTY: "", UNSET_IN_TESTS: }
    labels: [a=1, b]
    hostname: "{{.Node.Hostname}}"
    user: "1:2"
    working_dir: /tmp
    tty: true
    stdin_open: true
    read_only: true
    init: true
    stop_signal: SIGINT
    stop_grace_period: 1m30s
    sysctls: [net.core.somaxconn=100]
    cap_add: [sys_time, NET_ADMIN]
    cap_drop: [CHOWN, ALL]
    ulimits: {nproc: 100, nofile: {soft: 10, hard: 20}}
    dns: 10.99.0.100
    dns_search: [b.test, a.test]
    extra_hosts: ["b:10.99.0.2", "a:10.99.0.1"]
    healthcheck: {test: exit 0, interval: 1s, timeout: 2s, retries: 3, start_period: 4s, start_interval: 5s}
    logging: {driver: json-file, options: {max-size: 1m}}
    ports: ["9002-9003:82-83", "9001:81/udp", 84, {target: 85, published: 9000, mode: host}]
    networks: {front: {aliases: [www]}, back: }
    secrets: [word, {source: another, target: key, uid: "1", gid: "2", mode: 0400}]
    configs: [page]
    volumes:
      - data:/data:ro,nocopy
      - ./here/../there:/there:rslave
      - /anonymous
      - outside:/outside
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1000000}}
      - {type: volume, source: named, target: /named}
    deploy:
      replicas: 2
      labels: {c: 3}
      resources: {limits: {cpus: "0.5", memory: 64M, pids: 10}, reservations: {cpus: "0.1", memory: 0.5G}}
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2, window: 1m}
      update_config: {delay: 1s, order: start-first, failure_action: rollback, max_failure_ratio: 0.3}
      rollback_config: {parallelism: 0, monitor: 1s}
      placement: {<<: *nowhere, preferences: [spread: node.labels.zone], max_replicas_per_node: 1}
  agent:
    image: localhost/web:latest
    restart: on-failure:3
    healthcheck: {disable: true}
    networks: [host]
    deploy: {mode: global, endpoint_mode: dnsrr, placement: *nowhere}
  job:
    image: localhost/web:latest
    deploy: {mode: replicated-job, replicas: 3, placement: *nowhere}
networks:
  front: {attachable: true, labels: [d=4]}
  back: {internal: true, name: behind}
  unused:
  host: {external: true}
volumes:
  data:
  outside: {external: true}
  named: {name: mine, driver: local, driver_opts: {type: tmpfs, device: tmpfs}, labels: {e: 5}}
secrets: {word: {file: word}, another: {file: ./word, name: a_word}}
configs: {page: {file: word, template_driver: golang}}
