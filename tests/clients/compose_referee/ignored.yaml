# Compose accepts this file. The deploy must warn of the first key of each line that is marked.
x-shoal:
  survive: true
  backup: nightly # named
services:
  all:
    image: app:1
    annotations: {a: b} # named
    blkio_config: {weight: 300} # named
    cgroup: private # named
    cgroup_parent: a # named
    cpu_count: 1 # named
    cpu_percent: 50 # named
    cpu_period: 1000 # named
    cpu_quota: 1000 # named
    cpu_rt_period: 1000 # named
    cpu_rt_runtime: 1000 # named
    cpu_shares: 2 # named
    cpuset: "0" # named
    credential_spec: {file: a} # named
    develop: {watch: []} # named
    device_cgroup_rules: ["c 1:3 mr"] # named
    domainname: shop.test # named
    external_links: [other] # named
    gpus: all # named
    ipc: private # named
    mac_address: "02:00:00:00:00:01" # named
    mem_swappiness: 1 # named
    memswap_limit: 1g # named
    oom_kill_disable: true # named
    pid: host # named
    platform: linux/amd64 # named
    post_start: [{command: a}] # named
    pre_stop: [{command: a}] # named
    pull_policy: never # named
    runtime: runc # named
    storage_opt: {size: 1G} # named
    use_api_socket: true # named
    userns_mode: host # named
    uts: host # named
    pull_refresh_after: 1h # named
    models: [writer] # named
    depends_on:
      plain:
        condition: service_started
        restart: true # named
    networks:
      default:
        driver_opts: {a: b} # named
        gw_priority: 1 # named
        interface_name: eth7 # named
        ipv4_address: 10.1.0.5 # named
        ipv6_address: "fd00::5" # named
        link_local_ips: [169.254.0.5] # named
        priority: 1 # named
    volumes:
      - type: bind
        source: /run
        target: /host
        bind:
          recursive: disabled # named
          selinux: z # named
  other:
    image: app:1
    provider: {type: a} # named
    volumes_from: ["all:ro"] # named
    environment:
      VERSION: 1.10 # named
    deploy:
      resources:
        reservations:
          devices: [{capabilities: [gpu]}] # named
    build:
      cache_from: [a] # named
  plain:
    image: app:1
    configs: [script] # named
configs: {script: {file: limited_runc}}
volumes:
  data:
    labels: {backup: daily} # named
models: {writer: {model: a}}
networks:
  default:
    driver: bridge # named
    enable_ipv4: true # named
