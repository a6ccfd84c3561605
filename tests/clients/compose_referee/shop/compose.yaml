# The containers of this project must see the same under Compose and under Shoal.
version: "3"
name: shop
x-shoal: {survive: true, paths: {./data: data, /srv/host: bind}}
include: [{path: part/part.yaml, env_file: part/vars, project_directory: part}]
x-server: &server {extends: {file: base.yaml, service: server}}
services:
  migrate:
    <<: *server
    command: sh -c 'echo migrate >>/shared/order'
    volumes: ["shared:/shared"]
  once: {<<: *server, entrypoint: [], command: [echo, done]}
  db:
    <<: *server
    container_name: shop-sql
    restart: unless-stopped
    command: sh -c 'busybox grep -q db /shared/order || echo db >>/shared/order; echo db >/tmp/name; exec httpd -f -h /tmp'
    healthcheck: {test: "wget -O /dev/null http://db/name && wget -O /dev/null http://shop-sql/name", interval: 500ms, timeout: 30s, retries: 300}
    depends_on: {migrate: {condition: service_completed_successfully}}
    volumes: ["shared:/shared", /anonymous]
    networks: {default: {aliases: [store]}, back: {}}
  web:
    <<: *server
    entrypoint: [sh, -c]
    command: ["busybox grep -q web /shared/order || echo web >>/shared/order; echo web >/tmp/name; exec httpd -f -h /tmp"]
    depends_on: {db: {condition: service_healthy}}
    links: ["db:linked"]
    env_file: app.env
    environment: {OWN: own, OVERRIDDEN: early, EMPTY: "", UNSET: null, NUMBER: 15}
    volumes: ["shared:/shared", "./conf:/conf:ro", "./motd:/motd:ro", "./data:/data", "./link:/link"]
    secrets: [password, empty]
    configs: [{source: page, target: /page}]
    ports: ["8080:80"]
    expose: [80]
    labels: {test.tier: front}
    logging: {driver: json-file, options: {max-size: 1m}}
  strict:
    <<: *server
    command: [sleep, 1d]
    hostname: fixed
    user: "1000:1001"
    group_add: ["2000"]
    working_dir: /etc
    read_only: true
    tmpfs: ["/scratch:size=2m,mode=1777"]
    shm_size: 8m
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    ulimits: {nofile: {soft: 500, hard: 600}}
    sysctls: {net.core.somaxconn: 77}
    oom_score_adj: 500
    mem_limit: 64m
    pids_limit: 99
    cpus: 0.5
    extra_hosts: ["mail:192.0.2.7"]
    dns_search: [shop.test]
    dns_opt: ["attempts:3"]
    networks: [back]
  reader: {<<: *server, command: [sleep, 1d], volumes_from: [db]}
  helper: {<<: *server, command: [sleep, 1d], network_mode: "service:web"}
  idle: {<<: *server, command: [sleep, 1d], profiles: [never]}
  terminal:
    <<: *server
    command: [sh, -c, "trap 'echo stopped >/shared/.signal; exit' USR1; sleep 1d & wait"]
    init: true
    tty: true
    stdin_open: true
    stop_signal: USR1
    stop_grace_period: 1m
    isolation: default
    attach: false
    devices: ["/dev/zero:/dev/short", {source: /dev/full, target: /dev/long, permissions: r}]
    dns: [127.0.0.9]
    label_file: labels.txt
    env_file: [{path: raw.env, format: raw}, {path: missing.env, required: false}]
    depends_on: {idle: {condition: service_started, required: false}, web: {condition: service_started}}
    healthcheck: {disable: true}
    mem_reservation: 16m
    volumes:
      - "shared:/shared"
      - {type: volume, source: bare, target: /declared, read_only: true, consistency: cached, volume: {nocopy: true}}
      - {type: tmpfs, target: /scratch, tmpfs: {size: 3m, mode: 0o750}}
      - {type: bind, source: /srv/host, target: /conf, bind: {create_host_path: true, propagation: rprivate}}
      - {type: volume, source: memory, target: /anonymous, volume: {labels: {a: b}}}
      - "outside:/data"
    secrets: [{source: variable, target: password, uid: "5", gid: "6", mode: 0o440}]
    configs: [{source: page, target: /page, uid: "7", gid: "8", mode: 0o400}, {source: motd, target: /motd}]
  mighty: {<<: *server, command: [sleep, 1d], privileged: true, scale: 1, x-shoal: {survive: false}}
  pair:
    <<: *server
    command: sh -c 'echo pair >/tmp/name; exec httpd -f -h /tmp'
    healthcheck: {test: [CMD, busybox, "true"], interval: 500ms, start_period: 1m, timeout: 30s}
    networks: {default: {}, closed: {}, outside: {}}
    deploy:
      mode: replicated
      replicas: 2
      endpoint_mode: dnsrr
      labels: {a: b}
      placement: {constraints: [node.role==manager], max_replicas_per_node: 2, preferences: [{spread: node.labels.rack}]}
      resources:
        limits: {cpus: "0.25", memory: 48m, pids: 77}
        reservations: {cpus: "0.01", memory: 8m}
      restart_policy: {condition: on-failure, delay: 1s, max_attempts: 3, window: 1m}
      rollback_config: {parallelism: 1}
      update_config: {parallelism: 1, delay: 1s, failure_action: pause, max_failure_ratio: 0, order: stop-first}
  hidden: {<<: *server, command: [sleep, 1d], networks: [closed]}
  built:
    build:
      context: build
      dockerfile: Recipe
      target: wanted
      args: {WORD: given}
      labels: {test.built: "yes"}
      tags: ["second:1"]
      extra_hosts: ["mail:192.0.2.8"]
      network: host
      no_cache: true
      pull: false
      platforms: ["linux/${ARCH}"]
    stop_signal: KILL
    ports: [{name: page, target: 80, published: "8081", host_ip: 0.0.0.0, protocol: tcp, app_protocol: http, mode: host}]
    deploy: {update_config: {monitor: 100ms}}
networks:
  back: {enable_ipv6: false}
  closed:
    name: closed
    internal: true
    attachable: true
    labels: {test.network: closed}
    driver_opts: {com.docker.network.driver.mtu: "1300"}
    ipam:
      driver: default
      options: {}
      config: [{subnet: 10.77.0.0/16, ip_range: 10.77.5.0/24, gateway: 10.77.0.1, aux_addresses: {printer: 10.77.5.9}}]
  outside: {external: true}
volumes:
  shared: {}
  bare: {}
  memory: {labels: {test.volume: memory}, driver: local, driver_opts: {type: tmpfs, device: tmpfs, o: "size=1m,mode=700"}}
  outside: {external: {name: made-before}}
secrets: {password: {file: password}, empty: {file: empty}, variable: {environment: FROM_DOTENV}}
configs: {page: {content: "inline ${FROM_DOTENV}"}, motd: {file: motd}}
