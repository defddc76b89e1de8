# SPDX-License-Identifier: GPL-3.0-or-later
# Answers of kernels, grants by probe and the lease (docs/kernel.md).
use kernels

# Forged: to a probe of just now, with a grant. The settings are fields of core_event.probe.
define $n is answered by $peer [with $settings...]
	let own_life = $n.incarnation; let peer_life = $n.$peer.incarnation
	$n gets PROBE_REPLY reply.incarnation=own_life reply.stamp.us=now.us reply.from=$peer \
		reply.from_incarnation=peer_life reply.grant=yes reply.lease_us=40ms $settings

define two nodes whose kernels do not hear each other
	2 nodes that may stall for 2s
	lose probes and answers from n0 to n1; lose probes and answers from n1 to n0

story an answer that waited in the socket while the agent did not run is as good as a fresh one
	2 nodes that may stall for 2s; wait 3ms
	let life = probe(n0,n1).incarnation; let stamp = probe(n0,n1).stamp.us
	freeze n0; wait 1s; thaw n0; forget events
	n0 gets PROBE_REPLY reply.incarnation=life reply.stamp.us=stamp reply.from=n1
	n0.n1.kernel_paths = 1; no event KERNEL_DOWN; n0.n1.kernel_rtt_us between 1s 1010ms

# ---- answers that do not count (D1) ----

define the grants of n1 are running out
	2 nodes that may stall for 2s; isolate n1; clear kernels().n_notes; wait 20ms

story a grant in an answer keeps the lease
	the grants of n1 are running out; n0 is answered by n1; wait 30ms; n0.lease_valid

story an answer for another life, of long ago, or from where none can come keeps no lease
	for flaw in reply.incarnation=(n0.incarnation + 1) \
			reply.incarnation=(n0.incarnation - 1) reply.stamp.us=(now.us - 60ms) \
			reply.from=n0 reply.from=n7 link=1
		the grants of n1 are running out
		n0 is answered by n1 with $flaw; wait 30ms; not n0.lease_valid

story a second answer with the same stamp keeps no lease
	the grants of n1 are running out; n0 is answered by n1 with reply.grant=no
	n0 is answered by n1; wait 30ms; not n0.lease_valid

story an answer from the future keeps no other one from being heard
	the grants of n1 are running out; n0 is answered by n1 with reply.stamp.us=(now.us + 1s)
	n0 is answered by n1; wait 30ms; n0.lease_valid

story an answer that is as old as the timeout brings no path back
	two nodes whose kernels do not hear each other; wait 500ms; n0.n1.kernel_paths = 0
	n0 is answered by n1 with reply.stamp.us=(now.us - 30ms); n0.n1.kernel_paths = 0
	n0 is answered by n1 with reply.stamp.us=(now.us - 29ms); n0.n1.kernel_paths = 1

story the newest probe tells, by whatever link its answer came
	cluster of 2; configure n_links=2; boot with kernels and a stall timeout of 2s
	within 5s g0 on n0; wait 5ms; let epoch = n1.view.epoch
	n1 is answered by n0 with reply.lease_epoch=epoch reply.token=5
	n1 is answered by n0 with reply.lease_epoch=epoch reply.token=4 \
		link=1 reply.stamp.us=(now.us - 1ms)
	n1.n0.kernel_paths = {0,1}; probe(n1,n0).grant; probe(n1,n0).token = 5

story what was granted for a stamp of before the lease does not prolong it (L7)
	for stamp,prolongs in (began + 5ms),yes (began - 1ms),no
		two nodes whose kernels do not hear each other; isolate n1; wait 200ms; reconnect n1
		while not n0.lease_valid: wait 100us
		let began = now.us; wait 10ms; isolate n1
		n0 is answered by n1 with reply.lease_us=200ms reply.stamp.us=$stamp
		wait 100ms; n0.lease_valid = $prolongs

# ---- grants by probe (K6) ----

story a probe grants the newest token, to the agent that it knows, if that has a lease
	3 nodes that may stall for 2s
	probe(n1,n0).grant; not probe(n1,n0).excluded; probe(n1,n0).lease_us = 40ms
	probe(n1,n0).installed = n1.view.epoch; probe(n1,n0).to_incarnation = n0.incarnation
	# who holds nothing needs nothing
	wait 1ms; n1 is answered by n0 with reply.lease_epoch=0; not probe(n1,n0).grant
	the clock jumps by 1us
	n1 is answered by n0 with reply.lease_epoch=n1.view.epoch reply.token=77
	probe(n1,n0).grant; probe(n1,n0).token = 77
	the clock jumps by 1us
	n1 is answered by n0 with reply.lease_epoch=n1.view.epoch reply.token=77 \
		reply.from_incarnation=(n1.n0.incarnation + 1)
	not probe(n1,n0).grant

