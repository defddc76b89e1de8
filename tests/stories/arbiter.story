# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes with an arbiter, mostly with one node running alone (rules A1 to A8). The simulator
# (--two) covers faults of both nodes. The heartbeat interval is 100 ms, the timeout 300 ms and the
# lease 360 ms, and a starting node waits 1 s for its peer. A probe round takes 40 ms and a claim
# 100 ms, so 9 rounds take 420 ms and 32 rounds take 1340 ms.
about arbiter

define start $nodes...: for n in $nodes: start($n,no) = 0
define configure $settings...: for s in $settings: set n0.config.$s n1.config.$s
define two nodes: call begin_pair
define $n starts alone: two nodes; start $n
define both start and hear each other: start n0 n1; they hear each other; wait 2s

define $n runs for $time: call run $n $time
define wait $time: call run_both $time
# Connects a node to its peer. The peer then receives the node's heartbeats and address probes.
define $n is heard by $other: set $n.other=&nodes[$other]
define $n is not heard: set $n.other=NULL
define they hear each other: n0 is heard by n1; n1 is heard by n0
define they lose each other: n0 is not heard; n1 is not heard
define $n catches up with $other: set $n.now=$other.now $n.next_question=$other.now
define the probes of $n for the address get $result: set $n.result=ADDRESS_PROBE_$result
define the claims of $n get $result: set $n.claimed=ADDRESS_PROBE_$result

condition $n serves: $n.runs
condition $n waits: not $n.runs
condition only n0 serves: n0 serves and n1 waits
condition $n has no event $names...: each name in $names: $n.last[EVENT_$name].id = 0

story a node that starts alone claims an unanswered address, then serves it (A3, A5, A6)
	n1 starts alone; n1 runs for 900ms; n1 waits; n1.claims = 0
	n1 runs for 400ms; n1 serves; n1.claims = 1; n1.asked >= 9
	self(n1).arbiter_quorum; self(n1).lease_valid; self(n1).arbiter_reached_at.us

story a lone node has no view without the arbiter, and loses its lease with it (A3)
	n0 starts alone; set n0.arbiter=no; n0 runs for 3s; n0 waits; not self(n0).quorate
	set n0.arbiter=yes; n0 runs for (TIMEOUT + 2 * LEASE); n0 serves
	set n0.arbiter=no; n0 runs for (LEASE - 200ms); n0 serves
	n0 runs for 200ms; n0 waits; not self(n0).lease_valid
	# The node resumes without an administrator's help.
	set n0.arbiter=yes; n0 runs for (TIMEOUT + 2 * LEASE); n0 serves

# The pings are not synchronized with the heartbeats.
story the lease lasts its full time after the arbiter's last reply (A20)
	for pings in 10..25
		n0 starts alone; n0 runs for 2s; set n0.arbiter=no
		for ping in 1..$pings: n0 runs for 40ms; n0 gets ARBITER asked=n0.now
		n0 runs for (LEASE - 1ms); n0 serves; self(n0).lease_valid
		n0 runs for 2ms; n0 waits

story a group whose address is answered is not taken over, and the status names the host (A5)
	n1 starts alone; the probes of n1 for the address get REPLIED
	n1 runs for 3s; n1 waits; n1.claims = 0
	group(n1).blocked = GROUP_BLOCK_ADDRESS_IN_USE; group(n1).address_holder = "02:aa"
	severity(n1,EVENT_ADDRESS_ANSWERED) = EVENT_NOTICE
	the probes of n1 for the address get UNCONFIRMED; n1 runs for 1s; n1 waits
	# An address probe got a reply recently, so n1 needs more probe rounds before it takes over.
	the probes of n1 for the address get NO_REPLY; n1 runs for 1200ms; n1 waits
	n1 runs for 500ms; n1 serves

story the higher-ranked node wins simultaneous claims (A6)
	for n,does in n0,serves n1,waits
		$n starts alone; the claims of $n get CLAIMED; $n runs for 3s; $n $does

