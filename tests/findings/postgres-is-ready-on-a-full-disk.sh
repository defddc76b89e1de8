#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# On a full disk PostgreSQL starts, says that it is ready, and lets nobody in.
#
# Each start removes the files in which the catalogue of relations is cached, and the first session writes them again. With no room for that the session ends
# with an error, and so does each later one, also one that would only read. But the start has succeeded, postmaster.pid says `ready`, and pg_isready says
# "accepting connections", since to it any answer but "starting up" is good. A cluster manager that restarts a server in place and then believes one of these,
# or waits for its first query to succeed, never fails over. Here the room that is left is taken between the start and the first session.
#
# Seen with postgresql-15 15.20-0+deb12u1 of Debian 12:
#   postmaster.pid: ready; pg_isready: accepting connections; SELECT 1: could not write init file; with room: 1
# Needs root, for a small file system and to be the user nobody. The server has no TCP port.
set -eu
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=yes exec unshare --mount "$0"
tmp=$(mktemp -d)
finish() {
	[ ! -e "$tmp/disk/data/postmaster.pid" ] || as pg_ctl -D disk/data -m immediate stop >/dev/null
	umount --lazy "$tmp/disk"
	rm -rf "$tmp"
}
mkdir "$tmp/deb" "$tmp/root" "$tmp/disk"
mount -t tmpfs -o size=64M disk "$tmp/disk"
trap finish EXIT
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download {postgresql-15,postgresql-client-15,libpq5}=15.20-0+deb12u1 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
chown nobody "$tmp" "$tmp/disk"
cd "$tmp"
libraries=$(dirname "$tmp"/root/usr/lib/*/libpq.so.5)
as() { setpriv --reuid=nobody --regid=nogroup --clear-groups env LD_LIBRARY_PATH="$libraries" PGHOST="$tmp" LC_ALL=C "$tmp/root/usr/lib/postgresql/15/bin/$1" "${@:2}"; }
ask() { as psql -XAtq -d postgres -c 'SELECT 1' 2>&1 | sed 's/.*FATAL: *//'; }

as initdb -N -A trust disk/data >/dev/null
as pg_ctl -D disk/data -l log -o "-k $tmp -h ''" start >/dev/null
cat /dev/zero >disk/full 2>/dev/null || true
got="postmaster.pid: $(tail -n 1 disk/data/postmaster.pid | tr -d ' '); pg_isready: $(as pg_isready -d postgres | sed 's/.* - //'); SELECT 1: $(ask)"
rm disk/full
got+="; with room: $(ask)"
echo "$got"
[ "$got" = "postmaster.pid: ready; pg_isready: accepting connections; SELECT 1: could not write init file; with room: 1" ] || { echo "it behaves otherwise now"; exit 1; }
