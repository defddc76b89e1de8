# SPDX-License-Identifier: GPL-3.0-or-later
# Configuration changes that leave running groups undisturbed (rules C3, C4).
use requests
include tests/stories/reconfigure.h

define started [on $count=3 nodes]
	cluster of $count; configure config_hash=HASH_OLD objects_hash=HASH_OLD
	give r0 name="r0"; give r1 name="r1"; boot all; wait 2s; g0 on n0
define wait for the reply: wait 1s

# A scenario first edits the configuration. This step then applies the edited configuration on the
# given nodes.
define $nodes... take|takes it: for n in $nodes: try_config($n) = 0
define $n is too busy to take it: try_config($n) = -EBUSY

define the objects differ: configure config_hash=HASH_NEW objects_hash=HASH_NEW
define remove r1: configure n_resources=1; the objects differ
# Adds the group g1 with the resource r2.
define add a group behind
	add group g1 like g0; add resource r2 like r0 with group=g1; the objects differ
# Inserts a new group at index g0, with the resource r0. The existing group moves to g1, and its
# resources move to r1 and r2.
define add a group in front
	configure n_groups=2 g1=config.g0 n_resources=3 r2=config.r1 r1=config.r0
	give r1 group=g1; give r2 group=g1 deps=[r1]
	give g0 name="new"; give r0 name="new_r"; the objects differ
define all take a group in front
	add a group in front; all take it
	for n in all
		set running[$n][r2]=running[$n][r1] running[$n][r1]=running[$n][r0]
		set running[$n][r0]=no

story running groups are unaffected when all indexes change, and the new group starts
	started; let epoch = n0.view.epoch; let life = n0.incarnation; clear starts n_stopped
	all take a group in front; wait 1s
	starts = 1; n_stopped = 0; n0 runs r0 r1 r2
	n1.view.epoch = epoch; n0.lease_valid; n0.incarnation = life
	for n in all: $n.g1.state = GROUP_ONLINE; $n.g1.current = n0; $n.g0.state = GROUP_ONLINE
	no event LEASE_EXPIRED VIEW_LOST
	power off n0; wait 1s; n1 runs r0 r1 r2 # the retained resources can fail over
	# The records on disk must have the new names, because the cluster would read them after a
	# restart of all nodes.
	disk[n1].group_names[g1] = "g0"

story a new group stays where it already runs, even if that node's probe is slow (G22)
	started; add a group behind; all take it; wait config.interval_us
	n1 gets UNMANAGED resource=r2 unmanaged=UNMANAGED_PROBING text="why"; wait 1s
	n0.g1.state = GROUP_OFFLINE
	n1 gets UNMANAGED resource=r2 unmanaged=UNMANAGED_RUNNING text="why"; wait 1s
	n0.g1.state = GROUP_ONLINE; n0.g1.current = n1

# ---- while members have different configurations ----

# The records of nodes with a different configuration are left alone.
story nothing is lost when nodes apply a configuration at different times
	started; let epoch = n0.view.epoch; add a group behind
	for n in n2 n1 n0
		$n takes it; wait 200ms; g0 on n0; n0.g0.state = GROUP_ONLINE
		# The new group starts only when all nodes have the same configuration.
		if $n != n0: each k in all: not $k runs r2
	wait 1s; n0 runs r2; n1.view.epoch = epoch

# If two configurations differ only in object names, their records and digests are identical.
story no group is placed while a member has different objects (C3, G3)
	started; n0 requests GROUP_STOP; let before = starts
	give r1 name="other"; the objects differ; n0 n1 take it; wait 100ms
	n0 submits GROUP_START; wait 300ms; n0.view.members = {n0,n1,n2}; starts = before
	n2 takes it; wait 1s; n0 runs r0 r1

condition n0 continues as before: n0 runs r0 r1 and n0 is up and n0 is leased

story a command from a node with different objects is not executed
	started; add a group in front; n2 takes it
	# On n2, the index g0 already refers to the new group.
	n2 requests GROUP_STOP of g0 -> NONE after 900ms; n0 continues as before
	wait 1s; not reply ACCEPTED; n0 continues as before

story a member that stays different leaves the view after request_timeout until it matches
	started; add a group behind; n1 n2 take it
	wait 900ms; n2.view.members = {n0,n1,n2}
	wait 1s; n2.view.members = {n1,n2}; n1.n0.config_differs; n1 runs r0 r1 r2; not n0 runs r0
	# n0 is excluded, but is not reported as isolated, because its network works.
	wait 2s; n2.view.members = {n1,n2}; no event NODE_ISOLATED
	n0 takes it; wait 1s; n2.view.members = {n0,n1,n2}; not n1.n0.config_differs

