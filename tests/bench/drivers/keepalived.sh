#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Driver for keepalived with VRRPv3. Options for --set:
#   advert=SECONDS
#   rt=1              sets vrrp_rt_priority 50
#   rttime=US         sets vrrp_rlimit_rttime
#   root=DIRECTORY    uses keepalived from the root file system of another Debian release
. "$(dirname "$0")/lib.sh"
PROCS='keepalived'
start_node() {
	local n=$1 i=${1#n} w=$WORK/$1 inside=()
	cat >"$w/keepalived.conf" <<-CONF
	global_defs {
	  router_id $n
	  vrrp_version 3
	  ${P_rt:+vrrp_rt_priority 50}
	  ${P_rttime:+vrrp_rlimit_rttime $P_rttime}
	}
	vrrp_instance V {
	  state BACKUP
	  interface $DEV
	  virtual_router_id 51
	  priority $((201 - i))
	  advert_int ${P_advert:-1}
	  virtual_ipaddress { $VIP/24 dev $DEV }
	}
	CONF
	# Remove stale PID files, as an init system would. If a PID file refers to a zombie process,
	# keepalived refuses to start with "daemon is already running".
	rm -f "$w"/*pid
	# shellcheck disable=SC2016
	[ -z "${P_root:-}" ] || inside=(unshare --mount sh -c 'mount --bind "$0/etc" /etc && mount --bind "$0/usr" /usr && exec "$@"' "$P_root")
	bg "$n" "$w/log" "${inside[@]}" keepalived -n -l -D -P -f "$w/keepalived.conf" -p "$w/pid" -r "$w/vrrp.pid" -b "$w/bfd.pid" # keepalived 2.3 locks the BFD pid file even with -P
}
main "$@"
