# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether Redis syncs each write before it answers (holdfast-profile(5), "durability").
# "redis.sh --correct UNIT FILE" makes it do so, and keeps its data.
set -eu
cd /

# Prints the lines of a configuration file, and those of the files that it includes.
flatten() {
	while read -r name value || [ -n "$name" ]; do
		case $name in
		[Ii][Nn][Cc][Ll][Uu][Dd][Ee])
			for file in $(echo "$value" | tr -d '\r"'"'"); do
				[ ! -e "$file" ] || flatten "$file"
			done
			;;
		'' | '#'*) ;;
		*) printf '%s %s\n' "$name" "$value" ;;
		esac
	done <"$1"
}

# Arguments: NAME DEFAULT. The last line counts.
get() {
	printf '%s\n' "$settings" | awk -v name="$1" -v value="$2" '
		{ sub(/\r$/, "") }
		tolower($1) == name { sub(/^[^ ]+ +/, ""); gsub(/^["\047]|["\047]$/, ""); value = $0 }
		END { print value }'
}

is() {
	[ "$(get "$1" "$2" | tr '[:upper:]' '[:lower:]')" = "$3" ]
}

is_durable() {
	is appendonly no yes && is appendfsync everysec always && is no-appendfsync-on-rewrite no no
}

ask() (
	password=$(get requirepass '') socket=$(get unixsocket '')
	[ -z "$password" ] || export REDISCLI_AUTH="$password"
	if [ -n "$socket" ]; then set -- -s "$socket" "$@"; else set -- -p "$(get port 6379)" "$@"; fi
	timeout 10 "$client" "$@" 2>&1 | tr -d '\r'
)

set_now() {
	answer=$(ask config set "$1" "$2")
	[ "$answer" != OK ] || return 0
	echo "The server has not accepted $1: $answer. Stop it, and repeat this command." >&2
	exit 1
}

# A server with 'appendonly yes' ignores its snapshot, so the log must exist before its next start.
correct() {
	if systemctl --quiet is-active "$unit"; then
		set_now appendfsync always
		set_now no-appendfsync-on-rewrite no
		set_now appendonly yes
		while ask info persistence | grep -qE '^aof_rewrite_(in_progress|scheduled):1'; do
			sleep 0.2
		done
		if ! ask info persistence | grep -qx aof_last_bgrewrite_status:ok; then
			echo "The server could not write its append-only file. See its log." >&2
			exit 1
		fi
	elif [ -e "$snapshot" ] && ! { is appendonly no yes && has_log; }; then
		[ ! -e "$logs" ] || mv -T "$logs" "$logs.$(date +%s)"
		cp --backup=numbered "$snapshot" "$log"
		sync "$log"
	fi
	is_durable ||
		printf '\n%s\n%s\n%s\n' 'appendonly yes' 'appendfsync always' 'no-appendfsync-on-rewrite no' \
			>>"$config"
}

has_log() {
	[ -e "$log" ] || [ -e "$logs/${log##*/}.manifest" ]
}

would_ignore_data() {
	if systemctl --quiet is-active "$unit"; then
		! has_log || ask info persistence | grep -qx aof_enabled:0
	else
		! has_log && [ -e "$snapshot" ]
	fi
}

print_remedy() {
	echo "  runuser -u $(id -un) -- sh $0 --correct $unit $config"
}

if [ "$1" = --correct ]; then
	mode=correct unit=$2 config=$3 overrides=
else
	mode=$2 unit=$1 config=$4
	shift 4
	overrides=$(printf ' %s' "$@" | sed 's/ --/\n/g')
fi
case $unit in valkey*) client=valkey-cli ;; *) client=redis-cli ;; esac
[ -r "$config" ]
in_files=$(flatten "$config")
settings=$(printf '%s\n' "$in_files" "$overrides")
directory=$(get dir .)
snapshot=$directory/$(get dbfilename dump.rdb)
log=$directory/$(get appendfilename appendonly.aof)
logs=$directory/$(get appenddirname appendonlydir)

if [ "$mode" = correct ]; then
	correct
elif is appendonly no yes && would_ignore_data; then
	echo "! Redis would start without its data, because 'appendonly yes' was set after its start."
	print_remedy
elif ! is_durable; then
	echo "Redis loses acknowledged writes without 'appendonly yes', 'appendfsync always' and" \
		"'no-appendfsync-on-rewrite no'."
	if (settings=$in_files && is_durable); then
		echo "Remove the options that override them from ExecStart=."
	elif [ "$mode" = unmounted ]; then
		echo "Its data must be converted while they are mounted. Add the service with" \
			"--accept-data-loss, and run this only afterwards:"
		print_remedy
	else
		echo "If you only edit $config, it starts empty. This command also converts its data:"
		print_remedy
	fi
fi
