#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# DRBD finds its metadata on a disk that was grown offline only through a 34-byte file in
# /var/lib/drbd. That file is specific to one machine and one minor number.
#
# Internal metadata is stored at the end of the disk. After `lvextend`, `drbdadm up` finds the
# metadata at the old end and moves it, but it knows the old size only from drbd-minor-N.lkbd. If
# the system was reinstalled, /var was restored, the disk was moved to another machine or the minor
# number was changed, DRBD reports "no valid meta data". Most guides then suggest create-md, which
# discards the record of changed blocks and of which replica is newer.
#
# Workaround: shrink the disk to its previous size, bring the resource up, and grow the disk again,
# preferably online with `drbdadm resize`.
#
# Seen with drbd-utils 9.22.0-1 of Debian 12, metadata of DRBD 8 and 9:
#   v08: as it was: moved; without its file: no valid meta data; as another minor: no valid meta data; as small as before: found
#   v09: as it was: moved; without its file: no valid meta data; as another minor: no valid meta data; as small as before: found
# Needs root and a loop device, not DRBD in the kernel.
set -eu
tmp=$(mktemp -d)
disk=
trap '[ -z "$disk" ] || losetup -d "$disk"; rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download drbd-utils=9.22.0-1 >/dev/null)
dpkg-deb -x "$tmp"/*.deb "$tmp/root"
truncate -s 64M "$tmp/disk"
disk=$(losetup -f --show "$tmp/disk")
export tmp disk

run_case() { # arguments: FORMAT
	local meta=$tmp/root/sbin/drbdmeta peers=''
	[ "$1" = v08 ] || peers=1
	size() { truncate -s "$1" "$tmp/disk" && losetup -c "$disk"; }
	has() { "$meta" "$1" "$format" "$disk" internal dump-md >"$tmp/log" 2>&1 && echo found || grep -io 'no valid meta data' "$tmp/log" | tr N n; }
	format=$1
	mount -t tmpfs none /var/lib
	mkdir /var/lib/drbd
	new() { size 64M; rm -f /var/lib/drbd/*; "$meta" --force 7 "$format" "$disk" internal create-md $peers >"$tmp/log" 2>&1; size 80M; }
	new
	printf '%s' "$format: as it was: $("$meta" 7 "$format" "$disk" internal check-resize 2>&1 | grep -o 'moved')"
	new
	rm /var/lib/drbd/drbd-minor-7.lkbd
	printf '%s' "; without its file: $(has 7)"
	new
	printf '%s' "; as another minor: $(has 8)"
	size 64M
	echo "; as small as before: $(has 8)"
}
export -f run_case
got=$(for format in v08 v09; do unshare -m bash -euc "run_case $format"; done)
echo "$got"
[ "$got" = "v08: as it was: moved; without its file: no valid meta data; as another minor: no valid meta data; as small as before: found
v09: as it was: moved; without its file: no valid meta data; as another minor: no valid meta data; as small as before: found" ] || { echo "it behaves otherwise now"; exit 1; }