story a claim ends before the peer can start the address in a common view (A6)
	for alone,returns in n1,n0 n0,n1
		for delay in 0..1300ms/20ms
			$alone starts alone; $alone runs for $delay; $returns catches up with $alone
			start $returns; they hear each other; wait 2s
			n0.contested_starts = 0; n1.contested_starts = 0; (n0.runs + n1.runs) = 1

story a lone owner probes its address, and the lower-ranked of two owners stops (A8)
	for n,does in n0,serves n1,waits
		$n starts alone; $n runs for 2s; $n serves
		the probes of $n for the address get REPLIED; $n runs for 500ms; $n $does
		$n.last[EVENT_ADDRESS_ANSWERED].arg[0] = ($n + 1)

story the highest-ranked node need not have number 0 (A6, A8, J8)
	for number,does in 1,serves 2,waits
		two nodes; configure n_nodes=3 self=$number nodes[2]=n0.config.nodes[0]
		configure nodes[0].removed=yes nodes[0].votes=0 nodes[0].hosts=no
		configure groups[g0].nodes[0]=2
		start n0; the claims of n0 get CLAIMED; n0 runs for 3s; n0 $does
		the claims of n0 get NO_REPLY; n0 runs for 3s
		the probes of n0 for the address get REPLIED; n0 runs for 500ms; n0 $does
		n0.last[EVENT_ADDRESS_ANSWERED].arg[0] = $number

story probes that went unanswered while the daemon was stalled do not count (A5)
	n1 starts alone; the probes of n1 for the address get REPLIED; n1 runs for 2s
	the probes of n1 for the address get NO_REPLY; n1 runs for 1200ms
	# Stall the daemon for less than one lease.
	set n1.now.us=(n1.now.us + 250ms)
	n1 runs for 1200ms; n1 waits; n1 runs for 500ms; n1 serves

story a start command overrides a failed stop if no other host answers for the address (G17)
	n1 starts alone; n1 runs for 2s; set n1.stuck=yes
	n1 gets REQUEST kind=REQUEST_GROUP_STOP target=nobody; n1 runs for 1s
	group(n1).state = GROUP_STOP_FAILED
	the probes of n1 for the address get REPLIED; the claims of n1 get REPLIED
	n1 gets REQUEST kind=REQUEST_GROUP_START target=nobody; n1 runs for 1s
	group(n1).state = GROUP_STOP_FAILED
	the probes of n1 for the address get NO_REPLY; the claims of n1 get NO_REPLY
	n1 runs for 3s; group(n1).state = GROUP_ONLINE

# When the two nodes reconnect, neither can interpret the other's records.
story one of two owners with different configurations stops when they reconnect (A8, C3)
	two nodes; start n0 n1; wait 2s; n0 serves; n1 serves
	set n0.config.config_hash=1 n0.config.objects_hash=1; call reconfigure n0
	they hear each other; wait (LEASE + TIMEOUT); only n0 serves
	group(n1).blocked = GROUP_BLOCK_ADDRESS_IN_USE
	wait 3s; only n0 serves # the group stays, and the other node can still take over
	n1 is not heard; n1 runs for (2 * TIMEOUT + 1500ms); n1 serves

story the wait for an unreachable owner's lease starts at the first missed heartbeat (A5)
	two nodes; both start and hear each other; only n0 serves
	set n1.asked=0; they lose each other; n1 runs for 420ms; n1 waits; n1.asked >= 7
	n1 runs for 130ms; n1 serves; n1.last[EVENT_PROBES_UNANSWERED].arg[0] = 9

story for a group without an address, the wait starts when the timeout expires
	two nodes; configure resources[r0].address=no; both start and hear each other
	only n0 serves; they lose each other; n1 runs for (TIMEOUT + 320ms); n1 waits
	n1 runs for 200ms; n1 serves

story a few lost heartbeats trigger address probes and nothing else
	two nodes; both start and hear each other; clear n1.last n1.asked n1.claims
	for time in 1..5: n0 is not heard; wait 100ms; n0 is heard by n1; wait 100ms
	only n0 serves; n1.asked > 0; n1.claims = 0; n1 has no event ADDRESS_ANSWERED NODE_UNREACHABLE

