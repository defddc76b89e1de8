# SPDX-License-Identifier: GPL-3.0-or-later
# Groups that outlast their node's lease (docs/design/parking.md). n0 runs them, and n2 is a witness.
use bpf_cluster
include tests/stories/predict.h

define a parkable group [with $settings...]
	cluster of 3 with 1 witness; give g0 park_timeout_us=1min $settings
	give r0 name="r0"; give r1 name="r1"
define a second group [with $settings...]
	add group g1 like g0 with failover_delay_us=0 $settings
	add resource r2 like r1 with group=g1 n_deps=0 stop_timeout_us=1min
define start: boot with kernels and a stall timeout of 1s; settle; clear events; clear starts n_stopped
define the network fails for $time: isolate n0 n1 n2; wait $time
define n0 loses power: isolate n0; power off n0
condition nothing was restarted: starts = 0 and n_stopped = 0

story the same instance continues after a network outage of any length (L30, L33)
	for time in 10ms..80ms/1700us
		a parkable group; start; the network fails for $time; restore all
		wait 200ms; g0 on n0; nothing was restarted
	a parkable group; start; the network fails for 30s
	n0.g0.state = GROUP_PARKED; not n0 is leased; n0.offline_or_parked; not n0.holds_nothing
	restore all; within 100ms g0 on n0; nothing was restarted
	event GROUP_PARKED once; event GROUP_UNPARKED once; no event GROUP_ONLINE GROUP_PLACED

story without park_timeout, the group stops with the lease
	a parkable group with park_timeout_us=0; start; the network fails for 1s; n0 runs none of r0 r1

story a parked group stops when park_timeout has passed
	a parkable group with park_timeout_us=2s; start; the network fails for 2s; n0 runs r0 r1
	wait 50ms; n0 runs none of r0 r1; last PARKING_ENDED has arg[0] PARK_END_TIMEOUT
	restore all; within 200ms g0 on n0

story a group that the kernel does not block is not parked, and does not stay parked
	a parkable group; start; n0 gets PREREQ prereq=PREREQ_WARNING unfiltered=yes text=""
	the network fails for 100ms; n0 runs none of r0 r1; no event GROUP_PARKED
	a parkable group; start; the network fails for 100ms
	n0 gets PREREQ prereq=PREREQ_NO_LINK unfiltered=yes text=""; wait 10ms; n0 runs none of r0 r1

story without the eBPF lease filter, nothing is parked
	a parkable group; boot all; settle; the network fails for 100ms; n0 runs none of r0 r1

story a group does not resume if the cluster has agreed on another configuration meanwhile
	a parkable group with failover_delay_us=30s; start; isolate n0; wait 1s
	for n in n1 n2: $n gets CONFIG_READY hash=0x200
	wait 100ms; n1 requests CONFIG with value=0x200 -> ACCEPTED
	reconnect n0; wait 200ms; event GROUP_PARKED; no event GROUP_UNPARKED; event PARKING_ENDED

story nothing is parked while the members change
	a parkable group; start
	for n in all: $n gets CONFIG_READY hash=0x200 changes_members=yes
	wait 100ms; n0 requests CONFIG with value=0x200 -> ACCEPTED
	configure config_hash=0x200; n0 is reconfigured; wait 100ms; n0.cluster.desired.changes_members
	the network fails for 100ms; n0 runs none of r0 r1; no event GROUP_PARKED

story a service that exits while it is parked has not failed
	a parkable group; start; r1 ends on n0; wait 100ms; g0 on n0
	the network fails for 100ms; r1 ends on n0; wait 10ms; n0 runs none of r0
	restore all; within 200ms g0 on n0; no event GROUP_FAILED

story health checks rest while their group is parked
	a parkable group; add monitor m0 with active_resource=r1
	add monitor m1 with recovery=RECOVER_GROUP target=g0; add monitor m2 with recovery=RECOVER_NODE
	add monitor m3 with gate=LOCATION_PREFERRED gated_group=g0
	start; n0 checks m0..m3; the network fails for 100ms; n0 checks none of m0..m3
	restore all; wait 200ms; n0 checks m0..m3

