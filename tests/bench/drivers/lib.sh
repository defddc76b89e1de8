# SPDX-License-Identifier: GPL-3.0-or-later
# shellcheck shell=bash
# Common code of the benchmark drivers. The harness sets NODES, PFX, VIP, DEV, WORK, and P_name for
# each `--set name=value`. A driver defines `start_node NODE` and PROCS (an extended regular
# expression of process names), and may override any hook.
set -u
ns() { echo "$PFX$1"; }            # network namespace of a node
ip_of() { echo "10.77.0.${1#n}"; } # the node's own IP address
# Usage: bg NODE LOG COMMAND... Runs COMMAND in the background, in the node's namespace.
bg() {
	local n=$1 log=$2
	shift 2
	setsid ip netns exec "$(ns "$n")" "$@" >>"$log" 2>&1 </dev/null &
}

# Prints the PIDs of the product's processes in the network namespace of the given node.
hook_pids() {
	local p
	for p in $(ip netns pids "$(ns "$1")"); do
		grep -qxE "$PROCS" "/proc/$p/comm" 2>/dev/null && echo "$p"
	done
	return 0
}
# Like hook_pids, but includes the helpers (HELPERS), which count as cost but are never killed.
hook_all_pids() { PROCS="$PROCS${HELPERS:+|$HELPERS}" hook_pids "$1"; }
# Prints the nodes on which the VIP is currently configured.
hook_active() {
	local n
	for n in $NODES; do
		ip -n "$(ns "$n")" -4 -o addr show | grep -qF " $VIP/" && echo "$n"
	done
	return 0
}
hook_start() {
	local n
	for n in ${1:-$NODES}; do
		mkdir -p "$WORK/$n"
		start_node "$n"
	done
	after_start
}
hook_stop() {
	local n p
	for n in ${1:-$NODES}; do
		p=$(hook_pids "$n")
		# shellcheck disable=SC2086
		[ -z "$p" ] || kill -9 $p 2>/dev/null
	done
	for n in ${1:-$NODES}; do
		for _ in $(seq 50); do
			[ -z "$(hook_pids "$n")" ] && break
			sleep 0.1
		done
	done
	return 0
}
hook_events() { :; } # "epoch_seconds node up|down|..." lines, if the product logs them
after_start() { :; }
main() {
	local hook=$1
	shift
	"hook_$hook" "$@"
}
