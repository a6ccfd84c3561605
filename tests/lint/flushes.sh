#!/usr/bin/env bash
# Each flush in the product has a row in tests/mutation/flushes.txt, which names the test that fails without it.
checks=$(cd "$(dirname "$0")" && pwd)
. "$checks/lib.sh"

python3 "$checks/../mutation/flushes.py" --check
