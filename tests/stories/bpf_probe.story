# SPDX-License-Identifier: GPL-3.0-or-later
# Probe replies from kernels, lease grants by probe, and the lease in the kernel (docs/design/kernel.md).
use bpf_cluster

# Injects a probe reply that grants a lease, as if the probe had been sent just now. The settings
# are fields of the probe reply event.
define $n is answered by $peer [with $settings...]
	let own_life = $n.incarnation; let peer_life = $n.$peer.incarnation
	$n gets PROBE_REPLY reply.incarnation=own_life reply.stamp.us=now.us reply.from=$peer \
		reply.from_incarnation=peer_life reply.grant=yes reply.lease_us=40ms $settings

define two nodes whose kernels do not hear each other
	2 nodes that may stall for 2s
	drop probes and replies from n0 to n1; drop probes and replies from n1 to n0

story a reply that was queued in the socket during a stall is still valid
	2 nodes that may stall for 2s; wait 3ms
	let life = probe(n0,n1).incarnation; let stamp = probe(n0,n1).stamp.us
	freeze n0; wait 1s; thaw n0; clear events
	n0 gets PROBE_REPLY reply.incarnation=life reply.stamp.us=stamp reply.from=n1
	n0.n1.kernel_paths = 1; no event RESPONDER_DOWN; n0.n1.kernel_rtt_us between 1s 1010ms

# ---- invalid replies (D1) ----

define the grants of n1 are running out
	2 nodes that may stall for 2s; isolate n1; clear kernels().n_notes; wait 20ms

story a grant in a reply extends the lease
	the grants of n1 are running out; n0 is answered by n1; wait 30ms; n0.lease_valid

story a reply with the wrong incarnation, timestamp, sender or link does not extend the lease
	for flaw in reply.incarnation=(n0.incarnation + 1) \
			reply.incarnation=(n0.incarnation - 1) reply.stamp.us=(now.us - 60ms) \
			reply.from=n0 reply.from=n7 link=1
		the grants of n1 are running out
		n0 is answered by n1 with $flaw; wait 30ms; not n0.lease_valid

story a second reply with the same timestamp does not extend the lease
	the grants of n1 are running out; n0 is answered by n1 with reply.grant=no
	n0 is answered by n1; wait 30ms; not n0.lease_valid

story a reply with a future timestamp does not block later replies
	the grants of n1 are running out; n0 is answered by n1 with reply.stamp.us=(now.us + 1s)
	n0 is answered by n1; wait 30ms; n0.lease_valid

story a reply that is as old as the timeout does not restore a path
	two nodes whose kernels do not hear each other; wait 500ms; n0.n1.kernel_paths = 0
	n0 is answered by n1 with reply.stamp.us=(now.us - 30ms); n0.n1.kernel_paths = 0
	n0 is answered by n1 with reply.stamp.us=(now.us - 29ms); n0.n1.kernel_paths = 1

story the reply to the newest probe counts, whichever link it arrives on
	cluster of 2; configure n_links=2; boot with kernels and a stall timeout of 2s
	within 5s g0 on n0; wait 5ms; let epoch = n1.view.epoch
	n1 is answered by n0 with reply.lease_epoch=epoch reply.token=5
	n1 is answered by n0 with reply.lease_epoch=epoch reply.token=4 \
		link=1 reply.stamp.us=(now.us - 1ms)
	n1.n0.kernel_paths = {0,1}; probe(n1,n0).grant; probe(n1,n0).token = 5

story a grant for a timestamp from before the lease does not extend it (L7)
	for stamp,prolongs in (began + 5ms),yes (began - 1ms),no
		two nodes whose kernels do not hear each other; isolate n1; wait 200ms; reconnect n1
		while not n0.lease_valid: wait 100us
		let began = now.us; wait 10ms; isolate n1
		n0 is answered by n1 with reply.lease_us=200ms reply.stamp.us=$stamp
		wait 100ms; n0.lease_valid = $prolongs

# ---- grants by probe (K6) ----

story a probe grants the newest token, only to the known incarnation and if it has a lease
	3 nodes that may stall for 2s
	probe(n1,n0).grant; not probe(n1,n0).excluded; probe(n1,n0).lease_us = 40ms
	probe(n1,n0).installed = n1.view.epoch; probe(n1,n0).to_incarnation = n0.incarnation
	# A node without a lease needs no grant.
	wait 1ms; n1 is answered by n0 with reply.lease_epoch=0; not probe(n1,n0).grant
	the clock jumps by 1us
	n1 is answered by n0 with reply.lease_epoch=n1.view.epoch reply.token=77
	probe(n1,n0).grant; probe(n1,n0).token = 77
	the clock jumps by 1us
	n1 is answered by n0 with reply.lease_epoch=n1.view.epoch reply.token=77 \
		reply.from_incarnation=(n1.n0.incarnation + 1)
	not probe(n1,n0).grant

