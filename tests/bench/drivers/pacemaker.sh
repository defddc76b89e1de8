#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Driver for Corosync, Pacemaker and IPaddr2. Options for --set: token=MS, transport=knet|udpu, and
# fence=1 for a fake fence device that acts immediately.
#
# To leave the host unchanged, each node has a "holder" process (a sleep) whose mount and UTS
# namespaces provide a private host name, /run, /dev/shm, /var/lib/{pacemaker,corosync} and
# /etc/corosync.
. "$(dirname "$0")/lib.sh"
PROCS='corosync|pacemakerd|pacemaker-.*'
holder() { cat "$WORK/$1/holder" 2>/dev/null; }
enter()  { local n=$1; shift; nsenter -t "$(holder "$n")" -m -u -n "$@"; }

corosync_conf() {
	local m
	cat <<-CONF
	totem {
	  version: 2
	  cluster_name: bench
	  transport: ${P_transport:-knet}
	  $([ "${P_transport:-knet}" = knet ] && printf 'crypto_cipher: none\n  crypto_hash: none')
	  token: ${P_token:-3000}
	}
	quorum {
	  provider: corosync_votequorum
	  $([ "$(wc -w <<<"$NODES")" = 2 ] && echo "two_node: 1")
	}
	logging {
	  to_syslog: no
	  to_logfile: yes
	  logfile: $WORK/$1/corosync.log
	  timestamp: hires
	}
	nodelist {
	CONF
	for m in $NODES; do printf '  node {\n    nodeid: %s\n    name: %s\n    ring0_addr: %s\n  }\n' "${m#n}" "$m" "$(ip_of "$m")"; done
	echo "}"
}

# Prints a fence agent that emulates a PDU on the data network, so it works only while the caller's
# switch port is up. "off" and "reboot" kill the target's processes, take its port down and remove
# its VIP.
fence_agent() {
	cat <<-AGENT
	#!/bin/bash
	while read -r l; do case \$l in action=*) a=\${l#*=};; nodename=*|port=*|plug=*) t=\${l#*=};; esac; done
	case \$a in
	metadata) cat <<-X
		<?xml version="1.0" ?><resource-agent name="fence_dummy" shortdesc="bench"><longdesc>bench</longdesc>
		<parameters><parameter name="action"><content type="string"/></parameter>
		<parameter name="port"><content type="string"/></parameter></parameters>
		<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/>
		<action name="monitor"/><action name="list"/><action name="metadata"/></actions></resource-agent>
		X
		;;
	off|reboot)
		ip -n ${PFX}sw -o link show "p-\$(hostname)" | grep -q LOWER_UP || exit 1
		echo "\$(date +%s.%N) \$(hostname) fences \$t" >>$WORK/fence.log
		for p in \$(ip netns pids ${PFX}\$t); do grep -qxE '$PROCS' /proc/\$p/comm && kill -9 \$p; done
		ip -n ${PFX}sw link set p-\$t down
		ip -n ${PFX}\$t addr del $VIP/24 dev $DEV 2>/dev/null ;;
	esac
	exit 0
	AGENT
}

make_holder() {
	local n=$1 w=$WORK/$1
	corosync_conf "$n" >"$w/corosync.conf"
	fence_agent >"$w/fence_dummy"; chmod 755 "$w/fence_dummy"
	bg "$n" "$w/log" unshare -m -u bash -c "
		mount --make-rprivate / && hostname $n
		mkdir -p $w/netns && mount --rbind /run/netns $w/netns && mount -t tmpfs t /run
		mkdir /run/netns && mount --move $w/netns /run/netns
		for d in /dev/shm /var/lib/pacemaker /var/lib/corosync /etc/corosync; do mount -t tmpfs -o mode=755 t \$d; done
		chmod 1777 /dev/shm
		cp $w/corosync.conf /etc/corosync/
		mkdir /etc/corosync/uidgid.d; install -d -o hacluster -g haclient -m 750 /var/lib/pacemaker/{blackbox,cib,cores,pengine}
		mount --bind $w/fence_dummy /usr/sbin/fence_dummy
		echo \$\$ >$w/holder; exec sleep infinity"
	while [ -z "$(holder "$n")" ]; do sleep 0.05; done
	sleep 0.1
}

start_node() {
	local n=$1 w=$WORK/$1
	kill -0 "$(holder "$n")" 2>/dev/null || { rm -f "$w/holder"; make_holder "$n"; }
	setsid nsenter -t "$(holder "$n")" -m -u -n corosync -f >>"$w/log" 2>&1 </dev/null &
	for _ in 1 2 3 4 5 6 7 8 9; do enter "$n" corosync-cfgtool -s >/dev/null 2>&1 && break; sleep 0.3; done
	PCMK_logfile=$w/pacemaker.log PCMK_logfacility=none setsid nsenter -t "$(holder "$n")" -m -u -n \
		pacemakerd -f >>"$w/log" 2>&1 </dev/null &
}

# Configures the cluster's properties and the VIP resource, unless that has been done already.
after_start() {
	local f=${NODES%% *}
	[ -e "$WORK/configured" ] && return
	for _ in $(seq 60); do enter "$f" crm_mon -1 2>/dev/null | grep -q "Online:.*${NODES// /.*}" && break; sleep 1; done
	enter "$f" crm_attribute -n stonith-enabled -v "$([ -n "${P_fence:-}" ] && echo true || echo false)"
	enter "$f" crm_attribute -t rsc_defaults -n resource-stickiness -v 100
	[ -z "${P_fence:-}" ] || enter "$f" cibadmin -o resources -C -X "<primitive id='fence' class='stonith' type='fence_dummy'><instance_attributes id='fi'>
		<nvpair id='fi1' name='pcmk_host_list' value='$NODES'/><nvpair id='fi2' name='pcmk_host_check' value='static-list'/></instance_attributes></primitive>"
	enter "$f" cibadmin -o resources -C -X "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='vi'>
		<nvpair id='vi1' name='ip' value='$VIP'/><nvpair id='vi2' name='cidr_netmask' value='24'/><nvpair id='vi3' name='nic' value='$DEV'/></instance_attributes>
		<operations><op id='vm' name='monitor' interval='10s' timeout='20s'/></operations></primitive>"
	touch "$WORK/configured"
}

eval "_$(declare -f hook_stop)"
# Also kills the processes that keep the nodes' namespaces alive, so that the next start creates a
# fresh cluster.
hook_stop() {
	local n h
	_hook_stop "$@"
	for n in ${1:-$NODES}; do h=$(holder "$n"); [ -z "$h" ] || kill -9 "$h" 2>/dev/null; rm -f "$WORK/$n/holder"; done
	rm -f "$WORK/configured"
}
main "$@"