story an upgrade pauses only the monitors of its group, and is no failure (G98)
	a parkable group; add monitor m0 with recovery=RECOVER_RESOURCE target=r1
	add monitor m1 with recovery=RECOVER_NODE; start
	for time in 1..3
		n0 gets UPGRADE resource=r1 phase=UPGRADE_RUNNING; n0 checks none of m0; n0 checks m1
		n0 gets UPGRADE resource=r1 phase=UPGRADE_NEEDS_START; r1 ends on n0
		wait 100ms; g0 on n0; n0 checks m0
	no event RESOURCE_LOST

story a node that shuts down stops its parked groups
	a parkable group; start; the network fails for 100ms; n0 leaves; wait 10ms; n0 runs none of r0 r1

story an owner that returns a little later than the others keeps its group (L34)
	a parkable group; start; the network fails for 5s; restore n1 n2; wait 1500ms
	restore all; within 200ms g0 on n0; nothing was restarted
	the network fails for 5s; restore n1 n2; within 2200ms g0 on n1
	a parkable group with failover_delay_us=1s; start; isolate n0; wait 500ms
	the network fails for 5s; restore n1 n2; wait 1s
	restore all; within 200ms g0 on n0; nothing was restarted

story without failover_delay, the failover is as fast as without parking
	a parkable group; start; n0 loses power; within 60ms g0 on n1; no event FAILOVER_DELAYED

story an owner that is absent for less than failover_delay keeps its group, also repeatedly
	a parkable group with failover_delay_us=1s; start
	for time in 100ms 300ms 1s 1s
		isolate n0; wait $time; n1.g0.blocked = GROUP_BLOCK_OWNER_ABSENT
		reconnect n0; within 200ms g0 on n0; wait 100ms
	nothing was restarted; no event NODE_QUARANTINED
	isolate n0; during 1s not g0 on n1; within 60ms g0 on n1
	reconnect n0; within 200ms n0 is leased; n0 runs none of r0 r1; g0 on n1

story an owner keeps its group while the takeover still waits for watchdogs (W3)
	a parkable group with failover_delay_us=1s; configure lease_margin_us=5s; start; wait 6s
	clear starts n_stopped; isolate n0; wait 4s
	reconnect n0; within 200ms g0 on n0; wait 100ms; nothing was restarted
	n0 loses power; during 5s not g0 on n1; within 100ms g0 on n1

story an owner that keeps dropping out loses its group in the end (D5)
	a parkable group with failover_delay_us=1s; start
	for time in 1..8: isolate n0; wait 200ms; reconnect n0; wait 200ms
	within 2s g0 on n1

story the only standby is not quarantined (D5)
	a parkable group with park_timeout_us=0; start
	for time in 1..9: isolate n1; wait 200ms; reconnect n1; wait 200ms
	no event NODE_QUARANTINED; n0 loses power; within 100ms g0 on n1

story failover_delay does not apply to an owner that has left, is off or has restarted
	a parkable group with failover_delay_us=30s; start; n0 leaves; within 200ms g0 on n1
	a parkable group with failover_delay_us=30s; start; n0 loses power; wait 1s; g0 nowhere
	n1 requests FENCE_CONFIRM for n0 -> ACCEPTED; g0 on n1
	a parkable group with failover_delay_us=30s; start; n0 loses power; wait 1s
	reconnect n0; boot n0; within 300ms g0.state = GROUP_ONLINE

story a command ends the wait
	for command in GROUP_START GROUP_MOVE
		a parkable group with failover_delay_us=30s; start; n0 loses power; wait 1s
		n1 requests $command of g0 -> ACCEPTED; g0 on n1

story a group that cannot fail over waits for its owner
	a parkable group with failover_manual=yes; start; isolate n0; wait 10s
	reconnect n0; within 200ms g0 on n0; nothing was restarted

story a group that was to be stopped meanwhile does not resume
	for command,object in GROUP_STOP,g0 RESOURCE_STOP,r1
		a parkable group with failover_delay_us=30s; start; isolate n0; wait 1s
		n1 requests $command of $object -> ACCEPTED
		reconnect n0; within 200ms n0 is leased; no event GROUP_UNPARKED; not n0 runs r1

story a group that has run elsewhere starts again on its old node (L31)
	a parkable group; start; isolate n0; within 1s g0 on n1; wait 100ms
	power off n1; wait 100ms; n0 runs r0 r1; clear starts
	reconnect n0; within 3s g0 on n0; starts = 2; no event GROUP_UNPARKED