story a lease that predates a view without its holder gets no grant (L8)
	3 nodes that may stall for 2s; let before = n1.view.epoch
	isolate n0; within 200ms g0 on n1
	reconnect n0; wait 1s; n1.view.members = {n0,n1,n2}
	for epoch,grants in n1.view.epoch,yes before,no
		the clock jumps by 1us; n1 is answered by n0 with reply.lease_epoch=$epoch
		probe(n1,n0).grant = $grants

define $n hears that n0 has stalled for a second [with $settings...]
	$n is answered by n0 with reply.grant=no reply.lease_epoch=epoch reply.age_us=1s \
		$settings

# n0 receives neither heartbeats nor replies, but its kernel is still probed. The timestamps in its
# heartbeats have long expired, and only probes keep its lease alive.
story a takeover waits for grants that were made by probe (L4)
	3 nodes that may stall for 10s; freeze n0; wait 1s; let epoch = n2.view.epoch
	# The newest token has just arrived, and a lease is immediately granted on the basis of that
	# token.
	n2 hears that n0 has stalled for a second; probe(n2,n0).grant; let granted = now.us
	the kernel of n0 finds no daemon; isolate n0
	n1 hears that n0 has stalled for a second with reply.daemon_gone=yes
	the clock jumps by 1us; n2 hears that n0 has stalled for a second with reply.daemon_gone=yes
	within 200ms g0 on n1; (now.us - granted) between 42ms 60ms

# ---- the lease (K1, K2, K5, K7) ----

story the lease number survives a view change, and rises when a lease ends or begins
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
define its kernel reports a grant to lease $number [and a refusal in $epoch=0]
	n0 gets BPF_STATE lease=$number until[1].us=until refused_epoch=$epoch refused_by=n1
define the lease ends, and then a refusal changes nothing
	wait 50ms; not n0.lease_valid; clear events
	its kernel reports a grant to lease kernels().number[n0] and a refusal in 99
	no event LEASE_REFUSED

story grants and refusals that the kernel has received apply to the lease
	n0 is alone for a moment; its kernel reports a grant to lease current
	no event LEASE_REFUSED; wait 50ms; n0.lease_valid
	n0 is alone for a moment; its kernel reports a grant to lease current and a refusal in 99
	event LEASE_REFUSED once; the lease ends, and then a refusal changes nothing

story grants and refusals for another lease are ignored
	for epoch in 0 99
		n0 is alone for a moment
		its kernel reports a grant to lease (current - 1) and a refusal in $epoch
		no event LEASE_REFUSED; the lease ends, and then a refusal changes nothing

# ---- timeout multiplier and configuration changes ----

story the timeout multiplier extends kernel grants and the stall timeout
	3 nodes that may stall for 300ms; let before = delegation(n1).number
	n0 requests RATIO_SET with ratio=4 value=600s; delegation(n1).number > before
	delegation(n1).lease_us = 160ms; kernels().node[n1].grant_lease_us = 160ms
	freeze n0; during 1s n0 holds the group; last NODE_STALLED has arg[1] 1200ms
	within 300ms event NODE_STALL_EXPIRED

story the longer lease time stays on disk while the kernel may still grant it (P4, R5)
	3 nodes that may stall for 300ms
	n0 requests RATIO_SET with ratio=4 value=600s; disk[n1].lease_max_us = 160ms
	the kernel of n1 is slow to revoke; n0 requests RATIO_RESET with ratio=1; wait 5s
	disk[n0].lease_max_us = 40ms; disk[n1].lease_max_us = 160ms
	the kernel of n1 has revoked; wait 150ms; disk[n1].lease_max_us = 160ms
	wait 500ms; disk[n1].lease_max_us = 40ms

story a new configuration leaves the BPF datapath unchanged, unless it disables it
	3 nodes that may stall for 10s; call note_delegation n1; let before = delegation(n1).number
	give g0 failback=yes; n1 is reconfigured; wait 300ms
	delegation_is_as_noted(n1); n1.n0.kernel_paths = 1
	# The node stays stalled during the configuration change.
	freeze n0; wait 300ms; n1 takes n0 for UNRESPONSIVE
	n1 is reconfigured; wait 300ms; n1 takes n0 for UNRESPONSIVE; during 100ms n0 holds the group
	# The kernel's delegation is revoked.
	configure kernel=no; n1 is reconfigured; wait 20ms
	delegation(n1).number > before; kernels().node[n1].peer[n0].grant_incarnation = 0
