#!/usr/bin/env bash
# Unloads the runner's AppArmor profile for mysqld, if it is loaded. The profile also attaches to
# /usr/sbin/mysqld in privileged containers, where it denies access to the members' option files.
set -euo pipefail

# The file is missing on a kernel without AppArmor.
profiles=$(sudo cat /sys/kernel/security/apparmor/profiles 2>/dev/null || true)
if grep -q '^/usr/sbin/mysqld ' <<<"$profiles"; then
  sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.mysqld
fi
