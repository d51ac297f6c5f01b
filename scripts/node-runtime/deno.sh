#!/bin/sh
# Launches Deno, because its npm packages have only the binary and no launcher. It runs as
# node_modules/.bin/deno, and npm installs only the package for this system and processor.
for deno in "$(dirname "$0")"/../@deno/*/deno; do
  if [ -x "$deno" ]; then exec "$deno" "$@"; fi
done
echo "error: npm installed no Deno for $(uname -sm): run \"npm ci\" without --omit, on Linux with glibc or on macOS" >&2
exit 127
