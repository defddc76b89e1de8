#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# A disk that was grown while DRBD was down can be opened again only with 34 bytes in /var/lib/drbd. They exist only on that machine, and belong to one minor number.
#
# Internal metadata is at the end of the disk. After `lvextend` the end is elsewhere; `drbdadm up` finds the metadata all the same and moves it, so nobody
# thinks of it. But it knows the former size only from drbd-minor-N.lkbd. If the system was reinstalled, /var was restored, the disk went to another
# machine, or the resource got another minor number, then the disk has "no valid meta data", as if it had never been DRBD's. The next step of most guides
# is create-md, which forgets what was changed and whose data are newer. Nothing is lost yet: make the disk as small as it was, bring it up, then grow it
# again, best with DRBD running (`drbdadm resize`).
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

look() { # FORMAT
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
export -f look
got=$(for format in v08 v09; do unshare -m bash -euc "look $format"; done)
echo "$got"
[ "$got" = "v08: as it was: moved; without its file: no valid meta data; as another minor: no valid meta data; as small as before: found
v09: as it was: moved; without its file: no valid meta data; as another minor: no valid meta data; as small as before: found" ] || { echo "it behaves otherwise now"; exit 1; }
