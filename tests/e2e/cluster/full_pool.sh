#!/usr/bin/env bash
# A network that was given only an IPv6 subnet waits for room in the IPv4 pool.
set -eu
cd "$(dirname "$0")"
. ../lib_cluster.sh

cluster_up 1
expect_exit 0 shoal 1 init --advertise-addr "$(address 1)" --default-addr-pool 10.20.0.0/23
expect_exit 0 shoal 1 network create first # the ingress network has the other half
expect_exit 0 shoal 1 network create --ipv6 --subnet fd00:1::/64 six
expect_absent '"10\.20\.' shoal 1 network inspect six
expect_exit 0 shoal 1 network rm first
expect_match_within 30 '"10\.20\.' shoal 1 network inspect six
