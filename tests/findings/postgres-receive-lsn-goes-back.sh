#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# After a standby restarts, pg_last_wal_receive_lsn() is lower than the WAL that it has on disk.
#
# The manual describes the value as the last location that streaming replication has received and
# synced to disk, and as NULL if streaming has not started. But the first attempt to connect sets it
# to the start of the requested segment, even if the primary is down and nothing arrives. It is then
# up to one segment below the replay position. A failover that compares this value can prefer a
# standby that has less WAL. Use the greater of the receive and replay positions.
#
# Seen with postgresql-15 15.20-0+deb12u1 of Debian 12:
#   streaming: receive = replay; restarted: receive < replay, at offset 0 of its segment
# Needs root, to be the user nobody. The servers have no TCP port.
set -eu
tmp=$(mktemp -d)
finish() {
	for data in "$tmp"/standby "$tmp"/primary; do
		[ ! -e "$data/postmaster.pid" ] || as pg_ctl -D "$data" -m immediate stop >/dev/null
	done
	rm -rf "$tmp"
}
trap finish EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download \
	{postgresql-15,postgresql-client-15,libpq5}=15.20-0+deb12u1 >/dev/null
for deb in *.deb; do dpkg-deb -x "$deb" root; done
chown nobody .
libraries=$(dirname "$tmp"/root/usr/lib/*/libpq.so.5)
as() {
	setpriv --reuid=nobody --regid=nogroup --clear-groups env LD_LIBRARY_PATH="$libraries" \
		PGHOST="$tmp" LC_ALL=C "$tmp/root/usr/lib/postgresql/15/bin/$1" "${@:2}"
}
sql() { as psql -XAtq -d postgres -p "$1" -c "$2"; }
await() {
	for _ in {1..600}; do [ "$(sql 5433 "SELECT $1")" != t ] || return 0; sleep 0.1; done
	echo "timed out: $1"
	exit 1
}
compare() {
	sql 5433 "SELECT 'receive ' || CASE WHEN r < p THEN '<' WHEN r = p THEN '=' ELSE '>' END ||
		' replay' FROM pg_last_wal_receive_lsn() r, pg_last_wal_replay_lsn() p"
}

as initdb -N -A trust primary >/dev/null
as pg_ctl -D primary -l primary.log -o "-k $tmp -h '' -p 5432" start >/dev/null
as pg_basebackup -D standby -N -R -c fast
as pg_ctl -D standby -l standby.log -o "-k $tmp -h '' -p 5433" start >/dev/null
sql 5432 'CREATE TABLE t AS SELECT generate_series(1, 10000)'
await "EXISTS (SELECT FROM pg_tables WHERE tablename = 't')"
as pg_ctl -D primary stop >/dev/null
await 'pg_last_wal_receive_lsn() = pg_last_wal_replay_lsn()'
got="streaming: $(compare)"
as pg_ctl -D standby -l standby.log restart >/dev/null
await 'pg_last_wal_receive_lsn() IS NOT NULL'
offset=$(sql 5433 "SELECT (pg_last_wal_receive_lsn() - '0/0') % (16 * 1024 * 1024)")
got+="; restarted: $(compare), at offset $offset of its segment"
echo "$got"
expected="streaming: receive = replay; restarted: receive < replay, at offset 0 of its segment"
[ "$got" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
