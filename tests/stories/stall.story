# SPDX-License-Identifier: GPL-3.0-or-later
# Daemons that stall while their kernel still answers (docs/design/kernel.md, rule K11).
use bpf_cluster

story a BPF datapath that appears or disappears is logged once, and changes nothing else
	cluster of 3; boot with kernels and a stall timeout of 5s
	the kernel of n2 answers nothing; wait 3s
	# The heartbeat responders of n0 and n1 are each detected by two peers, which gives four
	# events.
	event RESPONDER_UP 4 times; no event RESPONDER_DOWN
	n0.n1.kernel_paths = 1; n0.n1.kernel_known; n0.n1.kernel_rtt_us = (2 * DELAY_US)
	n0.n2.kernel_paths = 0; not n0.n2.kernel_known
	drop probes and replies from n0 to n1; wait 1s
	event RESPONDER_DOWN 2 times # both ends log it: n0's probes and n0's replies are lost
	last RESPONDER_DOWN has arg[0] 0; last RESPONDER_DOWN has arg[1] between 30ms 40ms
	n0 takes n1 for MEMBER; no event NODE_UNREACHABLE LINK_DOWN
	clear kernels().lose; wait 1s; event RESPONDER_UP 6 times; event RESPONDER_DOWN 2 times

story a stalled owner keeps its lease and its group
	3 nodes that may stall for 10s; let epoch = n1.view.epoch
	freeze n0; within 60ms event NODE_STALLED
	last NODE_STALLED has node n0; last NODE_STALLED has arg[0] between 15ms 45ms
	last NODE_STALLED has arg[1] 10s; last NODE_STALLED has arg[2] 1
	during 5s n0 holds the group
	event NODE_STALLED 2 times; no event NODE_UNREACHABLE VIEW_ACCEPTED
	n1 takes n0 for UNRESPONSIVE; n1.n0.unresponsive_us between 5s 5100ms; n1.n2.unresponsive_us = 0
	thaw n0; wait 100ms; during 1s n0 holds the group
	event LEASE_KEPT once; last LEASE_KEPT has arg[0] between 5s 5100ms
	last LEASE_KEPT has arg[1] between 4900ms 5100ms; last LEASE_KEPT has arg[2] {n1,n2}
	event NODE_RESUMED 2 times; last NODE_RESUMED has arg[0] between 5s 5100ms
	no event LEASE_EXPIRED LEASE_REFUSED; n0.view.epoch = epoch; n1 takes n0 for MEMBER

story a stall expires on time, without waiting for the next heartbeat or reply
	for phase in 0..10ms/1300us
		3 nodes that may stall for 300ms; wait $phase
		freeze n0; within 1s event NODE_STALL_EXPIRED
		last NODE_STALL_EXPIRED has arg[0] between 300ms (300ms + 10us)

# The stalled node's own kernel measures when stall_timeout has expired. No other node gets a lease
# until the stalled node's lease has ended.
story the group fails over when a stall has expired
	3 nodes that may stall for 300ms; let since = now.us
	freeze n0; within 1s event NODE_STALL_EXPIRED; (now.us - since) between 285ms 305ms
	last NODE_STALL_EXPIRED has arg[0] between 300ms 301ms
	last NODE_STALL_EXPIRED has arg[1] 300ms
	event NODE_UNREACHABLE once # the event that external tools watch for
	n0 holds the group; within 100ms g0 on n1; not n0 holds the group
	n0 runs r0 # the frozen daemon has not stopped the resource
	# The daemon wakes up and finds that its kernel was refused the lease (K5).
	thaw n0; wait 5ms; event LEASE_REFUSED once; no event LEASE_KEPT; not n0 runs r0
	wait 1s; n1 takes n0 for MEMBER; n1 holds the group

story the lease of a stalled and isolated node expires without a refusal
	3 nodes that may stall for 10s; freeze n0; wait 500ms; n0 holds the group
	isolate n0; within 200ms g0 on n1; not n0 holds the group
	thaw n0; wait 5ms
	event LEASE_EXPIRED once; no event LEASE_REFUSED LEASE_KEPT; not n0 runs r0

story without a stall timeout, a stalled node fails as fast as without a BPF datapath
	3 nodes that may stall for 0
	freeze n0; within 45ms event NODE_UNREACHABLE; no event NODE_STALLED

# ---- Q6: addresses that the kernel blocks ----

define a group of nothing but addresses
	cluster of 3; give r1 address=yes; boot with kernels and a stall timeout of 300ms
	settle; clear events
define wait until n0 has lost it
	let last_held = now.us
	while n0 holds the group: let last_held = now.us; wait 10us

story a takeover skips the lease wait if the kernel confirms that it blocks the addresses
	a group of nothing but addresses
	freeze n0; the kernel of n0 finds no daemon; wait until n0 has lost it
	within 40ms g0 on n1; (now.us - last_held) between 0 5ms
	event TAKEOVER_SAFE once; last TAKEOVER_SAFE has arg[0] DOWN_FIPS_BLOCKED
	thaw n0; wait 1s; n1 holds the group; not n0 runs r0

