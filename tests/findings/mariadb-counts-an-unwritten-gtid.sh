#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# On a full disk, MariaDB's gtid_binlog_pos names a transaction that is not in the binary log.
#
# As documented, a commit waits for free space. Its GTID is published before the write, however, and
# stays visible during the whole wait. The transaction is not committed, no replica can receive it,
# and crash recovery discards it, even with sync_binlog = 1. A cluster manager that has saved this
# position then finds that every server is behind it, including the primary. BINLOG_GTID_POS() at
# Binlog_snapshot_position gives the committed position.
#
# Seen with mariadb-server-core 1:10.11.19-0+deb12u1 of Debian 12:
#   full disk: gtid_binlog_pos 0-1-4, committed 0-1-3, rows 1; after a restart: 0-1-3, rows 1
# Needs root, for a small file system and to be the user nobody, and the libraries of that package.
# No TCP port is opened.
set -eu
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=yes exec unshare --mount "$0"
tmp=$(mktemp -d)
mkdir "$tmp"/{data,binlog}
mount -t tmpfs -o size=1M binlog "$tmp/binlog"
trap 'kill -KILL $(jobs -p) 2>/dev/null; wait 2>/dev/null; umount "$tmp/binlog"; rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download \
	{mariadb-server-core,mariadb-client-core}=1:10.11.19-0+deb12u1 >/dev/null
for deb in *.deb; do dpkg-deb -x "$deb" root; done
chown nobody . data binlog
sql() { root/usr/bin/mariadb --no-defaults -sN -S "$tmp/socket" -e "$1"; }
await() {
	for _ in {1..600}; do ! "$@" &>/dev/null || return 0; sleep 0.1; done
	echo "timed out: $*"
	exit 1
}
start() {
	root/usr/sbin/mariadbd --no-defaults --user=nobody --datadir="$tmp/data" --server-id=1 \
		--socket="$tmp/socket" --skip-networking --skip-grant-tables --sync-binlog=1 \
		--log-bin="$tmp/binlog/log" --innodb-log-file-size=4M 2>>log &
	server=$!
	await sql 'DO 1'
}
snapshot() { sql "SHOW STATUS LIKE 'Binlog_snapshot_$1'" | cut -f 2; }

start
sql SHUTDOWN # Crash recovery needs the new system tablespace on disk.
wait
start
sql "CREATE DATABASE d; CREATE TABLE d.t (t text); INSERT INTO d.t VALUES ('first')"
cat /dev/zero >binlog/filler 2>/dev/null || true
sql "INSERT INTO d.t VALUES ('$(printf '%08000d' 0)')" &>/dev/null &
await grep -q 'Disk is full' log
got="full disk: gtid_binlog_pos $(sql 'SELECT @@gtid_binlog_pos')"
got+=", committed $(sql "SELECT BINLOG_GTID_POS('$(snapshot file)', $(snapshot position))")"
got+=", rows $(sql 'SELECT COUNT(*) FROM d.t')"
kill -KILL "$server"
wait 2>/dev/null
rm binlog/filler
start
got+="; after a restart: $(sql 'SELECT @@gtid_binlog_pos'), rows $(sql 'SELECT COUNT(*) FROM d.t')"
echo "$got"
expected="full disk: gtid_binlog_pos 0-1-4, committed 0-1-3, rows 1; after a restart: 0-1-3, rows 1"
[ "$got" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
