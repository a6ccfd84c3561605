#!/usr/bin/env bash
# For https-proxy-lost.txt: a certificate, and an image with this machine's Caddy. Its web page fetches
# https://app.test/ through the proxy, so that a plain HTTP probe measures HTTPS.
set -eu
out=$(dirname "$0")/../../../../build/chaos/https
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
mkdir -p "$out" "$root"/{bin,etc,www/cgi-bin}
for program in busybox caddy curl; do
    path=$(command -v $program) || { echo "$program is not installed" >&2; exit 1; }
    cp "$path" "$root/bin"
    LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu ldd "$path" 2>/dev/null | grep -o '/[^ ]*' | xargs -r cp --parents -t "$root"
done
for applet in sh wget httpd; do ln -s busybox "$root/bin/$applet"; done
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=app.test \
    -addext subjectAltName=DNS:app.test -keyout "$out/app.pem" -out "$root/app.crt" 2>/dev/null
cat "$root/app.crt" >>"$out/app.pem"
cat >"$root/www/cgi-bin/index.cgi" <<'PAGE'
#!/bin/sh
curl -sf -m 2 -o /dev/null --cacert /app.crt --connect-to ::shoal-https: https://app.test/ && code=200 || code=502
printf 'HTTP/1.0 %s -\r\n\r\n' $code
PAGE
chmod 755 "$root" "$root/www/cgi-bin/index.cgi"
tar -C "$root" -cf "$out/image.tar" .
