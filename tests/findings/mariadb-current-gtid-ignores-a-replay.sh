#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# MariaDB's gtid_current_pos forgets a server's own transactions after a replay with mariadb-binlog.
#
# Replayed transactions keep the ID of the server that first logged them. If the last transaction of
# a domain has such an ID, gtid_current_pos ignores that domain's whole binary log, and falls back
# to gtid_slave_pos. The position goes back although the server has gained data, and
# gtid_strict_mode does not prevent it. The OCF agent "mariadb" elects a primary by this variable.
#
# Seen with mariadb-server-core 1:10.11.19-0+deb12u1 of Debian 12:
#   before: current 0-1-1, binlog 0-1-1; after: current none, binlog 0-7-3
# Needs root, to be the user nobody, and the libraries of that package. No TCP port is opened.
set -eu
tmp=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$tmp"' EXIT
cd "$tmp"
apt-get -qq -o APT::Sandbox::User=root download \
	{mariadb-server-core,mariadb-client-core,mariadb-client}=1:10.11.19-0+deb12u1 >/dev/null
for deb in *.deb; do dpkg-deb -x "$deb" root; done
mkdir 1 7
chown nobody . 1 7
sql() { root/usr/bin/mariadb --no-defaults -sN -S "$tmp/$1/socket" "${@:2}"; }
positions() {
	sql 1 -e "SELECT CONCAT('current ', IF(@@gtid_current_pos = '', 'none', @@gtid_current_pos),
		', binlog ', @@gtid_binlog_pos)"
}

for id in 1 7; do
	root/usr/sbin/mariadbd --no-defaults --user=nobody --datadir="$tmp/$id" --server-id=$id \
		--socket="$tmp/$id/socket" --skip-networking --skip-grant-tables --log-bin=log \
		--gtid-strict-mode --innodb-log-file-size=4M 2>"$id.log" &
	for _ in {1..300}; do ! sql $id -e 'DO 1' 2>/dev/null || break; sleep 0.1; done
done
sql 1 -e 'CREATE DATABASE own'
sql 7 -e 'CREATE DATABASE a; FLUSH BINARY LOGS; CREATE DATABASE b; CREATE DATABASE c'
got="before: $(positions)"
root/usr/bin/mariadb-binlog --no-defaults 7/log.000002 | sql 1
got+="; after: $(positions)"
echo "$got"
[ "$got" = "before: current 0-1-1, binlog 0-1-1; after: current none, binlog 0-7-3" ] ||
	{ echo "the behaviour has changed"; exit 1; }
