# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether PostgreSQL syncs each commit (holdfast-profile(5), "durability").
set -eu
cd /

case $1 in
postgresql@*)
	instance=${1#*@} instance=${instance%.service}
	server=/usr/lib/postgresql/${instance%%-*}/bin/postgres
	config=/etc/postgresql/${instance%%-*}/${instance#*-}/postgresql.conf
	;;
*)
	server=/usr/bin/postgres config=/var/lib/pgsql/data/postgresql.conf
	[ "$2" = here ] || exit 0 # The configuration moves with the data.
	;;
esac

get() {
	"$server" -c config_file="$config" -D "${config%/*}" -C "$1"
}

for name in fsync synchronous_commit full_page_writes; do
	value=$(get "$name")
	[ "$value" = off ] || continue
	# ALTER SYSTEM writes to this file, which overrides the others.
	file=$(get data_directory)/postgresql.auto.conf
	grep -qsiE "^\s*$name\b" "$file" || file=$config
	echo "PostgreSQL loses commits with '$name = off'. To change that:"
	echo "  echo '$name = on' >>$file"
done
