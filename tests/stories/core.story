# SPDX-License-Identifier: GPL-3.0-or-later
# The basic behaviour of a cluster: start-up, node loss, commands and resource failures.

define it comes up: within 500ms g0 on n0; wait 100ms
define started: cluster of 3; it comes up

# ---- start-up ----

story nodes that start together form one view, start the group, and then stay stable
	cluster of 3; within 500ms g0 on n0; wait 10ms
	for n in all: $n.view.members = {n0,n1,n2}; $n.view.coordinator = n0
	wait 2s; starts = 2; g0 on n0

# The timeout is ten heartbeat intervals, as in a default installation.
define many nodes start: cluster of 9; configure timeout_us=100ms lease_us=120ms; boot all
condition n0 has a view: n0.view.members != {}

story a large cluster skips the start-up wait when all nodes are present (V3)
	many nodes start; within 50ms n0 has a view; n0.view.members = all_nodes()

story a large cluster waits at start-up for a missing node (V3)
	many nodes start; isolate n8; not within 100ms n0 has a view
	within 100ms n0 has a view; n0.view.members = {n0,n1,n2,n3,n4,n5,n6,n7}

define the whole network fails
	cluster of 3; configure timeout_us=100ms lease_us=120ms; boot all; within 1s g0 on n0
	wait 10s; isolate all; wait 1s; not n0 has a view

story the nodes form a view at once when all are back from an outage (V3)
	the whole network fails; restore all; within 50ms n0 has a view; n0.view.members = all_nodes()

story the nodes wait if the network flaps (V3)
	the whole network fails; restore all; within 50ms n0 has a view
	isolate all; wait 1s; restore all; not within 100ms n0 has a view; within 100ms n0 has a view

story the nodes wait after an outage while one of them is missing (V3)
	the whole network fails; restore all; isolate n0; not within 100ms n1.view.members != {}
	within 100ms n1.view.members = {n1,n2}

story the nodes wait after an outage in which one of them has restarted (V3)
	the whole network fails; boot n2; wait 1s; restore all; not within 100ms n0 has a view
	within 100ms n0 has a view; n0.view.members = all_nodes()

story a node that joins a running cluster is not reported as isolated
	cluster of 3; within 500ms g0 on n0
	power off n2; wait 5s; boot n2; wait 5s; no event NODE_ISOLATED

story the group runs again after the daemon restarts while its resources kept running
	cluster of 3; within 500ms g0 on n0; boot n0; wait 1s; not g0 nowhere

# ---- node loss ----

story the group of an isolated node moves promptly after its lease has expired
	started; wait 100ms; isolate n0; let then = now.us
	within 200ms g0 on n1; (now.us - then) between 30ms 50ms
	wait 200ms; not n0 runs r0 # the isolated node stopped its group by itself
	reconnect n0; wait 1s; g0 on n1 # no failback

story an owner that was frozen beyond its lease stops the group in its first step
	started; freeze n0; within 200ms g0 on n1; wait 5s
	thaw n0; wait 1s; not n0 runs r0; g0 on n1; event LEASE_EXPIRED once

story a minority stops its groups
	started; kill n1 n2; wait 500ms; g0 nowhere; n0 runs none of r0 r1
	boot n2; within 3s g0 on n0

story a witness breaks the tie, but never hosts
	cluster of 3 with 1 witness; it comes up
	kill n0; within 500ms g0 on n1
	kill n1; wait 500ms; not n2 runs r0

story the owner keeps its standby rather than a witness with a lower ID (V1)
	cluster of 3; give n0 hosts=no; boot all; within 5s g0 on n1; wait 1s
	cut n0 n2; wait 2s; n1.view.members = {n1,n2}; g0 on n1

story when a node leaves there is no lease to wait for
	started; n0 leaves; let then = now.us
	within 500ms g0 on n1; (now.us - then) < 30ms
	wait 200ms; n0 is down

story a cut in one direction changes the view once, and the lower ids stay (V1)
	started; let before = seen[EVENT_VIEW_PROPOSED]
	cut n1 to n2; wait 3s # n0 still reaches both n1 and n2
	(seen[EVENT_VIEW_PROPOSED] - before) between 1 2; g0 on n0; event NODE_ISOLATED

