#!/bin/sh
# Launches Deno, because its npm package has only the binary and no launcher.
here=$(dirname "$(readlink -f "$0")")
exec "$here/../../node_modules/@deno/linux-x64-glibc/deno" "$@"
