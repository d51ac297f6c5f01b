#!/usr/bin/env bash
# cgroup-v2.sh [NODES]: checks the local Kubernetes (1 node by default) and a one-member Cluster
# under cgroup v2 and systemd, in a Debian 12 virtual machine without a network. It needs root on
# Debian amd64, 6 GB of memory and 6 GB of disk. fixtures/kubernetes/vm-check.sh has the checks.
# ACCEL=kvm: use hardware virtualization instead of software emulation.
# TIMEOUT_FACTOR=N: multiplies the timeouts (default 10).
set -euo pipefail
export KUBERNETES_FROM=source
source "$(dirname "${BASH_SOURCE[0]}")/../fixtures/kubernetes/paths.sh"
source "$HERE/say.sh"
cd "$PROJECT"

nodes=${1:-1} factor=${TIMEOUT_FACTOR:-10}
[[ $# -le 1 && "$nodes $factor" =~ ^[1-9]\ [1-9][0-9]*$ ]] || { sed -n '2,6p' "$0" && exit 2; }
[ "$CPU" = x86_64 ] || die "the virtual machine runs this machine's builds, so it needs amd64"
need_root
need_programs qemu-system-x86_64:qemu-system-x86 mkfs.ext4:e2fsprogs

system=$("$HERE/vm-root.sh")
scripts/get-kubernetes.sh >/dev/null
list=$(fixtures/images/build.sh pause mysql-server operator operator-minimal)
mapfile -t archives <<<"$list"
# Unpack the images here, because that is slow under emulation.
template=$(scripts/cluster.sh preload "${archives[@]}")

"$HERE/snapshot-crds/get.sh"
locked vm
work=$CACHE/making-vm logs=$CACHE/vm-logs
rm -rf --one-file-system "$work" "$logs"
mkdir -p "$work/disk" "$logs"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# PAMName puts the checks into a session scope, as a login does.
cat >"$work/check.service" <<UNIT
[Unit]
Wants=multi-user.target
After=multi-user.target
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
User=root
PAMName=login
Environment="MYSQL_OPERATOR_CACHE=$CACHE" TIMEOUT_FACTOR=$factor STARTED=$STARTED
ExecStart=/checkout/fixtures/kubernetes/vm-check.sh $nodes ${archives[*]@Q}
StandardOutput=file:/dev/ttyS1
UNIT

say "writing the virtual machine's disk"
truncate -s 20G "$work/disk.img"
mkfs.ext4 -q -E lazy_itable_init=0 "$work/disk.img"
# The cached builds keep their paths and modification times, which are part of the template's key.
# The mount disappears with its namespace.
export work system
timeout 900 unshare -m bash -euc '
  mount -o loop "$work/disk.img" "$work/disk"
  cp -a "$system/." "$work/disk"
  for path; do mkdir -p "$work/disk${path%/*}"; cp -a "$path" "$work/disk$path"; done
  mkdir "$work/disk/checkout"
  cp -a deploy fixtures scripts src package.json node_modules "$work/disk/checkout"
  cp "$work/check.service" "$work/disk/etc/systemd/system"
  umount "$work/disk"
' copy "$BIN" "$SNAPSHOT_CRDS" "$ROOT" "$BASE" "$template" "${archives[@]}" "$CACHE/images/mysql-server.version"

say "starting the virtual machine (${ACCEL:-tcg}); its logs are in $logs"
: >"$logs/check"
# Westmere has what the programs need, and lacks the vector instructions that are slow to emulate.
timeout $((factor * 360)) qemu-system-x86_64 -accel "${ACCEL:-tcg}" -cpu Westmere -smp "$(nproc)" -m 6G \
  -nodefaults -display none -nic none -no-reboot -device virtio-rng-pci \
  -drive "file=$work/disk.img,format=raw,if=virtio,cache=unsafe" \
  -serial "file:$logs/console" -serial "file:$logs/check" \
  -kernel "$system/vmlinuz" -initrd "$system/initrd.img" \
  -append "root=/dev/vda rw console=ttyS0 panic=-1 mitigations=off systemd.unit=check.service" 9>&- &
machine=$!
tail -n +1 -f --pid "$machine" "$logs/check" 9>&- &
wait "$machine" || die "the virtual machine failed or timed out, see $logs/console"
wait
grep -q 'all checks passed' "$logs/check" || die "a check failed, see $logs"
