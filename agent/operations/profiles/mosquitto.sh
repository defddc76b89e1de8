# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether Mosquitto saves after each change (holdfast-profile(5), "durability").
set -eu

config=/etc/mosquitto/mosquitto.conf
settings=$(while read -r name value || [ -n "$name" ]; do
	echo "$name $value"
	[ "$name" != include_dir ] || cat "$value"/*.conf 2>/dev/null || true
done <$config)

has() {
	[ "$(printf '%s\n' "$settings" | awk -v name="$1" '$1 == name { v = $2 } END { print v }')" = "$2" ]
}

if ! has persistence true || ! has autosave_on_changes true || ! has autosave_interval 1; then
	echo "Mosquitto loses all messages since its last save, by default those of 30 minutes. To" \
		"save after each change, which rewrites its whole database:"
	printf '  %s\n' "printf 'persistence true\\nautosave_on_changes true\\nautosave_interval 1\\n' >>$config"
fi