story a lease that dates from before a view without its holder is granted nothing (L8)
	3 nodes that may stall for 2s; let before = n1.view.epoch
	isolate n0; within 200ms g0 on n1
	reconnect n0; wait 1s; n1.view.members = {n0,n1,n2}
	for epoch,grants in n1.view.epoch,yes before,no
		the clock jumps by 1us; n1 is answered by n0 with reply.lease_epoch=$epoch
		probe(n1,n0).grant = $grants

define $n hears that n0 has stalled for a second [with $settings...]
	$n is answered by n0 with reply.grant=no reply.lease_epoch=epoch reply.age_us=1s \
		$settings

# n0 hears neither beats nor answers, but its kernel is asked on: its beats tell stamps that are
# long over, and its lease goes on by probes.
story what was granted by probe is waited for (L4)
	3 nodes that may stall for 10s; freeze n0; wait 1s; let epoch = n2.view.epoch
	# the newest token came just now, and is granted just now
	n2 hears that n0 has stalled for a second; probe(n2,n0).grant; let granted = now.us
	the kernel of n0 finds no agent; isolate n0
	n1 hears that n0 has stalled for a second with reply.daemon_gone=yes
	the clock jumps by 1us; n2 hears that n0 has stalled for a second with reply.daemon_gone=yes
	within 200ms g0 on n1; (now.us - granted) between 42ms 60ms

# ---- the lease (K1, K2, K5, K7) ----

story a lease keeps its number in another view, and its end and the next one get new ones
	3 nodes that may stall for 10s; let installed = kernels().node[n0].installed
	kernels().number[n0] = 2; installed = n0.view.epoch
	isolate n2; wait 300ms; kernels().number[n0] = 2
	kernels().node[n0].installed > installed; kernels().node[n0].lease_epoch = n0.view.epoch
	isolate n1; wait 300ms; kernels().number[n0] = 3
	kernels().node[n0].installed = 0; kernels().node[n0].lease_epoch = 0
	reconnect n1; wait 500ms; kernels().number[n0] = 4

define n0 is alone for a moment
	2 nodes that may stall for 10s; let current = kernels().number[n0]
	isolate n1; wait 20ms; let until = (now.us + 60ms)
define its kernel tells of a grant to lease $number [and a refusal in $epoch=0]
	n0 gets BPF_STATE lease=$number until[1].us=until refused_epoch=$epoch refused_by=n1
define the lease ends, and then a refusal is no news
	wait 50ms; not n0.lease_valid; forget events
	its kernel tells of a grant to lease kernels().number[n0] and a refusal in 99
	no event LEASE_REFUSED

story what the kernel was granted, or refused, counts for the lease
	n0 is alone for a moment; its kernel tells of a grant to lease current
	no event LEASE_REFUSED; wait 50ms; n0.lease_valid
	n0 is alone for a moment; its kernel tells of a grant to lease current and a refusal in 99
	event LEASE_REFUSED once; the lease ends, and then a refusal is no news

story what another lease was granted, or refused, is no news
	for epoch in 0 99
		n0 is alone for a moment
		its kernel tells of a grant to lease (current - 1) and a refusal in $epoch
		no event LEASE_REFUSED; the lease ends, and then a refusal is no news

# ---- ratio, configuration ----

story a ratio stretches the grants of kernels, and the stall timeout
	3 nodes that may stall for 300ms; let before = delegation(n1).number
	n0 orders RATIO_SET with ratio=4 value=600s; delegation(n1).number > before
	delegation(n1).lease_us = 160ms; kernels().node[n1].grant_lease_us = 160ms
	freeze n0; during 1s n0 holds the group; last NODE_STALLED has arg[1] 1200ms
	within 300ms event NODE_STALL_EXPIRED

story as long as the kernel may grant the longer lease, the disk says so (P4, R5)
	3 nodes that may stall for 300ms
	n0 orders RATIO_SET with ratio=4 value=600s; disk[n1].lease_max_us = 160ms
	the kernel of n1 is slow to take back; n0 orders RATIO_RESET with ratio=1; wait 5s
	disk[n0].lease_max_us = 40ms; disk[n1].lease_max_us = 160ms
	the kernel of n1 has taken back; wait 150ms; disk[n1].lease_max_us = 160ms
	wait 500ms; disk[n1].lease_max_us = 40ms

story a new configuration leaves the kernel path as it is, unless it has none
	3 nodes that may stall for 10s; call note_delegation n1; let before = delegation(n1).number
	give g0 failback=yes; n1 is reconfigured; wait 300ms
	delegation_is_as_noted(n1); n1.n0.kernel_paths = 1
	# a stall lasts through it
	freeze n0; wait 300ms; n1 takes n0 for UNRESPONSIVE
	n1 is reconfigured; wait 300ms; n1 takes n0 for UNRESPONSIVE; during 100ms n0 holds the group
	# what the kernel may grant is taken back
	configure kernel=no; n1 is reconfigured; wait 20ms
	delegation(n1).number > before; kernels().node[n1].peer[n0].grant_incarnation = 0
