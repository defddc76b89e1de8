# shellcheck shell=sh
# SPDX-License-Identifier: GPL-3.0-or-later
# Tests whether CUPS stores each job at once (holdfast-profile(5), "durability").
set -eu

config=/etc/cups/cupsd.conf
interval=$(awk 'tolower($1) == "dirtycleaninterval" { value = $2 } END { print value }' $config)
if [ "$interval" != 0 ]; then
	echo "CUPS loses the jobs of the last ${interval:-30} s without 'DirtyCleanInterval 0'. To set it:"
	echo "  echo DirtyCleanInterval 0 >>$config"
fi
