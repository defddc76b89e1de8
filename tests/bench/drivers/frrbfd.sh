#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Driver for FRR's bfdd, which only detects failures (run the harness with --detect).
# Options: --set tx=MS --set mult=N
. "$(dirname "$0")/lib.sh"
PROCS='zebra|bfdd'
start_node() {
	local n=$1 w=$WORK/$1 m d
	rm -f "$w"/*.log
	{
		echo "hostname $n"; echo "log file $w/bfdd.log debugging"; echo "log timestamp precision 6"; echo "debug bfd peer"; echo bfd
		for m in $NODES; do
			[ "$m" = "$n" ] && continue
			printf ' peer %s local-address %s interface %s\n  receive-interval %s\n  transmit-interval %s\n  detect-multiplier %s\n  no shutdown\n exit\n' \
				"$(ip_of "$m")" "$(ip_of "$n")" "$DEV" "${P_tx:?}" "$P_tx" "${P_mult:-3}"
		done
	} >"$w/bfdd.conf"
	echo "hostname $n" >"$w/zebra.conf"
	chmod 755 "$WORK"; chown -R frr:frr "$w"
	for d in zebra bfdd; do
		# shellcheck disable=SC2046 # only bfdd gets the last option
		bg "$n" "$w/out" /usr/lib/frr/$d -f "$w/$d.conf" -i "$w/$d.pid" -z "$w/zserv.api" --vty_socket "$w" \
			$([ $d = bfdd ] && echo --bfdctl "$w/bfdd.sock")
		sleep 0.3
	done
}
# BFD manages no VIP, so treat the first node as active. The harness cuts that node's link.
hook_active() { echo "${NODES%% *}"; }
hook_events() {
	local n
	for n in $NODES; do
		sed -nE "s/^([0-9\/]+ [0-9:.]+) .*state-change: .* -> ([a-z-]+).*/\1 \2/p" "$WORK/$n/bfdd.log" |
			while read -r d t s; do echo "$(date -d "$d $t" +%s.%N) $n $s"; done
	done
}
main "$@"
