# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether Kea writes its leases to a file (holdfast-profile(5), "durability").
set -eu

config=/etc/kea/kea-dhcp4.conf previous=
for word; do
	[ "$previous" != -c ] || config=$word
	previous=$word
done
settings=$(sed -E 's,(#|//).*,,' "$config")
if printf '%s\n' "$settings" | grep -qE '"persist"\s*:\s*false'; then
	echo "Kea keeps its leases only in memory with '\"persist\": false'. To change that:"
	printf '  %s\n' "sed -i -E 's/(\"persist\"\\s*:\\s*)false/\\1true/' $config"
fi
