# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether MariaDB syncs each commit (holdfast-profile(5), "durability").
# "mariadb.sh --convert" changes the MyISAM tables of the running server to InnoDB.
set -eu
cd /

if [ "$1" = --convert ]; then
	statements=$(mariadb --skip-column-names --raw --batch <<-'END'
		SELECT CONCAT('ALTER TABLE `', REPLACE(table_schema, '`', '``'), '`.`',
			REPLACE(table_name, '`', '``'), '` ENGINE=InnoDB ROW_FORMAT=DYNAMIC;')
		FROM information_schema.tables WHERE engine = 'MyISAM' AND table_schema <> 'mysql'
	END
	)
	printf '%s\n' "$statements" | mariadb
	exit
fi

options=$(my_print_defaults --mysqld)
drop_in=/etc/mysql/mariadb.conf.d/zz-durable.cnf
[ ! -e /etc/redhat-release ] || drop_in=/etc/my.cnf.d/zz-durable.cnf

# Arguments: NAME DEFAULT. The last occurrence counts.
get() {
	printf '%s\n' "$options" | awk -F = -v name="$1" -v value="$2" '
		{ key = tolower($1); gsub(/_/, "-", key); sub(/^--(loose-)?/, "", key) }
		key == name { value = NF > 1 ? $2 : "on" }
		key == "skip-" name || key == "disable-" name { value = "off" }
		END { print value }'
}

# Arguments: NAME DEFAULT PATTERN VALUE. A value that matches the pattern must become VALUE.
forbid() {
	get "$1" "$2" | grep -qixE "$3" || return 0
	echo "MariaDB loses commits with '$1 = $(get "$1" "$2")'. To change that:"
	printf '  %s\n' "printf '[mysqld]\\n$1 = $4\\n' >>$drop_in"
}

forbid innodb-flush-log-at-trx-commit 1 '0|2' 1
forbid innodb-flush-method O_DIRECT 'nosync|littlesync' O_DIRECT
forbid default-storage-engine InnoDB 'myisam|memory' InnoDB
# With a binary log, the recovery rolls back the transactions that this log lacks.
[ "$(get log-bin off)" = off ] || forbid sync-binlog 0 '[02-9]|[0-9]{2,}' 1

directory=$(get datadir /var/lib/mysql)
[ "$2" = here ] && [ -d "$directory" ] || exit 0
cd "$directory"
table=$(find . -name lost+found -prune -o -name '*.MYD' ! -path './mysql/*' -printf '%P\n' -quit)
if [ -n "$table" ]; then
	echo "MyISAM tables, such as ${table%.MYD}, lose rows. To convert them to InnoDB while" \
		"the server runs:"
	echo "  sh $0 --convert"
fi
