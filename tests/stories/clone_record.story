# SPDX-License-Identifier: GPL-3.0-or-later
# The core's record of a promotable clone (docs/design/clones.md): which instances are in sync, and
# which of them may be promoted. r0 is the clone, and v0 its record.
use groups
include tests/stories/clone_record.h

define a clone on $count nodes [with $witnesses=0 witness|witnesses]
	cluster of $count with $witnesses witnesses
	give r0 address=no everywhere=yes replication=REPLICATION_CHECKED
	configure n_volumes=1; give v0 name="db" replica_nodes={n0,n1}
define the instance on $n is up: $n gets UNMANAGED resource=r0 unmanaged=UNMANAGED_STANDBY
define the instance on $n is down: $n gets UNMANAGED resource=r0 unmanaged=UNMANAGED_NONE
define $n returns: boot $n; the instance on $n is up
define it comes up
	for n in n0 n1: $n returns
	wait 3s; g0 is online on n0
define started: a clone on 3 nodes with 1 witness; boot n2; it comes up
define the state of $nodes... is lost: for n in $nodes: power off $n; set on_disk[$n]=no

# The reports of holdfast-ocf. A sequence number is from the present view.
define $n publishes $number: call clone_publish $n $number; wait 100ms
define $n verifies $number: call clone_verify $n $number; wait 100ms
define only $nodes have stored $number: call clone_restrict n0 $nodes $number

condition the record lists $nodes: n2.v0.desired.up_to_date = $nodes

story a standby that is in sync takes over
	started; the record lists {n0,n1}; power off n0; wait 1s
	g0 is online on n1; the record lists {n1}; clone_is_committed(n1)

story a node without a running instance leaves the in-sync set, and is not promoted (G75)
	started; the instance on n1 is down; wait 100ms; the record lists {n0}
	the instance on n1 is up; wait 1s; the record lists {n0}
	request GROUP_MOVE of g0 to n1 with ratio=1 -> STALE_REPLICA
	power off all; boot n2; n1 returns; wait 3s; g0 nowhere; g0 is blocked by DATA
	n0 returns; wait 3s; g0 is online on n0

story stopping the group removes no replica
	started; set slow[n0]={r1}; request GROUP_STOP of g0 -> ACCEPTED
	the instance on n1 is down; wait 100ms; n0.r0 = RESOURCE_ONLINE; the record lists {n0,n1}

story a replica joins only with evidence that includes the primary's last write (G71, G75)
	started; only {n0} have stored 7; not clone_is_committed(n0)
	wait 100ms; the record lists {n0}; clone_is_committed(n0)
	n1 verifies 6; the record lists {n0}
	n1 verifies 7; the record lists {n0,n1}; n2.v0.desired.acknowledged.lsn = 7
	only {n0,n1} have stored 8; clone_is_committed(n0); the record lists {n0,n1}

story evidence ends with the instance that gave it
	started; only {n0} have stored 7; wait 100ms
	n1 verifies 6; n0.v0.on[n1].database.position.lsn = 6
	the instance on n1 is down; the instance on n1 is up; wait 100ms
	n0.v0.on[n1].database.position.lsn = 0

story evidence from before an absence does not count
	started; only {n0} have stored 7; wait 100ms
	isolate n1; call clone_verify n1 7; wait 1s; reconnect n1; wait 2s; the record lists {n0}
	n1 verifies 7; the record lists {n0,n1}

story a write is not committed while too few nodes can store the record (U4a)
	started; set disk_fails[n1]=yes disk_fails[n2]=yes
	only {n0} have stored 7; wait 100ms; not clone_is_committed(n0)

story a node is promoted only with the attributes that the last primary published (G72, G76)
	started; n0 publishes 9; n0 publishes 8; n1 publishes 10; not clone_may_promote(n1, 9)
	wait 2s; let published = n0.v0.desired.acknowledged.timeline
	power off all; boot n2; n1 returns; wait 3s; g0 is online on n1
	n1.v0.desired.acknowledged.timeline = published; n1.v0.desired.acknowledged.lsn = 9
	not clone_may_promote(n1, 8); clone_may_promote(n1, 9)
	isolate n1; wait 100ms; not clone_may_promote(n1, 9)

story the first start waits for all nodes (G72)
	a clone on 3 nodes with 1 witness; n0 returns; n1 returns; wait 3s
	g0 nowhere; n0.v0.maybe_stale; boot n2; wait 3s; g0 is online on n0

story the record survives on one node
	started; power off n1; wait 1s; the record lists {n0}; the state of n0 n1 is lost; power off n2
	n0 returns; n1 returns; wait 3s; g0 nowhere
	boot n2; wait 3s; the record lists {n0}; g0 is online on n0

story a forced promotion begins a new history, even for a node in the record (G78)
	started; n0 publishes 9; request GROUP_STOP of g0 -> ACCEPTED
	n2 requests VOLUME_PROMOTE of v0 on n1 -> ACCEPTED
	the record lists {n1}; n1.v0.desired.force; n0.v0.desired.acknowledged.lsn = 0
	request GROUP_START of g0 -> ACCEPTED; wait 1s; g0 is online on n1; not n1.v0.desired.force
	n2 requests VOLUME_PROMOTE of v0 on n0 -> RUNS_ELSEWHERE

story a promotion can be forced while the group is on a node that has refused it (G78)
	started; set broken[n0]={r0} broken[n1]={r0}; r0 ends on n0; wait 2s; g0 is not online
	n2 requests VOLUME_PROMOTE of v0 on n1 -> ACCEPTED; clear broken
	request GROUP_START of g0 -> ACCEPTED; wait 1s; g0 is online on n1; the record lists {n1}

story an old record does not count after the last primary has lost its own (G72)
	a clone on 2 nodes; set strict=yes device_us=1ms
	configure takeover=TAKEOVER_FENCE fence_tie=yes fence_retry_wait_us=1s fence_reboot=no
	for n in all: give $n n_fence_levels=1 fence_timeout_us[0]=1s
	it comes up; power off n1; wait 3s; n0.v0.desired.up_to_date = {n0}
	the state of n0 is lost; n0 returns; n1 returns; wait 5s; g0 nowhere; n1.v0.maybe_stale

story a clone is added to a running group without stopping it
	cluster of 3 with 1 witness; give r0 name="r0"; give r1 name="r1"
	boot all; wait 3s; g0 is online on n0
	add resource r2 like r1 with everywhere=yes replication=REPLICATION_CHECKED
	configure n_volumes=1 objects_hash=7 config_hash=7
	give v0 name="db" replica_nodes={n0,n1} resource=r2
	for n in all: $n is reconfigured
	wait 2s; n0 runs r0 r1 r2; n_stopped = 0
