# Compose accepts this file. The deploy must warn of the first key of each line that is marked.
x-shoal:
  survive: true
  backup: nightly # named
services:
  all:
    image: app:1
    annotations: {a: b} # named
    cgroup: private
    cpu_count: 1 # named
    cpu_percent: 50 # named
    cpu_period: 1000 # named
    cpu_shares: 2 # named
    develop: {watch: []} # named
    external_links: [other] # named
    ipc: private
    mem_swappiness: 1 # named
    platform: linux/amd64 # named
    runtime: runc
    userns_mode: host
    pull_refresh_after: 1h # named
    depends_on:
      plain:
        condition: service_started
        restart: true # named
    networks:
      default:
        gw_priority: 1 # named
        priority: 1 # named
    volumes:
      - type: bind
        source: /run
        target: /host
        bind:
          recursive: enabled
          selinux: z
  other:
    image: app:1
    volumes_from: ["all:ro"] # named
    environment:
      VERSION: 1.10 # named
    build:
      cache_from: [a] # named
  plain:
    image: app:1
    configs: [script] # named
configs: {script: {file: limited_runc}}
volumes:
  data:
    labels: {backup: daily} # named
networks:
  default:
    driver: bridge # named
    enable_ipv4: true
