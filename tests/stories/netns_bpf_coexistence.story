# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: root
# The BPF lease filter on the real kernel, together with other users of tc, programs that create
# interfaces, and traffic that this node forwards. Requires root.
about bpf_datapath
use bpf_datapath
include tests/stories/tcx_and_tc.h

define the daemon checks its hooks: call look
condition $interface has a program: program_at(index_of("$interface")) > 0
condition $interface has no program: program_at(index_of("$interface")) = 0

# ---- other filters on the same hook ----

# A clsact qdisc cannot be added next to an ingress qdisc, which has no egress hook.
story an existing ingress qdisc allows only ingress filtering without tcx
	call begin; call add_node_addresses "left" "right"; tc qdisc add dev left ingress
	try_load_datapath() = 0; let attached = try_attach_datapath(); call add_fips; neither is answered
	if tcx(): attached = 1; announce_and_count() = 0; problems() = 0
	if not tcx()
		attached < 0; interfaces() = 0; problems() = 1; PROBLEM.interface = "left"
		error contains "left: only incoming packets are filtered"; PROBLEM.text contains error; error contains PROBLEM.text
		tc qdisc del dev left ingress; the daemon checks its hooks; problems() = 0; announce_and_count() = 0
		shell "tc qdisc del dev left clsact; tc qdisc add dev left ingress"; the daemon checks its hooks
	neither is answered; detach() >= 0; "tc qdisc show dev left" shows "ingress"

story the programs move ahead of a foreign filter that was inserted first
	a daemon with floating IPs; neither is answered
	call put_before; 10.0.0.99 is found # the foreign filter now bypasses the lease filter
	the daemon checks its hooks; neither is answered; announce_and_count() = 0; raised() = 1
	the daemon checks its hooks; raised() = 0; probes are answered; lease 1; 10.0.0.99 is found

# pytest: slow
story a foreign filter that keeps moving ahead is left alone and reported
	a daemon; let times = 0
	for round in 1..20: call put_before; the daemon checks its hooks; let times = (times + raised())
	times = 5; NEWS_ERROR = -EBUSY; problems() = 1; interfaces() = 0
	if not tcx()
		shell "tc filter del dev left ingress; tc filter del dev left egress"
		the daemon checks its hooks; problems() = 0; raised() = 0; NEWS_ERROR = 0

story a later filter that drops everything still works, but probes are answered first
	a daemon; probes are answered # this also fills the neighbour caches of both hosts
	call foreign 1 5 TC_ACT_SHOT; call foreign 1 KERNEL_TC_PRIORITY TC_ACT_UNSPEC
	call ask; not there shell "ping -c 1 -W 1 10.0.0.1 >/dev/null"
	try_attach_datapath() = 1; detach() >= 1
	"tc filter show dev left ingress | grep -c foreign" shows "^2$"
	not "tc filter show dev left ingress" shows "hf_"; not "tc filter show dev left egress" shows "."
	"tc qdisc show dev left" shows "clsact"; not there shell "ping -c 1 -W 1 10.0.0.1 >/dev/null"

# Only tc filters have handles, so this conflict cannot occur with tcx.
story a conflict on both tc handles is reported, and other interfaces are still attached
	a daemon; detach() >= 1; let i = 0
	while i < KERNEL_TC_HANDLES: call foreign (KERNEL_TC_HANDLE + i) KERNEL_TC_PRIORITY TC_ACT_UNSPEC; let i = (i + 1)
	ip link add more type veth
	if tcx(): try_attach_datapath() = 3
	if not tcx(): try_attach_datapath() = -EEXIST; error contains "left: "
	more has a program; detach() >= 0; "tc filter show dev left ingress" shows "foreign"

# ---- interfaces that are added or removed, and filters that other programs remove ----

story the programs are attached to all interfaces except loopback, idempotently
	a daemon; try_attach_datapath() = 1; ip link add more type veth; try_attach_datapath() = 3; try_attach_datapath() = 3
	let number = index_of("more"); program_at(number) = own_program()
	ip link del more; program_at(number) = 0; try_attach_datapath() = 1
	ip link add more type veth; more has no program; try_attach_datapath() = 3; more has a program
	call take_away "more" "ingress"; try_attach_datapath() = 3; more has a program
	lo has no program; probes are answered

# pytest: slow
story the programs return when an interface is recreated, as after a driver reload
	a daemon; ip link del left; call lay_cable; call add_node_addresses "left" "right"
	try_attach_datapath() = 1; probes are answered

story a detach leaves nothing behind
	a daemon; ip link add more type veth; try_attach_datapath() = 3
	detach() = 3; not "tc qdisc show" shows "clsact"; left has no program
	detach() = 3; try_attach_datapath() = 3; probes are answered

define add $count pairs: for i in 1..$count: ip link add a$i type veth peer name b$i
define $count are healed in $turns turns
	let healed = 0
	for turn in 1..$turns: let healed = (healed + look())
	healed = $count

