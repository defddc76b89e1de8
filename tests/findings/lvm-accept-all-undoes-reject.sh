#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# LVM's filter = [ "r|^/dev/drbd|", "a|.*|" ] rejects nothing; without the second pattern it does.
#
# The filter looks like a list of firewall rules, in which the first match wins and the last pattern
# is the default. However, LVM applies the patterns to each name of a device, and accepts the device
# if any name is accepted. udev gives every block device a second name, /dev/block/MAJOR:MINOR,
# which matches only "a|.*|". lvm.conf documents this rule, but no command warns, and `pvs` lists
# the device only under its other name. `lvs` then hangs on a DRBD device whose I/O is suspended.
#
# Workaround: omit the final pattern. A device that matches no pattern is accepted anyway.
#
# Seen with lvm2 2.03.16-2 of Debian 12, a loop device with the names disk0 and block/7:N:
#   "r|/disk0$|","a|.*|": block/7:N
#   "r|/disk0$|": nothing
# Needs root, for the loop device; no device mapper.
set -eu
tmp=$(mktemp -d) loop=
trap '[ -z "$loop" ] || losetup -d "$loop"; rm -rf "$tmp"' EXIT
mkdir -p "$tmp/deb" "$tmp/root" "$tmp/dev/block" "$tmp/etc"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download lvm2=2.03.16-2 libdevmapper1.02.1=2:1.02.185-2 libdevmapper-event1.02.1=2:1.02.185-2 \
	libaio1=0.3.113-4 libedit2=3.1-20221030-2 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH LVM_SYSTEM_DIR=$tmp/etc
cat >"$tmp/etc/lvm.conf" <<END
devices { dir = "$tmp/dev" scan = [ "$tmp/dev" ] obtain_device_list_from_udev = 0 hints = "none" }
global { activation = 0 locking_dir = "$tmp/lock" }
END
lvm=$tmp/root/sbin/lvm
"$lvm" version 2>/dev/null | head -n 1

truncate -s 16M "$tmp/disk"
loop=$(losetup --find --show "$tmp/disk")
cp -a "$loop" "$tmp/dev/disk0"
ln -s ../disk0 "$tmp/dev/block/$(stat -c %Hr:%Lr "$loop")"
"$lvm" pvcreate "$tmp/dev/disk0" >"$tmp/log" 2>&1

run_case() { # arguments: FILTER
	local seen
	seen=$("$lvm" pvs --noheadings -o pv_name --config "devices { filter = [ $1 ] }" 2>"$tmp/log" | sed "s|^ *$tmp/dev/||; s/:[0-9]* *$/:N/")
	echo "$1: ${seen:-nothing}"
}
got=$(run_case '"r|/disk0$|","a|.*|"'; run_case '"r|/disk0$|"')
echo "$got"
[ "$got" = '"r|/disk0$|","a|.*|": block/7:N
"r|/disk0$|": nothing' ] || { echo "it behaves otherwise now"; exit 1; }
