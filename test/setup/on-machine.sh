#!/bin/sh
# Runs a command that downloads packages with the machine's network. Never start the product with it.
set -eu
[ -n "${TEST_MACHINE_NETWORK:-}" ] || exec "$@"
exec nsenter --net="$TEST_MACHINE_NETWORK" env -u TEST_MACHINE_NETWORK -u TEST_OWN_NETWORK "$@"
