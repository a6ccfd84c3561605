#!/usr/bin/env bash
# images.sh FOLDER: makes the images of this example, and a certificate for blog.test, unless they are there.
set -eu
mkdir -p "$1"
for name in wordpress mariadb redis caddy; do
    [ -s "$1/$name.tar" ] || "$(dirname "$0")/../image.sh" $name "$1/$name.tar"
done
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=blog.test \
    -addext subjectAltName=DNS:blog.test -keyout - -out - 2>/dev/null >"$1/blog.pem"
