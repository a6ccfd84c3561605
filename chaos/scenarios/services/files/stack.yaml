# Of stack-deployed.txt. The dependency makes each deploy last longer than an election.
name: shop
x-server: &server
  image: lab:1
  command: sh -c "trap 'sleep 0.5; exit 0' TERM; httpd -f -p 80 -h /www & wait"
  environment: {VERSION: "${SHOP_VERSION:-1}"}
  healthcheck: {test: "wget -q -O /dev/null http://127.0.0.1/", interval: 1s, retries: 10}
  deploy:
    replicas: 2
    placement: {constraints: [node.role==worker]}
    update_config: {order: start-first, monitor: 1s}
services:
  api: *server
  web: {<<: *server, ports: ["8080:80"], depends_on: [api]}
