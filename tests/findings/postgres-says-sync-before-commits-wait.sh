#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# PostgreSQL calls a standby "sync" while commits do not wait for it.
#
# A cluster manager that lets a standby back in sets synchronous_standby_names, reloads, waits until pg_stat_replication.sync_state says `sync`, and from
# then on would promote that standby. But sync_state is the view of the process that sends the log. Whether a commit waits is decided by a flag in shared memory, which
# only the checkpointer sets, when it gets round to reading the configuration: not while it flushes a checkpoint to a slow disk. Until then each commit is acknowledged
# at once, though SHOW and the view both say otherwise. Here the checkpointer is paused in the place of a slow disk, and so is the standby.
# Wait for CHECKPOINT to return before you believe the view.
#
# Seen with postgresql-15 15.20-0+deb12u1 of Debian 12:
#   checkpointer busy: sync, commit acknowledged; afterwards: sync, commit waits
# Needs root, to be the user nobody. The servers have no TCP port.
set -eu
tmp=$(mktemp -d)
paused=
finish() {
	# shellcheck disable=SC2086 # numbers
	[ -z "$paused" ] || kill -CONT $paused
	for data in "$tmp"/standby "$tmp"/primary; do [ ! -e "$data/postmaster.pid" ] || as pg_ctl -D "$data" -m immediate stop >/dev/null; done
	rm -rf "$tmp"
}
trap finish EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download {postgresql-15,postgresql-client-15,libpq5}=15.20-0+deb12u1 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
chown nobody "$tmp"
cd "$tmp"
libraries=$(dirname "$tmp"/root/usr/lib/*/libpq.so.5)
as() { setpriv --reuid=nobody --regid=nogroup --clear-groups env LD_LIBRARY_PATH="$libraries" PGHOST="$tmp" LC_ALL=C "$tmp/root/usr/lib/postgresql/15/bin/$1" "${@:2}"; }
sql() { as psql -XAtq -d postgres -c "$1"; }
until_true() { for _ in $(seq 300); do [ "$(sql "SELECT $1")" != t ] || return 0; sleep 0.1; done; echo "never: $1"; exit 1; }

as initdb -N -A trust primary >/dev/null
as pg_ctl -D primary -l primary.log -o "-k $tmp -h ''" start >/dev/null
as pg_basebackup -D standby -R -c fast
as pg_ctl -D standby -l standby.log -o "-k $tmp -h '' -p 5433" start >/dev/null
sql 'CREATE TABLE t (n int)'
until_true "count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming' AND flush_lsn = pg_current_wal_flush_lsn()"
checkpointer=$(sql "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
paused="$checkpointer $(PGPORT=5433 sql 'SELECT pid FROM pg_stat_wal_receiver')"
# shellcheck disable=SC2086
kill -STOP $paused
sql "ALTER SYSTEM SET synchronous_standby_names = '*'"
sql 'SELECT pg_reload_conf()' >/dev/null
until_true "sync_state = 'sync' FROM pg_stat_replication"

commit() {	# NUMBER
	(exec >/dev/null 2>&1; sql "INSERT INTO t VALUES ($1)") &
	until_true "EXISTS (SELECT FROM t WHERE n = $1) OR EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')"
	sql "SELECT sync_state || ', commit ' || CASE WHEN EXISTS (SELECT FROM t WHERE n = $1) THEN 'acknowledged' ELSE 'waits' END FROM pg_stat_replication"
}
got="checkpointer busy: $(commit 1)"
kill -CONT "$checkpointer"
sql CHECKPOINT
sql CHECKPOINT
got+="; afterwards: $(commit 2)"
echo "$got"
[ "$got" = "checkpointer busy: sync, commit acknowledged; afterwards: sync, commit waits" ] || { echo "it behaves otherwise now"; exit 1; }