# Neither half would have quorum alone.
story with two nodes on each configuration, groups keep running and nothing is placed
	started on 4 nodes; add a group behind; n2 n3 take it; wait 5s
	g0 on n0; n2.view.members = {n0,n1,n2,n3}; not n2 runs r2; not n3 runs r2
	n0 n1 take it; wait 1s; n0 runs r2

story a mismatch is not reported while a change is being applied, but is if it persists
	started; all have HASH_NEW ready; wait 100ms; n1 proposes HASH_NEW -> ACCEPTED
	configure config_hash=HASH_NEW config_generation=1
	for n in all: applied[$n] = 1; $n takes it; wait 100ms
	no event CONFIG_MISMATCH CONFIG_MATCH; applied[n0] = 1
	# An administrator has edited the file by hand.
	configure config_hash=(HASH_NEW + 1); n2 takes it; wait 500ms; no event CONFIG_MISMATCH
	# n2 logs the mismatch for both peers, and each peer logs it for n2.
	wait 1s; event CONFIG_MISMATCH 4 times
	configure config_hash=HASH_NEW; n2 takes it; wait 100ms; event CONFIG_MATCH 4 times

# The first daemon's hot restart takes so long that its node is removed from the view.
story the other nodes wait a limited time for the first daemon's hot restart (J7)
	started; all have HASH_NEW ready with changes_members=yes; wait 100ms
	n0 submits CONFIG with value=HASH_NEW; wait 100ms; applied[n0] = 1
	freeze n0; wait config.request_timeout_us
	n1.view.members = {n1,n2}; applied[n1] = 0; applied[n2] = 0
	# The wait for n0 has timed out, so the next node applies the configuration.
	wait (2 * config.request_timeout_us); applied[n1] = 1; applied[n2] = 0

story heartbeats from before a node was added say nothing about that node (J1)
	started; all have HASH_NEW ready with changes_members=yes; wait 100ms
	n0 submits CONFIG with value=HASH_NEW; wait 100ms; applied[n0] = 1
	configure n_nodes=4 config_hash=HASH_NEW safety_hash=HASH_NEW
	give n3 name="n3" votes=1; n0 takes it
	newest_incarnation(n0, n3) = 0; n0.n1.reachable_peers = {n0,n2}

# ---- state that is carried over ----

story a running resource can be handed over only while its group is in maintenance mode (C4a)
	started; n0 requests GROUP_SUSPEND; wait 1s; clear starts n_stopped
	give r0 address=no; n0 is too busy to take it; give r0 address=yes
	remove r1; all take it; wait 1s
	n0 requests GROUP_RESUME; wait 2s
	starts = 0; n_stopped = 0; n0 runs r0 r1; g0 on n0

story a configuration that would lose track of a running resource is refused
	started; remove r1; n0 is too busy to take it
	configure n_resources=2 config_hash=HASH_OLD objects_hash=HASH_OLD; g0 on n0
	# A different object has the same name, or the same object has a different name.
	give r0 address=no; n0 is too busy to take it; give r0 address=yes
	give g0 name="other"; n0 is too busy to take it; give g0 name="g0"
	# A change of timeouts and limits is accepted, because no resource state is lost.
	give r1 start_timeout_us=2s; give g0 failover_limit=3; n0 takes it
	n0 requests GROUP_STOP; give g0 failover_limit=0; remove r1; all take it
	n1 requests GROUP_START; n0 runs r0; not n0 runs r1

story a configuration change can fix or remove a resource whose stop has failed (C4)
	started; set stuck[n0]={r1}; n0 requests GROUP_STOP; n0 runs r0 # r0 waits for its dependent resource
	# The stop program may have changed, so the stop is retried immediately.
	set stuck[n0]={}; n0 takes it; wait 1s; n0 runs none of r0 r1
	# The same holds for a resource that is removed.
	n0 requests GROUP_START; set stuck[n0]={r1}; n0 requests GROUP_STOP
	remove r1; all take it; wait 1s; not n0 runs r0; n0 runs r1

story a pending operation is matched by its number, even if its resource is renumbered
	started; set slow[n0]={r1}; n0 submits GROUP_MOVE to n1; wait 100ms
	let stop = unanswered[n0][r1]; stop != 0
	# The pending stop is not issued a second time.
	set slow[n0]={}; all take a group in front; wait 100ms; n0 runs r2
	set running[n0][r2]=no; n0 gets RESOURCE_DONE operation=stop result=RESOURCE_RESULT_OK
	wait 1s; n1 runs r1 r2; not n0 runs r1