story a flapping node is quarantined until a command releases it
	cluster of 3; within 500ms g0 on n0
	for time in 1..3: isolate n2; wait 200ms; reconnect n2; wait 500ms
	n0.n2.state = PEER_QUARANTINED
	n0 requests NODE_START for n2; n0.n2.state = PEER_MEMBER

# ---- commands ----

story a group is moved, stopped and started by commands at any node
	started; n2 submits GROUP_MOVE of g0; within 500ms g0 on n1; wait 100ms; reply ACCEPTED
	n2 submits GROUP_MOVE of g0 to n1; wait 100ms; reply NOTHING_TO_DO
	n1 submits GROUP_STOP of g0; wait 200ms; reply ACCEPTED; g0 nowhere
	# An accepted command survives a restart of all nodes.
	kill all; wait 1ms; boot all; wait 3s; g0 nowhere
	n0 submits GROUP_START of g0; within 500ms g0 on n0

story a stopped node leaves gracefully and restarts with a new incarnation
	started; n1 submits NODE_STOP for n0; within 500ms g0 on n1; wait 200ms
	n1.n0.state = PEER_LEFT; n1.n0.down_confirmation = DOWN_LEFT; no event NODE_UNREACHABLE
	let life = n1.n0.incarnation
	n1 requests NODE_START for n0; n1.n0.state = PEER_MEMBER; n1.n0.incarnation = (life + 1)

story a command needs the disks, but a failover does not
	started; set disk_fails[n1]=yes
	n2 submits GROUP_STOP of g0; wait 1500ms; reply STORE_FAILED
	not g0 on n0 # the stop had already begun when the disk failure was detected
	# Once the disk failure is known, a command that cannot be accepted changes nothing.
	n2 submits GROUP_START of g0; reply NONE; not within 500ms g0 on n0; reply STORE_FAILED
	set disk_fails[n1]=no; wait 3s; event STORE_RECOVERED
	n2 submits GROUP_START of g0; within 1s g0 on n0; wait 100ms
	# A failover needs no disk write as long as the node has epoch numbers left that it reserved
	# on disk earlier.
	set disk_fails[n1]=yes disk_fails[n2]=yes; kill n0; within 200ms g0 on n1

# ---- resource failures ----

define g0 has failed to start on n0: cluster of 3; set fail_start[n0]=yes; within 1s g0 on n1

story a group that fails to start tries other nodes, but not forever
	g0 has failed to start on n0; set fail_start[n1]=yes fail_start[n2]=yes; wait 100ms
	n0 requests GROUP_MOVE of g0 to n2
	g0 nowhere; n0.g0.failed; n0.g0.failed_on = {n0,n1,n2}; starts < 10
	set fail_start[n2]=no; n0 requests GROUP_START of g0; g0 on n2

story a failure is forgotten when the group has been online elsewhere for a minute
	g0 has failed to start on n0; wait 1s; n0.g0.failed_on = {n0}
	set fail_start[n0]=no; wait 65s; n0.g0.failed_on = {}
	g0 on n1; starts = 3 # the group does not move back to n0

story a lost resource makes its group fail over
	started; n0 gets RESOURCE_LOST resource=r0 text="gone"; within 500ms g0 on n1

story a node that rejoins is eligible again after a failure
	# The node's link went down, so both the address and the node are lost.
	started; n0 gets RESOURCE_LOST resource=r0; isolate n0; within 500ms g0 on n1
	reconnect n0; wait 1s; isolate n1; within 500ms g0 on n0

story a failed stop blocks the move until a retry succeeds
	started; set fail_stop[n0]=yes
	n0 submits GROUP_MOVE of g0 to n1; wait 1s; n1 runs none of r0 r1
	set fail_stop[n0]=no; within 2min g0 on n1 # the failed stop is retried periodically
	wait 100ms; set fail_stop[n1]=yes
	n0 submits GROUP_MOVE of g0 to n0; not within 1s g0 on n0
	set fail_stop[n1]=no # the next command retries the failed stop immediately
	n0 submits GROUP_MOVE of g0 to n0; within 1s g0 on n0
