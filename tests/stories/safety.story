# SPDX-License-Identifier: GPL-3.0-or-later
# Regression scenarios in which an earlier bug in the core could have lost data. After each step,
# the fixture checks that no group has two owners.
include tests/stories/safety.h

define it comes up: within 500ms g0 on n0; wait 100ms

# ---- different configurations ----

define a program in g0 and an address in g1
	cluster of 3; add group g1 like g0
	give r0 address=no failovers=0; give r1 group=g1 address=yes deps=[] failovers=0
	boot all; it comes up; n0 runs r1
define the groups change places
	configure g2=config.g0 g0=config.g1 g1=config.g2; clear config.g2
	configure safety_hash=(config.safety_hash+1)
condition $g is wanted $how: n0.$g.desired.target_state = TARGET_$how

story an accepted command is persisted under the group's name (P5)
	a program in g0 and an address in g1
	n1 submits GROUP_STOP of g0; wait 200ms; reply ACCEPTED
	the groups change places; boot all; wait 3s; g0 is wanted ONLINE; g1 is wanted OFFLINE

story records from a node with different object lists are rejected (D4)
	a program in g0 and an address in g1; n1 submits GROUP_STOP of g0; wait 200ms
	the groups change places; boot n2; wait 500ms; g0 is wanted OFFLINE; g1 is wanted ONLINE
	# The object indexes in that node's commands would mean different objects to its peers.
	n2 requests GROUP_START of g0; g0 is wanted OFFLINE; not reply ACCEPTED

story a view that a misconfigured node forms alone ends no other node's lease
	cluster of 3; kill n2; within 2s g0 on n0; wait 100ms
	give n2 votes=100 hosts=no; configure safety_hash=(config.safety_hash+1)
	boot n2; wait 1s; no event LEASE_REFUSED; g0 on n0

# ---- L3: lease expiry ----

story on lease expiry all addresses stop before any service, whose stop is slow to issue
	a program in g0 and an address in g1; clear n_stopped
	isolate n0; wait 500ms; n_stopped = 2; stopped[0] = r1; stopped[1] = r0

story after lease expiry, a resource that cannot stop keeps no other resource running
	cluster of 3; set stuck[n0]={r1}; it comes up
	give r0 address=no; boot all; set stuck[n0]={}; it comes up
	set stuck[n0]={r1}; n0 submits GROUP_STOP of g0; wait 100ms; n0 runs r0 r1
	set stuck[n0]={}; isolate n0; wait 100ms; not n0 runs r0
	not n0 runs r1 # the failed stop of r1 was retried at once

# ---- down confirmations ----

define started with a long lease: cluster of 3; configure lease_us=200ms; boot all; it comes up
# Another member of the view sees the new incarnation of n0, but the coordinator n1 does not.
define n0 comes back, has the group, and loses it, all unheard by n1
	cut n0 n1; boot n0; cut n1 n2; within 2s g0 on n0; wait 500ms
	restore n1 n2; cut n0 n2; within 2s g0 on n1

story fencing confirms nothing about the node's next incarnation (Q2)
	started with a long lease; power off n0; clear lease[n0]; wait 50ms
	n1 gets FENCED node=n0 incarnation=n0.incarnation
	within 100ms g0 on n1 # the fencing lets n1 take over before the lease has expired
	n0 comes back, has the group, and loses it, all unheard by n1

story a graceful leave confirms nothing about the node's next incarnation (Q3)
	started with a long lease; n0 leaves; within 500ms g0 on n1; wait 500ms; n0 is down
	n0 comes back, has the group, and loses it, all unheard by n1

story lease expiry does not confirm that a resource with a failed stop is down (Q4)
	cluster of 3; it comes up; set fail_stop[n0]=yes; n0 submits GROUP_MOVE to n1; wait 100ms
	kill n0; wait 1s; not n1 runs r0; not n2 runs r0; n1.g0.may_run_on = n0
	power off n0; n1 gets FENCED node=n0 incarnation=n0.incarnation; within 100ms g0 on n1

# The coordinator n0 mistakes a delayed heartbeat of n1 for a current one. Since sending that
# heartbeat, n1 has joined a view without n0 and has a lease again (Q5).
define n0 is overtaken, and gives the group to $heir rather than $other
	cluster of 3; set strict=yes; give g0 nodes=[n1,$heir,$other]
	configure takeover=TAKEOVER_FENCE lease_us=2s # a long lease, so that n0 keeps its lease
	boot all; within 5s g0 on n1; wait 100ms
	isolate n1; wait 100ms
	isolate n0; restore n1 n2; restore n1 to n0; within 100ms says_empty(n1,n0)
	call delay_vectors n1 n0 200ms; cut n1 to n0
	within 150ms n1.lease_valid and n1.view.members = {n1,n2}
	restore n0 to $heir
	within 200ms last TAKEOVER_SAFE has origin n0 and last TAKEOVER_SAFE has arg[0] DOWN_RELEASED
	last GROUP_PLACED has node $heir

story a node that has accepted a newer view starts nothing from an older record (G1)
	n0 is overtaken, and gives the group to n2 rather than n0
	clear starts; wait 20ms; starts = 0
	reconnect n0; wait 5s; not g0 nowhere

story the newer view places no group until the old coordinator is confirmed down (G3)
	n0 is overtaken, and gives the group to n0 rather than n2; n0 runs r0
	wait 1s; n0 runs r0; not n1 runs r0; not n2 runs r0
	reconnect n0; wait 5s; not g0 nowhere

# ---- views and heartbeats ----

# A member of the proposed view dies. n0 proposes the next view itself, so the other nodes receive
# that proposal before they learn that the first one has failed.
story an owner keeps its lease if the view that excludes it is never installed (L8)
	cluster of 4; configure interval_us=3ms timeout_us=30ms lease_us=36ms
	for g,r in g1,r1 g2,r2 # n3 runs more groups than the other nodes
		add group $g like g0 with nodes=[n3,n1,n2,n0]; add resource $r like r0 with group=$g
	boot all; wait 2s; n0 runs r0; n3 runs r1 r2; let before = seen[EVENT_LEASE_EXPIRED]
	cut n0 n3; within 200ms last VIEW_PROPOSED has origin n1
	power off n3; wait 200ms; event LEASE_EXPIRED before times; n0 runs r0

story each late heartbeat causes a warning, not just the first one
	cluster of 3; configure timeout_us=35ms # a heartbeat counts as late after 28 ms
	boot all; within 500ms g0 on n0
	for count in 1..3
		wait 100ms; cut n0 to n1; wait 20ms; restore n0 to n1; wait 50ms
		no event NODE_UNREACHABLE; event NODE_LATE $count times
