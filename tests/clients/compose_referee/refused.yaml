# Compose accepts this file. The deploy must refuse each line that is marked, and name it.
x-shoal: {survive: true}
services:
  mount: {image: "app:1", volumes: [{type: volume, target: /a, image: {subpath: bin}}]} # named
  all:
    image: app:1
    blkio_config: {weight: 300} # named
    cgroup_parent: a # named
    cpu_quota: 1000 # named
    cpu_rt_period: 1000 # named
    cpu_rt_runtime: 1000 # named
    cpuset: "0" # named
    credential_spec: {file: a} # named
    device_cgroup_rules: ["c 1:3 mr"] # named
    domainname: shop.test # named
    gpus: all # named
    mac_address: "02:00:00:00:00:01" # named
    memswap_limit: 1g # named
    oom_kill_disable: true # named
    pid: host # named
    storage_opt: {size: 1G} # named
    use_api_socket: true # named
    uts: host # named
    models: [writer] # named
    cgroup: host # named
    ipc: none # named
    runtime: runsc # named
    userns_mode: auto # named
    networks:
      default:
        driver_opts: {a: b} # named
        interface_name: eth7 # named
        ipv4_address: 10.1.0.5 # named
        ipv6_address: "fd00::5" # named
        link_local_ips: [169.254.0.5] # named
    volumes:
      - type: bind
        source: /run
        target: /host
        bind:
          recursive: disabled # named
  other:
    image: app:1
    provider: {type: a} # named
    deploy:
      resources:
        reservations:
          devices: [{capabilities: [gpu]}] # named
models: {writer: {model: a}} # named
networks:
  default:
    enable_ipv4: false # named
secrets:
  driven: {file: /dev/null, driver: a, driver_opts: {a: b}} # named
