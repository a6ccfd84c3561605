# A web server that stores each upload as a file. With SYNC=no, it answers before the file is on its disk.
# The image: ../image.sh uploads images.tar
services:
  uploads:
    image: example-uploads:1
    command: httpd -f -p 8080 -h /www
    init: true # As process 1, httpd would ignore the stop signal.
    environment: {SYNC: "${SYNC:-yes}"}
    configs: [{source: script, target: /www/cgi-bin/files, mode: 0555}]
    ports: ["8080:8080"]
    volumes: ["data:/data"]
    deploy:
      restart_policy: {delay: 1s}
      update_config: {monitor: 1s}
configs:
  script:
    content: |
      #!/bin/sh
      set -e
      trap '[ $$? = 0 ] || printf "Status: 500 Failed\r\n\r\n"' EXIT
      if [ "$$REQUEST_METHOD" = POST ]; then
        file=$$(mktemp /data/upload.XXXXXX)
        echo "$$(head -c "$$CONTENT_LENGTH")" >"$$file"
        # The file's name is a part of the folder, so both need a sync.
        [ "$$SYNC" = no ] || sync "$$file" /data
      else
        all=$$(find /data -name 'upload.*' -exec cat {} +)
      fi
      printf 'Content-Type: text/plain\r\n\r\n%s\n' "$$all"
volumes:
  data: {}
