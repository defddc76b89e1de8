#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Driver for bench_beats (beats.c), which gives a lower bound for the cost of heartbeats. That
# program manages no floating IP, so only its idle cost can be measured.
. "$(dirname "$0")/lib.sh"
PROCS='bench_beats'

start_node() {
	local n peers=()
	for n in $NODES; do [ "$n" = "$1" ] || [ "$1" != "$(hook_active)" ] || peers+=("$(ip_of "$n")"); done
	bg "$1" "$WORK/$1/log" "$BUILD/test/bench_beats" "${peers[@]}"
}

hook_active() { echo "${NODES%% *}"; }
main "$@"