# The group's record keeps naming the serving node as the owner, so the group stays on that node
# after the nodes reconnect.
story the group stays with its owner during a partition if its address is answered (A7)
	for has,other in n0,n1 n1,n0
		two nodes; start n0 n1
		if $has = n1: n1 runs for 2s; n0 catches up with n1
		they hear each other; wait 2s; $has serves; $other waits; clear n0.last n1.last
		they lose each other; the probes of $other for the address get REPLIED
		wait 3s; group($other).desired.owner = $has
		they hear each other; wait 2s; $has serves; $other waits
		for n in n0 n1: $n has no event GROUP_STOPPING

story an earlier lone start does not turn a later failover into a cold start (G8)
	two nodes; configure groups[g0].failover_manual=yes
	start n1; n1 runs for 2s; n0 catches up with n1; start n0; they hear each other; wait 2s
	n0 gets REQUEST kind=REQUEST_GROUP_MOVE target=n0; wait 2s; only n0 serves
	n1 is not heard; n1 runs for 5s; n1 waits; group(n1).blocked = GROUP_BLOCK_MANUAL

define an admin confirms that n1 is off, and n0 continues without an arbiter
	two nodes; set n0.arbiter=no n1.arbiter=no; both start and hear each other; wait 1s
	n0 serves; not self(n0).arbiter_quorum; they lose each other; wait 2s; n0 waits; n1 waits
	n0 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n1; wait 2s; n0 serves; self(n0).arbiter_quorum

story an administrator's confirmation holds until the peer is reachable again (A3, X11)
	an admin confirms that n1 is off, and n0 continues without an arbiter
	n1 is heard by n0; wait TIMEOUT; wait (TIMEOUT + LEASE); n0 waits

story one heartbeat from a later incarnation ends the confirmation (A3, X11)
	an admin confirms that n1 is off, and n0 continues without an arbiter
	start(n1,yes) = 0; n1 is heard by n0; wait 200ms
	n1 is not heard; wait (TIMEOUT + LEASE); n0 waits

# ---- a restart of holdfastd while the peer is off (K16a) ----

define n0 serves and may stall for 5s
	two nodes; configure kernel=yes stall_timeout_us=5s
	both start and hear each other; only n0 serves; not needs_daemon(n0)
define n1 stops cleanly: n1 gets LEAVE; wait 2s; they lose each other
define n1 is confirmed off
	they lose each other; set n0.arbiter=no; n0 runs for 2s
	n0 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n1; n0 runs for 3s
define the daemon of n0 restarts after $time
	set n0.now.us=(n0.now.us + $time); clear n0.last; call resume n0

story the lease outlasts a daemon restart while the peer is known to be down
	for clean in yes no
		n0 serves and may stall for 5s
		if $clean: n1 stops cleanly
		if not $clean: n1 is confirmed off
		for time in 1..4
			n0 runs for 1100ms; not needs_daemon(n0)
			the daemon of n0 restarts after 2s; n0 runs for 100ms
			n0 serves; n0 has no event LEASE_EXPIRED GROUP_STOPPING

story the long lease is shortened as soon as the peer is reachable again
	for clean in yes no
		n0 serves and may stall for 5s
		if $clean: n1 stops cleanly
		if not $clean: n1 is confirmed off
		n0 runs for 1s; n1 catches up with n0; start(n1,yes) = 0
		n1 is heard by n0; wait 200ms; n1 is not heard
		set n0.arbiter=no; n0 runs for (LEASE + 1ms); n0 waits

story a peer that is merely unreachable may be running, so the lease stays short
	n0 serves and may stall for 5s; they lose each other; n0 runs for 2s
	n0 serves; needs_daemon(n0)
	set n0.arbiter=no; n0 runs for LEASE; n0 waits; not needs_daemon(n0)

story a cold start does not wait for a peer that was absent, but still probes the address
	for result,does in NO_REPLY,serves REPLIED,waits
		two nodes; configure startup_wait_us=60s; start n0; n0 gets PEER_WAS_ABSENT
		the probes of n0 for the address get $result; the claims of n0 get $result
		n0 runs for LEASE; n0 waits; n0 runs for 3s; n0 $does

# ---- evidence for a takeover, clean stops and confirmations ----

