#!/usr/bin/env bash
# For volumes-endure.txt: the images of PostgreSQL, and of a server that stores numbers through one
# long-lived shared mapping. It answers a number with "stored", and anything else with all that it has.
set -eu
chaos=$(dirname "$0")/../../..
out=$chaos/../build/chaos/volumes
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
mkdir -p "$out" "$root/bin"
[ -s "$out/postgres.tar" ] || "$chaos/examples/image.sh" postgres "$out/postgres.tar"
cc -static -D_GNU_SOURCE -x c -o "$root/bin/mapped" - <<'PROGRAM'
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { FIRST = 1000000, COUNT = 4000000 }; /* a byte for each of the lab's numbers */

int main(void)
{
    struct sockaddr_in any = { .sin_family = AF_INET, .sin_port = htons(7000) };
    int file = open("/data/numbers", O_RDWR | O_CREAT, 0600), server = socket(AF_INET, SOCK_STREAM, 0);
    char *has = mmap(NULL, COUNT, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);

    if (has == MAP_FAILED || ftruncate(file, COUNT) < 0 || syncfs(file) < 0 ||
        bind(server, (struct sockaddr *)&any, sizeof(any)) < 0 || listen(server, 64) < 0)
        return perror("mapped"), 1;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGTERM, _exit);
    for (;;) {
        int client = accept(server, NULL, NULL);
        char line[32] = "";
        long n;

        setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 1, 0 }, sizeof(struct timeval));
        n = read(client, line, sizeof(line) - 1) > 0 ? atol(line) - FIRST : -1;
        if (n >= 0 && n < COUNT) {
            has[n] = 1;
            dprintf(client, msync(has, COUNT, MS_SYNC) == 0 ? "stored\n" : "failed\n");
        } else {
            for (n = 0; n < COUNT; n++)
                if (has[n])
                    dprintf(client, "%ld\n", n + FIRST);
            dprintf(client, "end\n");
        }
        close(client);
    }
}
PROGRAM
cp "$(command -v busybox)" "$root/bin"
for applet in sh sleep nc grep; do ln -s busybox "$root/bin/$applet"; done
chmod 755 "$root"
tar -C "$root" -cf "$out/mapped.tar" .