story new interfaces get the programs at the next scan
	a daemon; look() = 0; add 6 pairs; look() = 12; interfaces() = 13; carrying() = 13; look() = 0
	ip link del a3; look() = 0; interfaces() = 11
	ip link add a3 type veth peer name b3; look() = 2; probes are answered

story removed programs are reattached within one scan cycle
	a daemon; add 6 pairs; look() = 12
	call take_away "left" "clsact"; call take_away "b5" "clsact"; call take_away "a2" "egress"
	3 are healed in 13 turns; carrying() = 13; probes are answered

story a flagged interface is checked in every scan
	a daemon; add 6 pairs; look() = 12
	while changed(): look() = 0
	for time in 1..5: call take_away "b5" "egress"; call touch index_of("b5"); look() = 1

# pytest: slow
story an interface recreated with a reused index is checked within one scan cycle
	a daemon; ip link add x index 7000 type veth peer name y index 7001; look() = 2
	ip link del x; ip link add x index 7000 type veth peer name y index 7001
	2 are healed in 4 turns; carrying() = 3

story the removal of a qdisc is noticed through netlink
	a daemon; the daemon checks its hooks
	# Consume the notifications that the daemon's own changes have caused.
	while changed(): the daemon checks its hooks
	# With many interfaces, the periodic scan alone would take long to notice the removal.
	call add_fips; add 8 pairs
	while changed(): the daemon checks its hooks
	for time in 1..5
		shell "tc qdisc add dev left clsact 2>/dev/null; tc qdisc del dev left clsact"
		woken(); changed(); the daemon checks its hooks; interfaces() = 17; neither is answered

condition $interface is filtered at tc: "tc filter show dev $interface egress" shows "hf_"

story a container port is filtered at tc, where deleting it is cheap, until it gets an address (K13a)
	a daemon; ip link add pod type veth peer name far; look() = 2; pod is filtered at tc
	ip addr add 10.7.0.1/24 dev pod; try_attach_datapath() = 3; pod has a program; far is filtered at tc
	if tcx(): not pod is filtered at tc; not "tc qdisc show dev pod" shows "clsact"
	detach() = 3; pod has no program; far has no program

# pytest: slow
story a container port with an ingress qdisc of its runtime is filtered at tcx (K13a)
	a daemon; ip link add pod type veth peer name far; tc qdisc add dev pod ingress
	if tcx()
		look() = 2; problems() = 0; try_attach_datapath() = 3; look() = 0; carrying() = 3
		detach() = 3; pod has no program; "tc qdisc show dev pod" shows "ingress"

story a child process can attach the programs (K13)
	a daemon; ip link add pod type veth peer name far; look_in_child() = 2; pod has a program

# pytest: slow
story a new container port is left alone at first, unless a floating IP needs it (K13a)
	a daemon; ip link add pod type veth peer name far; call defer 600s index_of("far")
	look() = 1; pod has no program; far has a program; interfaces() = 2; is_listed("far"); not is_listed("pod")
	call defer 0 0; look() = 1; pod has a program; interfaces() = 3

# ---- forwarded packets ----

# `left` is a port of a bridge that has this node's addresses. A guest is attached to the bridge.
define a daemon on a bridge
	a daemon; call add_guest
	ip link add br0 address 02:00:00:00:00:0b type bridge; ip link set br0 up
	ip addr flush dev left; ip link set left master br0; ip link set port master br0 up
	ip addr add 10.0.0.1/24 dev br0; ip addr add fd00::1/64 dev br0 nodad
	runs_at_guest("ip link set guest up && ip addr add 10.0.0.50/24 dev guest")
	runs_at_guest("ip addr add fd00::50/64 dev guest nodad"); the daemon checks its hooks

story a guest reaches the new owner, though the addresses are still here without a lease
	a daemon on a bridge; call add_fip "br0" V4; call add_fip "br0" V6
	not ping_succeeds(GUEST, V4, no); not ping_succeeds(GUEST, V6, no); neither is answered
	there ip addr add 10.0.0.99/24 dev right; there ip addr add fd00::99/64 dev right nodad
	runs_at_guest("ip neigh flush all nud all"); ping_succeeds(GUEST, V4, yes); ping_succeeds(GUEST, V6, yes)
	probes are answered # the programs on the bridge answer the probes

# pytest: slow
story a guest that has cached the old owner learns the new one from its announcement
	a daemon on a bridge; lease 1; call add_fip "br0" V4; ping_succeeds(GUEST, V4, yes)
	lease 2 is none; call claim V4; runs_at_guest("ip neigh show " V4 " | grep -q " RIGHT_MAC)

# pytest: slow
story a port that leaves its bridge is an interface like any other
	a daemon on a bridge; left has no program
	ip link del br0; ip addr add 10.0.0.1/24 dev left; changed(); the daemon checks its hooks
	left has a program; call add_fips; neither is answered
