#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# fence_sbd reports that it has powered off a node on which no sbd daemon has ever run.
#
# The agent writes "off" into the node's slot on the disk, waits for msgwait, and reads the slot
# back as the node's power state. No action checks that a daemon watches the slot, so the action
# monitor succeeds too.
#
# Workaround: use the agent only where something else ensures that sbd runs on every node.
#
# Seen with fence-agents 4.12.1-1 and sbd 1.5.2-1:
#   monitor: exit 0; Status: ON; Success: Powered OFF; Status: OFF
# Needs root, a loop device, python3-pexpect, python3-pycurl and libaio. Starts no daemon.
set -eu
tmp=$(mktemp -d) disk=
trap '[ -z "$disk" ] || losetup -d "$disk"; rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download fence-agents=4.12.1-1 sbd=1.5.2-1 \
	libqb100=2.0.6-2 lib{corosync-common4,cmap4,cpg4,quorum5,votequorum8}=3.1.7-1+deb12u2 \
	lib{crmcommon34,crmcluster29,crmservice28,cib27}=2.1.5-1+deb12u1 \
	lib{pe-rules26,pe-status28,stonithd26}=2.1.5-1+deb12u1 >/dev/null)
for deb in "$tmp"/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(echo "$tmp"/root/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH PYTHONPATH=$tmp/root/usr/share/fence
sbd=$tmp/root/usr/sbin/sbd

truncate -s 4M "$tmp/disk"
disk=$(losetup --find --show "$tmp/disk")
"$sbd" -d "$disk" -1 1 -4 2 create >&2
"$sbd" -d "$disk" allocate other-node >&2
agent() {
	"$tmp/root/usr/sbin/fence_sbd" --sbd-path "$sbd" --devices "$disk" --plug other-node --action "$1"
}
got=$(
	set +e
	agent monitor
	echo "monitor: exit $?; $(agent status); $(agent off); $(agent status)"
)
echo "$got"
[ "$got" = "monitor: exit 0; Status: ON; Success: Powered OFF; Status: OFF" ] ||
	{ echo "it behaves otherwise now"; exit 1; }