define $n drops the group in front
	configure n_groups=1 g0=config.g1 n_resources=2 r0=config.r1 r1=config.r2
	give r0 group=g0; give r1 group=g0 deps=[r0]; $n takes it
	set running[$n][r0]=running[$n][r1] running[$n][r1]=running[$n][r2] running[$n][r2]=no

story a pending command follows its object, and is refused if the object is removed
	# The command stays pending, because the coordinator n0 does not receive it.
	started; isolate n0; n2 submits GROUP_MOVE of g0 to n2
	all take a group in front; reconnect n0; wait 1s
	reply ACCEPTED; n2 runs r1 r2; n0 runs r0 # the new group has not moved
	n0 requests GROUP_STOP of g0 -> ACCEPTED
	isolate n0; n2 submits GROUP_START of g0
	n2 drops the group in front; n2 gets TICK; reply BAD_TARGET

story stopped resources and suspended monitors survive a configuration change
	started; add monitor m0; reboot all; wait 2s
	n1 requests RESOURCE_STOP of r1 -> ACCEPTED; n1 requests MONITOR_SUSPEND of m0 on n2 -> ACCEPTED
	n0 runs r0; not n0 runs r1; m0 reports ERROR on n1
	# Insert a monitor at index 0, which renumbers the existing monitor.
	configure n_monitors=2 m1=config.m0; give m0 name="new"
	all take a group in front; wait 2s; n0 runs r0 r1; not n0 runs r2
	n0.m1.on[n2].status = MONITOR_SUSPENDED; event MONITOR_SUSPENDED once
	n0.m1.on[n1].status = MONITOR_ERROR # the old status is kept until the next result
	n0.m0.on[n2].status = MONITOR_OFFLINE # running, but without a result yet
	n2 checks m0; not n2 checks m1; n1 checks m1

story a longer lease waits for the disk write (P4), and a shorter one takes effect in time
	started; configure config_hash=HASH_NEW timeout_us=60ms lease_us=80ms
	slow disk on n1; all take it; wait 500ms
	n0.cluster.lease_us = 80ms; n0.cluster.timeout_us = 60ms
	n1.cluster.lease_us = 40ms; n1.cluster.timeout_us = 30ms
	quick disk on n1; wait 500ms; n1.cluster.lease_us = 80ms; no event NODE_UNREACHABLE LEASE_EXPIRED
	configure config_hash=HASH_OLD timeout_us=30ms lease_us=40ms; all take it; wait 1s
	n1.cluster.lease_us = 40ms; disk[n1].lease_max_us = 40ms; no event NODE_UNREACHABLE LEASE_EXPIRED

# ---- new monitors may be misconfigured ----

define all take a new monitor with $settings...
	add monitor m0 with $settings; the objects differ; all take it; wait 1s

story a new monitor moves no running group before it has passed once (M3)
	started
	all take a new monitor with active_resource=r0 recovery=RECOVER_RESOURCE \
		failovers=FAILOVERS_NODES
	n0 checks m0
	m0 reports ERROR on n0; wait 1s; g0 on n0; last MONITOR_SKIPPED has arg[1] SKIP_NEW
	m0 reports NORMAL on n0; m0 reports ERROR on n0; wait 1s; g0 on n1
	m0 reports ERROR on n1; wait 1s; g0 on n2 # the monitor was restarted there, so its result counts immediately

story a new mandatory monitor moves nothing before it has passed, but bans other nodes (M8)
	started; all take a new monitor with gate=yes
	m0 reports ERROR on all; wait 1s; g0 on n0
	n1.m0.on[n0].status = MONITOR_CAUTION; n1.m0.on[n1].status = MONITOR_ERROR
	m0 reports NORMAL on n0 n2; m0 reports ERROR on n0; wait 1s; g0 on n2

story a resource that was stopped for its removal stays stopped, and its group runs on (C4)
	started; all have HASH_NEW ready; wait 100ms
	n2 requests RESOURCE_STOP of r1 with value=VALUE_RESTART -> ACCEPTED
	n2 proposes HASH_NEW -> ACCEPTED; clear n_stopped; power off n2; wait 12s; not n0 runs r1
	remove r1; n0 n1 take it; wait 1s; n0 runs r0; n_stopped = 0
