#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Redis reports that it has recovered from a full disk, but its append-only file is damaged.
#
# With appendfsync everysec, Redis truncates a partly written command and repeats the write later.
# If the file was begun by a rewrite, the repeated write lands behind the removed bytes and leaves a
# gap of zeros. A replica rewrites its file after a full synchronization, so this affects most
# servers that were once replicas. INFO then says that all is well, and the damage is noticed only
# at the next start, which is refused. A file that was opened at the server's start is not affected.
# Another BGREWRITEAOF replaces the damaged file.
#
# Seen with redis-tools 5:7.0.15-1~deb12u10 of Debian 12, and with Redis 8.8.0:
#   opened at the start: ok, valid; begun by a rewrite: ok, not valid; rewritten again: valid
# Needs root, for a small file system, and the libraries of that package. No TCP port is opened.
set -eu
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=yes exec unshare --mount "$0"
tmp=$(mktemp -d)
mkdir "$tmp/data"
mount -t tmpfs -o size=1M data "$tmp/data"
trap 'kill -KILL $(jobs -p) 2>/dev/null; wait 2>/dev/null; umount "$tmp/data"; rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download redis-tools=5:7.0.15-1~deb12u10 >/dev/null
dpkg-deb -x ./*.deb root
ln -s root/usr/bin/redis-check-rdb redis-server # one program, which acts by its name
redis() { root/usr/bin/redis-cli -s "$tmp/socket" "$@"; }
info() { redis INFO persistence | tr -d '\r' | sed -n "s/^$1://p"; }
await() {
	for _ in {1..600}; do [ "$(info "$1" 2>/dev/null)" != "$2" ] || return 0; sleep 0.1; done
	echo "timed out: $1 is not $2"
	exit 1
}
rewrite() {
	redis BGREWRITEAOF >/dev/null
	await aof_rewrite_in_progress 0
}
fill_and_free() {
	redis SET small 1 >/dev/null
	await aof_buffer_length 0
	cat /dev/zero >data/filler 2>/dev/null || true
	redis SET large "$(printf '%08000d' 0)" >/dev/null
	await aof_last_write_status err
	rm data/filler
	await aof_buffer_length 0
}
check_file() {
	root/usr/bin/redis-check-aof data/appendonlydir/*.manifest &>/dev/null || printf 'not '
	echo valid
}

./redis-server --port 0 --unixsocket "$tmp/socket" --dir data --appendonly yes --save '' >log &
await loading 0
fill_and_free
got="opened at the start: $(info aof_last_write_status), $(check_file)"
rewrite
fill_and_free
got+="; begun by a rewrite: $(info aof_last_write_status), $(check_file)"
rewrite
got+="; rewritten again: $(check_file)"
echo "$got"
expected="opened at the start: ok, valid; begun by a rewrite: ok, not valid; rewritten again: valid"
[ "$got" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
