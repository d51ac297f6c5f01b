#!/bin/sh
# collect-files.sh OUT [FROM]: run in the MySQL image while the operator's image is built. Adds to OUT, which
# already holds the runtime, mysqladmin, MySQL Shell, a client plugin, every shared library that they need, the
# certificate authorities and an account for uid 27. Nothing else gets into the image. FROM is where the
# image's files are, if not at /. Works in slim images: no find, no awk.
# collect-files.sh --runtime-only OUT [FROM]: for the minimal image. Adds only the runtime's libraries and the account.
set -eu
with_mysql=true
if [ "$1" = --runtime-only ]; then with_mysql=false; shift; fi
out=$1
from=${2:-}

say() { echo "$*" >&2; }
die() { say "error: $*"; exit 1; }

take() { (cd "$from/" && cp -a --parents ".$1" "$out"); }

take_program() {
  [ -e "$from$1" ] || die "$1 is not in the MySQL image: MYSQL_IMAGE has to be one with mysqladmin and MySQL Shell"
  real=$(readlink -f "$from$1")
  take "${real#"$from"}"
  [ ! -L "$from$1" ] || take "$1"
}

# The two numbers that name a series, as one: 9.7.4 is 9007.
series() { echo "$1" | sed -n 's/^\([0-9]*\)\.\([0-9]*\).*/\1 \2/p' | { read -r major minor && echo $((major * 1000 + minor)); }; }

# An older Shell lacks options that the agent uses, and refuses servers of a newer series than its own.
check_shell() {
  text=$("$from/usr/bin/mysqlsh" --version) || die "the MySQL image's own mysqlsh does not start: mysqlsh --version failed"
  shell=$(echo "$text" | sed -n 's/.* Ver \([0-9][0-9.]*\).*/\1/p')
  newest=$(echo "$text" | sed -n 's/.* for MySQL \([0-9][0-9.]*\).*/\1/p')
  [ -n "$shell" ] || die "mysqlsh --version names no version: $text"
  advice="use a MYSQL_IMAGE of the newest server series that you run, and not older than 9.0: its Shell manages older servers too"
  [ "$(series "$shell")" -ge 9000 ] || die "MySQL Shell $shell is too old, the agent needs 9.0 or newer: $advice"
  [ "$(series "$shell")" -ge 9006 ] || say "warning: MySQL Shell $shell may refuse every group that a newer Shell has created"
  server=
  if [ -x "$from/usr/sbin/mysqld" ]; then
    server=$("$from/usr/sbin/mysqld" --version | sed -n 's/.* Ver \([0-9][0-9.]*\).*/\1/p')
  fi
  if [ -n "$server" ] && [ "$(series "$server")" -gt "$(series "${newest:-$shell}")" ]; then
    die "MySQL Shell $shell refuses servers as new as the one beside it, $server (Unsupported server version): $advice"
  fi
  say "MySQL Shell $shell: manages servers up to the series of ${newest:-$shell}"
}

# The processor that a program is for, from its ELF header; nothing for a script.
architecture() {
  header=$(od -An -tx1 -N20 "$1" | tr -d ' \n')
  case $header in
    7f454c46*3e00) echo amd64 ;;
    7f454c46*b700) echo arm64 ;;
    7f454c46*) echo "ELF machine ${header#????????????????????????????????????}" ;;
  esac
}

# The runtime comes from another image and has to run on the C library of this one.
check_runtime() {
  own=$(architecture "$out/usr/local/bin/$1")
  theirs=$(architecture "$from/usr/bin/mysqladmin")
  if [ -n "$own" ] && [ -n "$theirs" ] && [ "$own" != "$theirs" ]; then
    die "$1 is for $own, but the MySQL image is for $theirs: use a MYSQL_IMAGE that exists for $own, such as docker.io/library/mysql, or build with --platform linux/$theirs"
  fi
  text=$(LD_LIBRARY_PATH="$out/usr/local/lib" "$out/usr/local/bin/$1" --version 2>&1) ||
    die "$1 does not start in the MySQL image ($text): use a MYSQL_IMAGE of the same architecture and with a newer C library"
}

# Whose file this is, for the bill of materials: package, version and license, as far as the image knows.
owner_of() {
  if command -v rpm >/dev/null && rpm -qf --qf '%{NAME}\t%{VERSION}-%{RELEASE}\t%{LICENSE}\n' "$1" 2>/dev/null; then return; fi
  if command -v dpkg-query >/dev/null; then
    # Packages of merged systems still name their files without /usr, or with it.
    for path in "$1" "/usr$1" "${1#/usr}"; do
      package=$(dpkg-query -S "$path" 2>/dev/null | sed -n '/^diversion/!{s/:.*//p;q;}')
      if [ -n "$package" ]; then dpkg-query -W -f '${Package}\t${Version}\t\n' "$package" && return; fi
    done
  fi
  case $1 in */mysqlsh) printf 'mysql-shell\t%s\t\n' "$shell" ;; *) printf '%s\t\t\n' "${1##*/}" ;; esac
}