define n0 is the owner: two nodes; both start and hear each other; only n0 serves
define $n leaves: $n gets LEAVE; wait 1s; self($n).mode = NODE_MODE_STOPPED
define $n boots: start($n,yes) = 0

story a node that loses its control pings does not take over although the arbiter answers (A5)
	n0 is the owner; set n1.passing=0; they lose each other; wait 10s; only n0 serves

story each lost control ping adds probe rounds, up to 32 valid rounds (A5)
	for each,valid,before in 2,32,2500ms 3,32,3700ms
		n0 is the owner; set n1.passing=$each; they lose each other
		n1 runs for $before; n1 waits; n1 runs for 1s; n1 serves
		n1.last[EVENT_PROBES_UNANSWERED].arg[0] = $valid

story ping loss before the peer became unreachable also adds probe rounds (A5)
	n0 is the owner; set n1.loss_percent=4; they lose each other; wait 2s; n1 serves
	n1.last[EVENT_PROBES_UNANSWERED].arg[0] = 17

story a group without an address needs the control pings too (A5)
	two nodes; configure resources[r0].address=no; both start and hear each other
	set n1.passing=0; they lose each other; wait 10s; only n0 serves

story a heartbeat from before the failover does not stop the new owner (A8)
	n0 is the owner; they lose each other; the probes of n1 for the address get REPLIED
	wait 1s; call queue_heartbeat n0; set n0.arbiter=no
	the probes of n1 for the address get NO_REPLY; wait 3s; n1 serves; n0 waits; clear n1.last
	call deliver_heartbeat n0; wait 2s; n1 has no event GROUP_STOPPING

story a current heartbeat stops the second owner if the link works in one direction only (A8)
	two nodes; start n0 n1; they hear each other; wait 2s; they lose each other; wait 2s
	n0 serves; n1 serves; call queue_heartbeat n0; call deliver_heartbeat n0; wait 250ms; n1 waits

story the owner with packet loss yields, whichever owner has the newer record (A8)
	for lossy,healthy in n0,n1 n1,n0
		n0 is the owner; they lose each other; wait 2s; n0 serves; n1 serves
		set $lossy.loss_percent=60; wait 200ms; clear $healthy.last
		$lossy is heard by $healthy; wait 600ms; they hear each other; wait 2s
		$healthy serves; $lossy waits; $healthy has no event GROUP_STOPPING

story the wait for a lossy owner that never receives heartbeats is bounded (A8)
	n0 is the owner; they lose each other; wait 2s; set n0.loss_percent=60; wait 200ms
	n0 is heard by n1; wait 1s; n1 serves; wait 500ms; only n0 serves

story the lower-ranked node does not yield to a third machine (A8)
	n1 starts alone; n1 runs for 2s; the probes of n1 for the address get FOREIGN
	n1 runs for 3s; n1 serves; n1.last[EVENT_ADDRESS_ANSWERED].arg[0] = 1

story a node does not yield to an unidentified host after its peer has stopped cleanly (A8)
	n0 is the owner; n0 leaves; n1 serves; they lose each other
	the probes of n1 for the address get REPLIED; n1 runs for 3s; n1 serves

story a third machine delays a takeover until it has gone (A5)
	n0 is the owner; they lose each other; the probes of n1 for the address get FOREIGN
	n1 runs for 3s; n1 waits; group(n1).blocked = GROUP_BLOCK_ADDRESS_IN_USE
	the probes of n1 for the address get NO_REPLY; n1 runs for 1200ms; n1 serves

story after a clean stop a node starts no group until it has reached its peer (A12)
	n0 is the owner; n1 leaves; they lose each other; set n0.arbiter=no; n1 boots
	wait 5s; only n0 serves; self(n1).awaits_peer; n1.last[EVENT_AWAITING_PEER].id
	n1 boots; wait 5s; only n0 serves # n1 keeps waiting after another reboot
	set n0.arbiter=yes; they hear each other; wait 2s; only n0 serves; not self(n1).awaits_peer
	they lose each other; n1 boots; n1 runs for 3s; n1 serves

