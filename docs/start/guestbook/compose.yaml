name: guestbook
x-shoal: {survive: true}        # any one machine may fail

services:
  web:
    build: web                  # the folder with the Dockerfile
    environment:
      TITLE: Guestbook
    secrets: [db_password]
    ports: ["8080:80"]          # port 8080 of every machine leads to port 80 of a task
    depends_on: [db]
    healthcheck:
      test: [CMD, python3, app.py, check]
      interval: 5s
      start_period: 1m
    deploy:
      replicas: 3
      update_config:
        order: start-first      # a new task must work before an old one stops
      # labels: {shoal.https.hosts: guestbook.example.com}

  db:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1]
      interval: 5s
      start_period: 5m

volumes:
  data:

secrets:
  db_password:
    file: db-password.txt
