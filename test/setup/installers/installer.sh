#!/bin/sh
# Stands first on the tests' PATH under the name of each package manager, and runs the real one with the machine's network.
set -eu
here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
name=$(basename "$0")
PATH=$(echo "$PATH" | tr : '\n' | grep -v '/test/setup/installers$' | paste -sd:)

# A node that a test has built keeps its own network, and npm's scripts may start the product.
[ "$(readlink /proc/self/ns/net)" = "${TEST_OWN_NETWORK:-}" ] || exec "$name" "$@"
if [ "$name" = npm ]; then
  case " $* " in *" install "* | *" ci "* | *" pack "*) ;; *) exec npm "$@" ;; esac
fi
exec "$here/../on-machine.sh" "$name" "$@"
