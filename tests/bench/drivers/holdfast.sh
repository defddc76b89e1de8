#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Driver of the failover benchmark for Holdfast. Settings that are not given keep their defaults.
# Options for --set:
#   detect=30ms, interval=, timeout=, lease=, kernel=off, realtime=false, arbiter=ADDRESS
#   link=1      a node whose processes are killed also loses its link
. "$(dirname "$0")/lib.sh"
PROCS='holdfastd|holdfast-store|holdfast-attach'
HELPERS='holdfast.*'

timing() {
	local k
	[ -z "${P_arbiter:-}" ] || printf 'arbiter = "%s"; ' "$P_arbiter"
	[ -z "${P_detect:-}" ] || printf 'detection_time = "%s"; ' "$P_detect"
	for k in interval timeout lease; do
		local v=P_$k
		[ -z "${!v:-}" ] || printf '%s = "%s"; ' "$k" "${!v}"
	done
	[ -z "${P_kernel:-}" ] || printf 'ebpf = "%s"; ' "$P_kernel"
}

config() {
	local m
	cat <<-CONF
	cluster = { name = "bench"; $(timing) };
	agent = { ${P_realtime:+realtime = $P_realtime;} key_file = "$WORK/key"; state_directory = "$WORK/$1/state"; run_directory = "$WORK/$1/run"; socket = "$WORK/$1/sock"; };
	nodes = (
	CONF
	for m in $NODES; do
		printf '\t{ name = "%s"; links = [ "%s" ]; }%s\n' "$m" "$(ip_of "$m")" "$([ "$m" = "${NODES##* }" ] || echo ,)"
	done
	cat <<-CONF
	);
	groups = ( { name = "web"; nodes = [ $(for node in $NODES; do printf '"%s", ' "$node"; done | sed 's/, $//') ]; accept_split_brain_risk = true;
	  resources = ( { type = "fip"; name = "fip1"; address = "$VIP/24"; check = "50ms"; } ); } );
	CONF
}

start_node() {
	local n=$1 w=$WORK/$1
	mkdir -p "$w/state" "$w/run"
	[ -e "$WORK/key" ] || "$BUILD/bin/holdfast" keygen "$WORK/key" >/dev/null
	config "$n" >"$w/conf"
	bg "$n" "$w/log" "$BUILD/bin/holdfastd" --config "$w/conf" --node "$n"
}

# Usage: hook_move FROM TO. Moves the group and waits until it is online.
hook_move() {
	"$BUILD/bin/holdfast" --socket "$WORK/$1/sock" group move web "$2" --wait >&2
}

# Prints the events that originated on each node.
hook_events() {
	local n
	for n in $NODES; do
		"$BUILD/bin/holdfast" --socket "$WORK/$n/sock" events --json -n 200 2>/dev/null | python3 -c '
import json, sys
for e in json.loads(sys.stdin.read() or "{}").get("events", []):
    if e["origin"] == sys.argv[1]:
        print(e["wall_us"] / 1e6, e["origin"], e["name"])' "$n"
	done
}

# The harness kills the processes that this hook prints. A dead machine has no link, so with link=1
# a helper waits for the daemon to exit and then takes the node's switch port down.
eval "_$(declare -f hook_pids)"
hook_pids() {
	local pids
	pids=$(_hook_pids "$@")
	if [ -n "${P_link:-}" ] && [ -n "$pids" ]; then
		setsid python3 -c '
import os, select, subprocess, sys
fd = os.pidfd_open(int(sys.argv[1]))
if select.select([fd], [], [], 10)[0]:
    subprocess.run(["ip", "-n", sys.argv[2], "link", "set", sys.argv[3], "down"])
' "$(head -1 <<<"$pids")" "${PFX}sw" "p-$1" >/dev/null 2>&1 </dev/null &
	fi
	[ -z "$pids" ] || echo "$pids"
}
main "$@"
