#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# If nested file systems are mounted in the wrong order, the outer one hides the inner one.
# `findmnt --target`, `mountpoint` and `df` still report the inner one for its path, although a
# write to that path reaches the outer one.
#
# A cluster's start script or monitor that uses these commands therefore accepts the wrong order,
# and a database writes its log to the data disk. `df` even prints the name of the inner file system
# beside the size of the outer one.
#
# Workaround: compare the device number of the path (`stat -c %d`) with the expected one.
#
# Seen with util-linux 2.38.1-5+deb12u4 and coreutils 9.1-1 of Debian 12:
#   findmnt: inner
#   mountpoint: data/log is a mountpoint
#   df: inner 8.0M
#   the file is on: outer
# Needs root. All mounts are made in a private namespace.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download {util-linux,libmount1}=2.38.1-5+deb12u4 \
	coreutils=9.1-1 >/dev/null
for package in *.deb; do
	dpkg-deb -x "$package" root
done

cat >observe <<'END'
mkdir -p data/log
mount -t tmpfs -o size=1M inner data/log
mount -t tmpfs -o size=8M outer data
mkdir data/log
touch data/log/file
echo "findmnt: $(findmnt --noheadings --output SOURCE --target data/log)"
echo "mountpoint: $(mountpoint data/log)"
echo "df: $(df -h --output=source,size data/log | awk 'NR == 2 { print $1, $2 }')"
umount data
[ -e data/log/file ] && echo 'the file is on: inner' || echo 'the file is on: outer'
END

libraries=$(echo "$tmp"/root/usr/lib/*-linux-gnu)
got=$(LC_ALL=C PATH=$tmp/root/bin:$PATH LD_LIBRARY_PATH=$libraries unshare --mount sh -eu observe)
echo "$got"
[ "$got" = 'findmnt: inner
mountpoint: data/log is a mountpoint
df: inner 8.0M
the file is on: outer' ]