story a witness that has missed the takeover does not vouch (L31)
	a parkable group; start; isolate n0; within 1s n1.view.members = {n1,n2}
	isolate n1; wait 100ms; n2.g0.desired.owner = n0
	restore n0 n2; within 1s g0 on n0; no event GROUP_UNPARKED

story witnesses that have missed the takeover do not vouch in their next view either (L31)
	cluster of 5 with 3 witnesses; give g0 park_timeout_us=1min; start
	isolate n0; within 1s n1.view.members = {n1,n2,n3,n4}
	isolate n1; wait 10ms; n2.g0.desired.owner = n0
	within 1s n2.view.members = {n2,n3,n4}; wait 100ms
	restore n0 n2; restore n0 n3; restore n0 n4
	within 1s g0 on n0; event GROUP_PARKED; no event GROUP_UNPARKED

story an owner that is readmitted with an excluded lease is not adopted (L32)
	a parkable group; configure lease_us=500ms; start; isolate n0; within 1s n1.view.members = {n1,n2}
	isolate n1; restore n0 n2; within 200ms n0.view.members = {n0,n2}; no event GROUP_PARKED
	wait 3s; g0 on n0; event GROUP_PARKED; no event GROUP_UNPARKED

story a node parks nothing with a lease that is older than its configuration (L32)
	a parkable group; configure lease_us=500ms; start; isolate n0; within 1s n1.view.members = {n1,n2}
	isolate n1; restore n0 n2; within 200ms n0.view.members = {n0,n2}; n0 is reconfigured
	wait 3s; g0 on n0; event LEASE_EXPIRED; no event GROUP_PARKED

story a restarted node does not vouch, but the others may be a majority without it (L31)
	a parkable group; start; the network fails for 1s; power off n2; boot n2
	restore n0 n2; within 1s g0 on n0; no event GROUP_UNPARKED
	a parkable group; start; the network fails for 1s; power off n2; boot n2
	restore all; within 1s g0 on n0; nothing was restarted

story a restarted node does not vouch for a record of the last epoch of its reserve (L31, P2)
	a parkable group; start; isolate n0 n1 n2; power off n2; wait 1s
	set disk[n2].epoch_reserve=n0.g0.desired.version.epoch; boot n2
	restore n0 n2; within 1s g0 on n0; no event GROUP_UNPARKED

story a group resumes only when the groups that were reassigned have stopped (L8)
	a parkable group with failover_delay_us=2s; a second group; start
	isolate n0; within 100ms g1 on n1; set slow[n0]={r2}; reconnect n0
	during 1s not n0 is leased; r2 succeeds on n0; within 50ms g0 on n0; event GROUP_UNPARKED once

story a parked group moves if the stop of another group hangs (L34)
	a parkable group with failover_delay_us=2s; a second group; start
	isolate n0; within 100ms g1 on n1; set slow[n0]={r2}; reconnect n0; within 3200ms g0 on n1

story a parked group that cannot fail over waits for the stop of another group
	a parkable group with failover_manual=yes; a second group with park_timeout_us=0; start
	set slow[n0]={r2}; the network fails for 1s; restore all; wait 10s
	r2 succeeds on n0; within 50ms g0 on n0; event GROUP_UNPARKED once

story an owner is not fenced for one group during the failover_delay of another (L34)
	a parkable group with failover_delay_us=2s; a second group; configure takeover=TAKEOVER_FENCE
	give n0 n_fence_levels=1 fence_timeout_us[0]=1s; start
	isolate n0; wait 2s; no event FENCE_STARTED; within 200ms event FENCE_STARTED

story a group with a leak is not parked, and does not stay parked (K23)
	a parkable group; start; n0 gets LEAK resource=r1 kind=LEAK_PROVEN text=""; wait 100ms
	n0 gets LEAK resource=r1 kind=LEAK_NONE text=""
	the network fails for 100ms; n0 runs none of r0 r1; no event GROUP_PARKED
	a parkable group; start; the network fails for 100ms
	n0 gets LEAK resource=r1 kind=LEAK_TEMPORARY text=""; wait 10ms; n0 runs none of r0 r1

story a reboot is a risk while a group waits for its absent owner (G95)
	a parkable group with failover_delay_us=30s; start
	n1 requests GROUP_MOVE of g0 -> ACCEPTED; within 200ms g0 on n1; wait 100ms
	isolate n1; wait 1s
	each n in n0 n2: predict(LOSS_CLEAN_STOP, $n).risk = RISK_IN_TRANSITION