story a confirmation that the peer is off ends the wait after a clean stop (A12, A13)
	n0 is the owner; n1 leaves; they lose each other; n1 boots; n1 runs for 100ms
	n1 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n0
	n1 runs for 500ms; n1 serves # n1 does not wait for the end of startup_wait

story the node that stopped last may start alone, and the other one may not (A12)
	n0 is the owner; n0 leaves; they lose each other; n1 leaves; n0 boots; n1 boots
	wait 3s; n1 serves; n0 waits

story a node that stops while its peer is unreachable may start alone (A12)
	n0 is the owner; they lose each other; n1 runs for 2s; n1 gets LEAVE; n1 runs for 1s
	n1 boots; n1 runs for 2s; n1 serves

story a stop that could not be recorded is not announced, so the arbiter is still needed (A12)
	n0 is the owner; set n1.disk_fails=yes; n1 leaves; they lose each other; n0 serves
	set n0.arbiter=no; wait 1s; n0 waits

story a confirmation overrides replies in the name of the dead node, and missing probes (A13)
	for result in REPLIED UNCONFIRMED FOREIGN
		two nodes; start n0 n1; call report_mac n0; they hear each other; wait 2s
		they lose each other; the probes of n1 for the address get $result
		n1 runs for 3s; n1 waits
		if ADDRESS_PROBE_$result = ADDRESS_PROBE_REPLIED: group(n1).waits_node = n0
		n1 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n0
		n1 runs for 100ms; n1 serves; n1 runs for 3s; n1 serves

story a confirmation does not replace an arbiter that answers, and ends with the lease (A13)
	n0 is the owner; they lose each other; the probes of n1 for the address get REPLIED
	n1 runs for 2s; n1 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n0; n1 runs for 1s
	n1 serves; set n1.arbiter=no; n1 runs for 1s; n1 waits
	set n1.arbiter=yes; n1 runs for 3s; n1 waits; group(n1).blocked = GROUP_BLOCK_ADDRESS_IN_USE

story with an arbiter that answers, a confirmation still lets the lease outlast a restart (A13)
	n0 serves and may stall for 5s; they lose each other; n0 runs for 2s
	n0 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n1; n0 runs for 3s; not needs_daemon(n0)
	the daemon of n0 restarts after 2s; n0 runs for 1s; n0 has no event GROUP_STOPPING
	set n0.arbiter=no; n0 runs for (TIMEOUT + LEASE + 100ms); n0 waits

# The administrator has confirmed that the peer is off, but the peer was only unplugged or paused.
# It returns without having restarted.
story an ended confirmation does not apply when the peer next becomes unreachable (A13)
	n0 is the owner; they lose each other; the probes of n1 for the address get REPLIED
	set n0.arbiter=no; wait 2s; n1 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n0; wait 1s
	n1 serves; set n0.arbiter=yes; they hear each other; wait 3s
	n1 gets REQUEST kind=REQUEST_GROUP_MOVE target=n0; wait 2s; only n0 serves
	they lose each other; wait 3s; only n0 serves

story after a simultaneous stop, a node that starts alone needs the arbiter (A12)
	for n in n0 n1
		n0 is the owner; n0 gets LEAVE; n1 gets LEAVE; wait 2s; they lose each other
		set $n.arbiter=no; $n boots; $n runs for 3s; $n waits
		set $n.arbiter=yes; $n runs for 3s; $n serves

story a peer that returns after a confirmation takes over only after the long lease has ended (A13)
	n0 serves and may stall for 5s; they lose each other; n0 runs for 2s
	n0 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n1; n0 runs for 3s; n1 catches up with n0
	the probes of n1 for the address get REPLIED; n1 boots; wait 3s; only n0 serves
	set n0.arbiter=no; the probes of n1 for the address get NO_REPLY
	for step in 1..60: wait 50ms; n0 waits or n1 waits
	n1 serves

story a confirmation is refused while heartbeats arrive in one direction (A13)
	two nodes; start n0 n1; n0 is heard by n1; wait 2s; clear n1.last
	n1 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n0; n1 has no event FENCE_MANUAL_CONFIRM