# What the loader has to look at: programs and modules, at any depth.
loadable() {
  for entry in "$1"/* "$1"/.[!.]*; do
    if [ -L "$entry" ]; then continue; fi
    if [ -d "$entry" ]; then loadable "$entry"; continue; fi
    case $entry in
      *.so | *.so.* | *.node) echo "$entry" ;;
      *) if [ -f "$entry" ] && [ -x "$entry" ]; then echo "$entry"; fi ;;
    esac
  done
}

# What a file needs, by the loader's own word. The runtime brought a library of its own, which MySQL's
# programs must not count on.
needs() {
  case $1 in
    "$out"/usr/local/*) LD_LIBRARY_PATH="$out/usr/local/lib" ldd "$1" 2>/dev/null || true ;;
    *) ldd "$1" 2>/dev/null || true ;;
  esac
}

take_mysql() {
  command -v ldd >/dev/null || die "the MySQL image has no ldd, which tells what its programs need: use another MYSQL_IMAGE"
  take_program /usr/bin/mysqladmin
  take_program /usr/bin/mysqlsh
  for program in node deno; do
    if [ -e "$out/usr/local/bin/$program" ]; then check_runtime "$program"; fi
  done
  check_shell
  for folder in /usr/lib/mysqlsh /usr/lib64/mysqlsh /usr/libexec/mysqlsh /usr/share/mysqlsh; do
    if [ -d "$from$folder" ]; then take "$folder"; fi
  done
  # Since 9.0 the client library loads this authentication plugin from a file, which ldd does not show. The Shell has its own copy.
  for folder in /usr/lib/mysql/plugins /usr/lib64/mysql/plugin /usr/lib/mysql/plugin; do
    if [ -e "$from$folder/mysql_native_password.so" ]; then take_program "$folder/mysql_native_password.so"; fi
  done
  for bundle in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt; do
    if [ -e "$from$bundle" ]; then mkdir -p "$out$(dirname "$bundle")"; cp -L "$from$bundle" "$out$bundle"; fi
  done
  # Without this file, an older C library asks DNS before it reads the members' addresses in /etc/hosts.
  mkdir -p "$out/etc"
  echo 'hosts: files dns' >"$out/etc/nsswitch.conf"
  mkdir -p "$out/var/cache/node"
  chown 27:27 "$out/var/cache/node"
}

if $with_mysql; then take_mysql; fi

# A program that lacks a library is an error. A module that lacks one cannot be loaded in the MySQL image
# either (Python's windows, logins by LDAP): nobody needs it here.
lists=$(mktemp -d)
trap 'rm -rf "$lists"' EXIT
loadable "$out" >"$lists/files"
: >"$lists/libraries"
while read -r file; do
  needs "$file" >"$lists/needs"
  missing=$(sed -n 's/^[[:space:]]*\([^ ]*\) => not found.*/\1/p' "$lists/needs" | sort -u | paste -s -d ' ')
  if [ -z "$missing" ]; then
    sed -n 's/.*=> \(\/[^ ]*\) .*/\1/p; s/^[[:space:]]*\(\/[^ ]*ld-linux[^ ]*\) .*/\1/p' "$lists/needs" >>"$lists/libraries"
    continue
  fi
  case $file in
    */bin/*) die "${file#"$out"} needs $missing, which the MySQL image does not have: use another MYSQL_IMAGE" ;;
    *) say "left out: ${file#"$out"}, which needs $missing"; rm "$file" ;;
  esac
done <"$lists/files"
[ -s "$lists/libraries" ] || die "ldd named no library of any program: mysqladmin and mysqlsh would not start"

sort -u "$lists/libraries" >"$lists/unique"
while read -r library; do
  case $library in "$out"/*) continue ;; esac
  mkdir -p "$out$(dirname "$library")"
  cp -L "$from$library" "$out$library"
done <"$lists/unique"

mkdir -p "$out/usr/share/sbom"
{
  for program in node deno; do
    if [ -x "$out/usr/local/bin/$program" ]; then
      version=$(LD_LIBRARY_PATH="$out/usr/local/lib" "$out/usr/local/bin/$program" --version | sed -n '1s/[^0-9]*\([0-9.]*\).*/\1/p')
      printf '%s\t%s\tMIT\n' "$program" "$version"
    fi
  done
  for file in "$out"/usr/bin/* "$out"/usr/lib*/mysql/plugin*/*.so; do
    if [ -e "$file" ] || [ -L "$file" ]; then owner_of "${file#"$out"}"; fi
  done
  # The bundle is generated, so its package is found by the program that generates it.
  if [ -d "$out/etc/ssl" ] || [ -d "$out/etc/pki" ]; then
    for program in /usr/sbin/update-ca-certificates /usr/bin/update-ca-trust; do
      if [ -e "$from$program" ]; then owner_of "$program"; fi
    done
  fi
  while read -r library; do
    case $library in "$out"/*) ;; *) owner_of "$library" ;; esac
  done <"$lists/unique"
} | sort -u >>"$out/usr/share/sbom/packages"

mkdir -p "$out/etc" "$out/tmp"
chmod 1777 "$out/tmp"
echo 'mysql:x:27:27::/tmp:/sbin/nologin' >"$out/etc/passwd"
echo 'mysql:x:27:' >"$out/etc/group"
