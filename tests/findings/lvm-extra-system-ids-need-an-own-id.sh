#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# LVM ignores local/extra_system_ids on a host that has no system ID, which is the default.
#
# lvmsystemid(7) offers this setting to take over the volume group of another host, such as a dead
# cluster node. On a host with system_id_source = "none", the command still fails with "Cannot
# access VG", and does not say that the list was ignored. With any system ID of its own, even an
# unrelated one, the same host is given access.
#
# Workaround: also pass global/system_id_source="lvmlocal" and a local/system_id in --config.
#
# Seen with lvm2 2.03.16-2 of Debian 12, removing the system ID n1 with extra_system_ids=["n1"]:
#   own ID none: refused
#   own ID other: removed
# Needs root, for the loop device; no device mapper.
set -eu
tmp=$(mktemp -d) loop=
trap '[ -z "$loop" ] || losetup -d "$loop"; rm -rf "$tmp"' EXIT
mkdir -p "$tmp/deb" "$tmp/root" "$tmp/dev" "$tmp/etc"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download lvm2=2.03.16-2 libdevmapper1.02.1=2:1.02.185-2 libdevmapper-event1.02.1=2:1.02.185-2 \
	libaio1=0.3.113-4 libedit2=3.1-20221030-2 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH LVM_SYSTEM_DIR=$tmp/etc
cat >"$tmp/etc/lvm.conf" <<END
devices { dir = "$tmp/dev" scan = [ "$tmp/dev" ] obtain_device_list_from_udev = 0 hints = "none" }
global { activation = 0 locking_dir = "$tmp/lock" }
backup { backup = 0 archive = 0 }
END
lvm=$tmp/root/sbin/lvm
"$lvm" version 2>/dev/null | head -n 1

truncate -s 16M "$tmp/disk"
loop=$(losetup --find --show "$tmp/disk")
cp -a "$loop" "$tmp/dev/disk0"
own='global/system_id_source="lvmlocal" local/system_id'
"$lvm" vgcreate --config "$own=\"n1\"" san "$tmp/dev/disk0" >"$tmp/log" 2>&1

run_case() { # arguments: NAME SETTINGS
	if "$lvm" vgchange --yes --systemid '' --config "local/extra_system_ids=[\"n1\"] $2" san >"$tmp/log" 2>&1; then
		echo "own ID $1: removed"
	elif grep -q 'Cannot access VG san' "$tmp/log"; then
		echo "own ID $1: refused"
	fi
}
got=$(run_case none ''; run_case other "$own=\"other\"")
echo "$got"
[ "$got" = 'own ID none: refused
own ID other: removed' ] || { echo "it behaves otherwise now"; exit 1; }
