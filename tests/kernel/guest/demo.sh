#!/bin/bash
# The demo, for a machine on which it lacks the privileges.
exec bash /tests/e2e/cluster/demo.sh
