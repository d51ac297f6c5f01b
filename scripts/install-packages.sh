#!/usr/bin/env bash
# Installs the npm packages that package-lock.json pins, including Node.js and Deno, unless they are
# up to date. It needs Node.js 20 or newer with npm; the other scripts then use the pinned Node.js.
set -euo pipefail
cd "$(dirname "$0")/.."
source fixtures/kubernetes/paths.sh
source fixtures/kubernetes/say.sh

command -v npm >/dev/null || die "npm is missing: install Node.js 20 or newer with npm (Debian 12: apt-get install nodejs npm)"
# Take a lock, because a second `npm ci` in this checkout would delete what the first one unpacks.
# macOS has no flock, but there no two scripts start the installation at once.
exec 9<package-lock.json
if command -v flock >/dev/null; then
  flock -w 600 9 || die "another process has been installing npm packages for ten minutes: stop it and try again"
fi
stamp=node_modules/.installed-$(key_of package-lock.json scripts/node-runtime/package.json)
[ -f "$stamp" ] && exit 0
say "installing npm packages, including Node.js and Deno"
npm ci --no-audit --no-fund --loglevel=error >&2 9<&-
touch "$stamp"
say "npm packages are installed"