story a lease update that the daemon writes late after a stall has no effect (K5)
	a group of nothing but addresses
	let generation = generation_of(n0); let epoch = kernels().node[n0].installed
	freeze n0; within 1s event TAKEOVER_SAFE
	call write_lease n0 (generation + 2) (now.us + 1s) epoch; not n0 holds the group

story blocked addresses also confirm a node down after a stall
	a group of nothing but addresses; wait 50ms
	freeze n0; wait until n0 has lost it; within 20ms g0 on n1

story there is no such confirmation where the kernel does not enforce the lease
	a group of nothing but addresses
	n0 gets PREREQ prereq=PREREQ_LEASE_UNENFORCED text=""; wait 50ms
	freeze n0; wait until n0 has lost it; not within 20ms g0 on n1

story a takeover waits for the lifetime of an address that no kernel blocks (Q1a)
	a group of nothing but addresses
	n0 gets PREREQ prereq=PREREQ_LEASE_UNENFORCED text=""; wait 50ms
	freeze n0; wait until n0 has lost it; during 3s not g0 on n1; within 1s g0 on n1

story there is no such confirmation if the kernel's reply does not reach the coordinator
	a group of nothing but addresses; wait 50ms
	freeze n0; drop probes and replies from n0 to n1
	wait until n0 has lost it; not within 20ms g0 on n1

# ---- stalled or unreachable ----

define after $phase n0 is cut off and found silent
	settle; wait $phase; clear events
	isolate n0; let since = now.us
	within 200ms event NODE_UNREACHABLE; no event NODE_STALLED

story a node that dies completely is detected as fast as without a BPF datapath
	for phase in 0..10ms/700us
		cluster of 3; after $phase n0 is cut off and found silent
		let without = (now.us - since)
		cluster of 3; boot with kernels and a stall timeout of 10s
		after $phase n0 is cut off and found silent; (now.us - since) = without

define n0 is found silent and stays so
	within 45ms event NODE_UNREACHABLE; last NODE_UNREACHABLE has node n0; no event NODE_STALLED
	wait 200ms; n1 takes n0 for UNREACHABLE # a running kernel does not replace heartbeats

story a node that only loses its heartbeats is not stalled
	3 nodes that may stall for 10s; drop heartbeats from n0 to n1 n2
	n0 is found silent and stays so

story a node whose daemon has exited is not stalled
	3 nodes that may stall for 10s
	kill n0; the kernel of n0 finds no daemon; the lease of n0 is ended
	n0 is found silent and stays so

story a node whose kernel reports another incarnation is not stalled
	3 nodes that may stall for 10s
	kill n0; set kernels().node[n0].incarnation=(kernels().node[n0].incarnation + 1)
	n0 is found silent and stays so

story a node whose kernel does not answer is not stalled
	3 nodes that may stall for 10s; kill n0; the kernel of n0 answers nothing
	n0 is found silent and stays so

define n0 has been stalled for a while
	3 nodes that may stall for 10s; freeze n0; wait 500ms; n1 takes n0 for UNRESPONSIVE
define its stall is not waited out
	within 45ms event NODE_UNREACHABLE; no event NODE_STALL_EXPIRED; within 200ms g0 on n1

story a stall ends when the kernel stops answering too
	n0 has been stalled for a while; the kernel of n0 answers nothing
	its stall is not waited out

story a stall ends when the daemon exits
	n0 has been stalled for a while; the kernel of n0 finds no daemon; the lease of n0 is ended
	its stall is not waited out

story a daemon that has announced its stop is not reported as stalled
	2 nodes that may stall for 10s; set force=yes; n0 submits NODE_STOP for n1
	while n1.mode != NODE_MODE_STOPPED: wait 100us
	while n0.n1.mode != NODE_MODE_STOPPED: wait 10us
	freeze n1; wait 300ms; no event NODE_STALLED NODE_UNREACHABLE; n0 takes n1 for LEFT

story a new incarnation is a restart, not the end of a stall
	3 nodes that may stall for 10s; freeze n1; wait 300ms; n0 takes n1 for UNRESPONSIVE
	boot n1; wait 25ms; event NODE_RESTARTED 2 times; no event NODE_RESUMED
	during 1s n0 holds the group; n0 takes n1 for MEMBER

story an unreachable node that also stalls stays unreachable until a heartbeat arrives
	2 nodes that may stall for 10s; drop heartbeats from n0 to n1; within 45ms event NODE_UNREACHABLE
	freeze n0; wait 200ms; no event NODE_STALLED; n1 takes n0 for UNREACHABLE
	n1.view.members = {n0,n1} # the kernel of n0 keeps granting n1's lease

