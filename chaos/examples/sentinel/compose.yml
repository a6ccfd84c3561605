# Three members of Redis, each with a Sentinel. With MIN_REPLICAS=0, the primary accepts writes without a replica.
# The image: ../image.sh sentinel images.tar
services:
  redis:
    image: example-sentinel:1
    hostname: "redis-{{.Task.Slot}}"
    environment: {MIN_REPLICAS: "${MIN_REPLICAS:-1}"} # The clients in data.txt read this too.
    command:
      - sh
      - -c
      - |
        # Ask the other Sentinels first, because this member's own may have missed a failover.
        me=$$(hostname)
        until [ "$$primary" ]; do
          for host in $$(seq 3 | sed s/^/redis-/ | grep -vx $$me) $$me; do
            primary=$$(timeout 1 redis-cli -h $$host -p 26379 sentinel get-master-addr-by-name main | grep ^redis-) && break
          done
        done
        [ $$primary = $$me ] || set -- --replicaof $$primary 6379
        exec redis-server --dir /data --protected-mode no --save '' --appendonly yes --appendfsync always \
          --min-replicas-to-write $$MIN_REPLICAS --replica-announce-ip $$me \
          --repl-diskless-sync-delay 0 --repl-ping-replica-period 1 --repl-timeout 5 "$$@"
    volumes: ["data-{{.Task.Slot}}:/data"]
    depends_on: [sentinel]
    # Shorter timers keep a test short. By default, a Sentinel that was frozen does nothing for 30 s.
    post_start:
      - command: [sh, -c, "until redis-cli -e -p 26379 sentinel debug tilt-period 3000 info-period 1000 publish-period 500; do sleep 0.2; done"]
    stop_grace_period: 15s
    pre_stop:
      - command:
          - sh
          - -c
          - |
            while redis-cli -p 26379 info sentinel | grep -q "address=$$(hostname):"; do
              redis-cli -p 26379 sentinel failover main
              sleep 0.5
            done
    deploy:
      replicas: 3
      restart_policy: {delay: 1s}
      update_config: {monitor: 1s}
    x-shoal:
      self-replicating: true
      primary: {cmd: "redis-cli role | grep -qx master"}
      readiness: {cmd: "redis-cli role | grep -qxE 'master|connected'", interval: 1s, timeout: 3s}
  sentinel:
    image: example-sentinel:1
    network_mode: service:redis
    volumes_from: [redis]
    command:
      - sh
      - -c
      - |
        [ -s /data/sentinel.conf ] || cat >/data/sentinel.conf <<END
        sentinel resolve-hostnames yes
        sentinel announce-hostnames yes
        sentinel announce-ip $$(hostname)
        sentinel monitor main redis-1 6379 2
        sentinel known-replica main redis-2 6379
        sentinel known-replica main redis-3 6379
        sentinel down-after-milliseconds main 3000
        sentinel failover-timeout main 5000
        END
        exec redis-server /data/sentinel.conf --sentinel
