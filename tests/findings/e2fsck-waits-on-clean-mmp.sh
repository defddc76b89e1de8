#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# `e2fsck -p` of a clean ext4 takes 11 s if the file system has `mmp`.
#
# Cluster managers check a file system before they mount it. After a clean unmount, that normally
# takes milliseconds. With multiple mount protection (mmp), e2fsck first claims the file system and
# then waits for twice the update interval (5 s by default) plus one second, to detect other users.
# It waits even if the MMP block marks the file system as unused, so every failover is delayed.
#
# Workaround: run e2fsck only if the superblock records errors ("Filesystem state" in `dumpe2fs
# -h`). The mount itself replays the journal.
#
# Seen with e2fsprogs 1.47.0-2+b2 of Debian 12:
#   without mmp: clean, at once
#   with mmp: clean, after more than 10 s
# Needs neither root nor a device: the file system is in a file.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download e2fsprogs=1.47.0-2+b2 libext2fs2=1.47.0-2+b2 libcom-err2=1.47.0-2+b2 libss2=1.47.0-2+b2 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
LD_LIBRARY_PATH=$(find "$tmp/root" -name 'lib*.so*' -printf '%h\n' | sort -u | paste -sd:)
export LD_LIBRARY_PATH
"$tmp/root/sbin/e2fsck" -V 2>&1 | head -1

# Creates a file system with the features in $1, and reports how long e2fsck takes.
run_case() {
	local start end state
	truncate -s 16M "$tmp/image"
	"$tmp/root/sbin/mke2fs" -q -F -t ext4 -O "$1" "$tmp/image"
	start=$(date +%s%N)
	state=$("$tmp/root/sbin/e2fsck" -p "$tmp/image" | grep -o clean)
	end=$(date +%s%N)
	rm "$tmp/image"
	if [ $(((end - start) / 1000000)) -gt 10000 ]; then echo "$state, after more than 10 s"; else echo "$state, at once"; fi
}
got="without mmp: $(run_case ^mmp)
with mmp: $(run_case mmp)"
echo "$got"
[ "$got" = "without mmp: clean, at once
with mmp: clean, after more than 10 s" ] || { echo "it behaves otherwise now"; exit 1; }