story a later incarnation ends a confirmation even if it never reached this node (A3, X11)
	two nodes; set n0.arbiter=no n1.arbiter=no; both start and hear each other
	they lose each other; n0 boots; wait 1s
	n0 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n1; wait 2s; n0 serves
	n1 boots; n1 is heard by n0; wait 200ms; n1 is not heard; wait (TIMEOUT + LEASE); n0 waits

story a flapping peer does not delay a single-node view (A3)
	two nodes; set n0.arbiter=no n1.arbiter=no; start n0 n1; wait 2s
	they hear each other; wait 250ms; they lose each other; set n0.arbiter=yes
	n0 runs for (TIMEOUT + 50ms); self(n0).arbiter_quorum

story a stalled peer is waited for only if it has a lease (A3, K11)
	for leased in yes no
		two nodes; configure stall_timeout_us=5s; both start and hear each other
		they lose each other; call queue_heartbeat n1
		if not $leased: set n1.queued.lease_epoch=0
		call deliver_heartbeat n1
		for time in 1..10: call kernel_replies n0; n0 runs for 100ms
		if $leased: not self(n0).arbiter_quorum
		if not $leased: self(n0).arbiter_quorum

story an arbiter requires equal votes and takeover by lease (A1)
	for setting in nodes[n1].votes=2 takeover=TAKEOVER_FENCE
		two nodes; configure $setting; start(n0,no) = -EINVAL

define both nodes use one MAC address
	n0 is the owner; call report_mac n0; call report_mac_of_peer n1; wait 1s

story silence is no evidence if both nodes use one MAC address (A25)
	both nodes use one MAC address; self(n0).has_shared_mac; self(n1).has_shared_mac
	they lose each other; wait 5s; only n0 serves
	n1 gets REQUEST kind=REQUEST_FENCE_CONFIRM target=n0; n1 runs for 100ms; n1 serves

story a shared MAC address prevents neither a move nor the takeover after a clean stop (A25)
	both nodes use one MAC address
	n0 gets REQUEST kind=REQUEST_GROUP_MOVE target=n1; wait 2s; n1 serves; n0 waits
	n1 gets REQUEST kind=REQUEST_GROUP_STOP; wait 2s; n1 waits
	n1 leaves; they lose each other
	n0 gets REQUEST kind=REQUEST_GROUP_START target=n0; n0 runs for 2s; n0 serves

story takeovers resume once the MAC addresses differ (A25)
	both nodes use one MAC address; call report_mac n1; wait 1s; not self(n1).has_shared_mac
	they lose each other; n1 runs for 2s; n1 serves

# ---- an outage of both nodes (docs/design/parking.md, L39) ----

define n1 serves with a park_timeout of $time
	two nodes; configure kernel=yes groups[0].park_timeout_us=$time
	start n1; n1 runs for 2s; start n0; n0 catches up with n1; they hear each other; wait 3s
	n1 serves; n0 waits
define the network fails: they lose each other; set n0.arbiter=no n1.arbiter=no; wait 5s

story the owner keeps its address, whichever node reaches the arbiter first
	for time in 0 1min: for first in n0 n1
		n1 serves with a park_timeout of $time; the network fails
		set $first.arbiter=yes; wait 1s; set n0.arbiter=yes n1.arbiter=yes; they hear each other
		wait 2s; n1 serves; n0 waits; self(n1).lease_valid
		(n1.last[EVENT_GROUP_UNPARKED].id != 0) = ($time != 0)

story an owner that reaches only the arbiter starts its address again
	n1 serves with a park_timeout of 1min; the network fails; set n1.arbiter=yes; wait 5s
	n1 serves; self(n1).lease_valid; n1 has no event GROUP_UNPARKED

story an address does not resume after the peer has served it, even if that has ended
	n1 serves with a park_timeout of 1min; the network fails; set n0.arbiter=yes; wait 5s
	n0 serves; set n0.arbiter=no; wait 2s
	they hear each other; wait 3s; n1 has no event GROUP_UNPARKED

story a parked owner that receives nothing does not prevent the takeover (A3)
	n1 serves with a park_timeout of 1min; n0 is not heard; set n1.arbiter=no; wait 3s; n0 serves