story a longer timeout does not end a stall
	3 nodes that may stall for 10s; freeze n0; within 60ms event NODE_STALLED; wait 0
	configure timeout_us=300ms lease_us=400ms; n1 is reconfigured; n1 gets TICK; n1 gets TICK
	n1 takes n0 for UNRESPONSIVE; no event NODE_RESUMED

# Until the stall timeout expires, the peers keep waiting for the node's next heartbeat.
story the wait for an intermittently running node whose heartbeats are lost is bounded
	3 nodes that may stall for 300ms; freeze n1; wait 40ms; n0 takes n1 for UNRESPONSIVE
	for time in 1..9
		set kernels().node[n1].progress=(kernels().node[n1].progress + 1)
		set kernels().node[n1].progress_at=(now.us - 8ms)
		wait 27ms; n0 takes n1 for UNRESPONSIVE
	wait 27ms; n0 takes n1 for UNREACHABLE; event NODE_STALL_EXPIRED

story a node that has resumed but whose heartbeats are lost is unreachable
	3 nodes that may stall for 10s; freeze n1; wait 500ms
	drop heartbeats from n1 to n0 n2; thaw n1; wait 20ms; n0 takes n1 for UNRESPONSIVE
	within 15ms event NODE_UNREACHABLE; no event NODE_RESUMED

story a stalled node outside the view is not waited for
	cluster of 3; boot with kernels and a stall timeout of 60s
	drop heartbeats from n2 to n1; drop heartbeats from n1 to n2; settle; n0.view.members = {n0,n1}
	freeze n2; wait 500ms; no event NODE_STALLED; n0 takes n2 for UNREACHABLE

story a daemon's own stall does not count against its peers' timeouts (D3)
	3 nodes that may stall for 2s; freeze n0; wait 500ms; freeze n1; wait 1s
	# n1 has not received any packet since it resumed.
	thaw n1; wait 0; n1 takes n0 for UNRESPONSIVE
	wait 100ms; no event NODE_STALL_EXPIRED NODE_UNREACHABLE
	n1 takes n0 for UNRESPONSIVE; n0 holds the group

# ---- operations that wait for a stalled node ----

story a leaving node does not wait for a stalled node's acknowledgement
	3 nodes that may stall for 60s; freeze n2; wait 200ms
	n1 leaves; wait 30ms; n1 is down

define two hosts whose monitor shuts a node down
	cluster of 3 with 1 witness; add monitor m0 with recovery=RECOVER_NODE final=FINAL_SHUTDOWN
	boot with kernels and a stall timeout of 60s; settle

story a stalled node does not count as a healthy peer for a final action (F2)
	two hosts whose monitor shuts a node down; wait 200ms
	m0 reports ERROR on n0; event FINAL_ACTION; no event FINAL_SUPPRESSED
	two hosts whose monitor shuts a node down; freeze n1; wait 200ms
	m0 reports ERROR on n0; event FINAL_SUPPRESSED; no event FINAL_ACTION

story no group goes to a stalled node
	3 nodes that may stall for 2s; freeze n1; wait 200ms
	# A command that needs every member's acknowledgement waits, and the group keeps running
	# meanwhile.
	n0 submits GROUP_MOVE of g0; during 200ms n0 holds the group
	reply NONE; n0.g0.blocked = GROUP_BLOCK_NONE
	thaw n1; wait 500ms; reply ACCEPTED; n0.g0.waits_node = nobody; g0 on n1
	# A move to the stalled node also waits, and the group stays where it is.
	freeze n0; wait 200ms
	n2 submits GROUP_MOVE of g0 to n0; wait 200ms; reply NONE; g0 on n1

story a service stays up while a command waits for a stalled third node
	for kind,target in GROUP_MOVE,n1 NODE_STOP,n0
		3 nodes that may stall for 600ms; freeze n2; wait 200ms; n0 takes n2 for UNRESPONSIVE
		n0 submits $kind to $target; during 200ms n0 holds the group
		thaw n2; within 500ms g0 on n1; reply ACCEPTED

story a group reports that its only eligible node is stalled
	3 nodes with 1 witness that may stall for 60s
	n0 submits GROUP_STOP of g0; wait 300ms; g0 nowhere
	set fail_start[n0]=yes; freeze n1; wait 200ms
	n0 submits GROUP_START of g0; wait 200ms
	n0.g0.blocked = GROUP_BLOCK_UNRESPONSIVE; n0.g0.waits_node = n1

story no failback begins while a third node is stalled
	cluster of 3; give g0 failback=yes; boot with kernels and a stall timeout of 60s; settle
	set slow_start[n1]={r0}; isolate n0; wait 200ms
	reconnect n0; wait 300ms; n1.view.members = {n0,n1,n2}
	freeze n2; wait 100ms; n1 takes n2 for UNRESPONSIVE
	r0 succeeds on n1; g0 on n1; during 2s n1 holds the group
	thaw n2; within 500ms g0 on n0
