#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# pg_waldump reports an error for intact WAL if the directory also has a preallocated segment.
#
# PostgreSQL creates its next WAL segment in advance and fills it with zeros. When pg_waldump gets
# positions and a directory but no file name, it reads the segment size from the first WAL file that
# readdir() returns. If that is the blank segment, it exits with 1, as it does for damaged WAL,
# although the requested records are in another file. The result thus depends on the file system and
# on how full the current segment is. Here the server itself creates the blank segment.
#
# Workaround: also name the first and the last segment.
#
# Seen with postgresql-15 15.18-0+deb12u1 of Debian 12, on a tmpfs that lists the newest file first:
#   before: 0; with a blank segment: 1 (header specifies 0 bytes); with the file name: 0
# Needs root, for the file system and to be the user nobody. The server has no TCP port.
set -eu
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=yes exec unshare --mount "$0"
tmp=$(mktemp -d)
finish() {
	[ ! -e "$tmp/disk/data/postmaster.pid" ] || as pg_ctl -D disk/data -m immediate stop >/dev/null
	umount --lazy "$tmp/disk"
	rm -rf "$tmp"
}
mkdir "$tmp/deb" "$tmp/root" "$tmp/disk"
mount -t tmpfs -o size=200M disk "$tmp/disk"
trap finish EXIT
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download \
	{postgresql-15,postgresql-client-15,libpq5}=15.18-0+deb12u1 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
chown nobody "$tmp" "$tmp/disk"
cd "$tmp"
libraries=$(dirname "$tmp"/root/usr/lib/*/libpq.so.5)
as() {
	setpriv --reuid=nobody --regid=nogroup --clear-groups env LD_LIBRARY_PATH="$libraries" \
		PGHOST="$tmp" LC_ALL=C "$tmp/root/usr/lib/postgresql/15/bin/$1" "${@:2}"
}
ask() { as psql -XAtq -d postgres -c "$1"; }
dump() { # prints the exit status for the record at $position; the arguments are file names
	as pg_waldump --quiet --path disk/data --start "$position" --limit 1 "$@" 2>error && echo 0 || echo $?
}

as initdb -N -A trust disk/data >/dev/null
as pg_ctl -D disk/data -l log -o "-k $tmp -h ''" start >/dev/null
# A checkpoint preallocates the next segment once three quarters of the current one are used.
ask "SELECT FROM pg_logical_emit_message(true, '',
	repeat('x', ('0/1D00000' - pg_current_wal_insert_lsn())::int))" >/dev/null
position=$(ask 'SELECT checkpoint_lsn FROM pg_control_checkpoint()')
got="before: $(dump)"
ask CHECKPOINT
got+="; with a blank segment: $(dump) ($(grep -o 'header specifies.*' error || true))"
got+="; with the file name: $(dump 000000010000000000000001)"
echo "$got"
[ "$got" = "before: 0; with a blank segment: 1 (header specifies 0 bytes); with the file name: 0" ] || {
	echo "pg_waldump behaves differently now"
	exit 1
}
