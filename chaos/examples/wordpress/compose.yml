# WordPress with three web replicas that share their uploads, a worker, MariaDB and Redis, behind HTTPS.
# The next line is its only setting for data. The images: ./images.sh
x-shoal: {survive: true}

x-wordpress: &wordpress
  image: example-wordpress:1
  configs:
    - {source: settings, target: /etc/wordpress/config-default.php}
    - {source: php, target: /etc/php.ini}
    - {source: apache, target: /etc/apache.conf}
    - {source: gallery, target: /usr/share/wordpress/gallery.php}
  environment: {PHPRC: /etc}
  volumes: ["content:/data"]
  depends_on: [db, queue]

services:
  web:
    <<: *wordpress
    command: [apache2, -f, /etc/apache.conf, -DFOREGROUND]
    healthcheck:
      test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1:8080/wp-includes/images/blank.gif"]
    deploy:
      replicas: 3
      update_config: {order: start-first}
      labels: {shoal.https.hosts: "blog.test:8080"}
  worker:
    <<: *wordpress
    command: [php, /usr/share/wordpress/gallery.php]
    restart: always # WordPress exits with 0 when it cannot reach its database
    stop_signal: KILL
  db:
    image: example-mariadb:1
    command:
      - sh
      - -c
      - |
        if [ ! -e /data/db ]; then
          rm -rf /data/new && mariadb-install-db --basedir=/usr --datadir=/data/new --skip-name-resolve \
            --skip-test-db --innodb-log-file-size=16M && mv /data/new /data/db && sync -f /data
        fi
        echo "create database if not exists blog;" >/tmp/init.sql
        echo "grant all on blog.* to blog identified by 'blog';" >>/tmp/init.sql
        exec mariadbd --datadir=/data/db --socket=/tmp/socket --skip-name-resolve --init-file=/tmp/init.sql \
          --innodb-log-file-size=16M
    volumes: ["db:/data"]
  queue:
    image: example-redis:1
    command: [redis-server, --dir, /data, --appendonly, "yes", --protected-mode, "no"]
    volumes: ["queue:/data"]

configs:
  settings: {file: settings.php}
  php: {file: php.ini}
  apache: {file: apache.conf}
  gallery: {file: gallery.php}

volumes: {content: {}, db: {}, queue: {}}
