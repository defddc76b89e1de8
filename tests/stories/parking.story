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
	n0.g0.state = GROUP_PARKED; not n0 is leased; n0.offline_or_contained; not n0.holds_nothing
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

story a service that exits while it is parked has not failed, and only that service restarts
	a parkable group; start; r1 ends on n0; wait 100ms; g0 on n0; clear starts
	the network fails for 100ms; r1 ends on n0; wait 1s; n0 runs r0; starts = 0
	restore all; within 200ms g0 on n0; no event GROUP_FAILED; starts = 1

define r1 is starting with $settings...
	a parkable group with $settings; give r1 start_timeout_us=1s; set slow_start[n0]={r1}
	boot with kernels and a stall timeout of 1s; within 5s n0.r1 = RESOURCE_STARTING; wait 100ms
	clear events; clear starts n_stopped

story a service that has exited while it was parked does not start before its leader (G21)
	a parkable group with park_timeout_us=0 needs_watchdog=yes; give r1 stop_timeout_us=1min
	a second group with park_timeout_us=1min needs_watchdog=no start_after=[g0] start_same_node=yes \
		start_wait_us=1min
	start; set slow[n0]={r1}; the network fails for 1s; r2 ends on n0; wait 10ms; clear starts
	restore all; wait 1s; starts = 0; r1 succeeds on n0; within 200ms g1 on n0

story a start survives the loss of the lease, and its timeout does not run meanwhile
	r1 is starting with failover_delay_us=0; the network fails for 5s; restore all; wait 700ms
	n0 is leased; no event RESOURCE_TIMEOUT; r1 succeeds on n0; wait 10ms; g0 is online on n0
	nothing was restarted; event GROUP_ONLINE once
	r1 is starting with failover_delay_us=0; the network fails for 5s; restore all
	within 1100ms event RESOURCE_TIMEOUT

story a watchdog covers a start whose isolation has not been checked yet (K26)
	a parkable group; give r1 parks_only_checked=yes; start; the network fails for 1s
	event GROUP_PARKED
	a parkable group; give r1 parks_only_checked=yes start_timeout_us=1min; set slow_start[n0]={r1}
	boot with kernels and a stall timeout of 1s; within 5s n0.r1 = RESOURCE_STARTING; wait 100ms
	the network fails for 100ms; no event GROUP_PARKED

story a start that ends while its group is parked is announced when the group resumes
	r1 is starting with failover_delay_us=0; the network fails for 1s; r1 succeeds on n0; wait 1s
	no event GROUP_ONLINE; restore all; within 200ms event GROUP_ONLINE; nothing was restarted

story a start that fails while its group is parked is repeated, and is no failure
	r1 is starting with failover_delay_us=0; the network fails for 1s; r1 fails on n0
	clear slow_start; wait 1s; starts = 0
	restore all; within 200ms g0 on n0; no event GROUP_FAILED

story an owner that is absent during a start keeps its group for failover_delay
	r1 is starting with failover_delay_us=1s; isolate n0; wait 500ms; reconnect n0; wait 200ms
	r1 succeeds on n0; wait 10ms; g0 is online on n0; nothing was restarted

story an address is started again after the loss of the lease, and nothing starts meanwhile (G1, G29)
	a parkable group; set slow_start[n0]={r0}
	boot with kernels and a stall timeout of 1s; within 5s n0.r0 = RESOURCE_STARTING; wait 10ms
	clear starts slow_start; the network fails for 1s; n0.r0 = RESOURCE_OFFLINE; starts = 0
	restore all; within 200ms g0 on n0; starts = 2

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

story every node knows that a group is down for an upgrade, and the group stays (G98)
	a parkable group; start; n0 gets UPGRADE resource=r1 phase=UPGRADE_RUNNING; wait 100ms
	during 30s n0.g0.upgrading and n1.g0.upgrading and n2.g0.upgrading
	n0 gets UPGRADE resource=r1 phase=UPGRADE_NONE; wait 100ms
	not n0.g0.upgrading; not n1.g0.upgrading; g0 on n0; nothing was restarted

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

story repeated short losses of the lease are reported with the timer that would end them (L22)
	a parkable group with failover_delay_us=30s; start
	for time in 20s 100ms 1500ms: isolate n0; wait $time; reconnect n0; wait 1s
	no event LEASE_UNSTABLE
	for time in 100ms 100ms: isolate n0; wait $time; reconnect n0; wait 1s
	event LEASE_UNSTABLE once; last LEASE_UNSTABLE has arg[2] 2s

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

story a witness without the cluster key vouches by its label (WT5)
	a parkable group; give n2 keyless=yes; set on_disk[n2]=no; start; the network fails for 1s
	restore n0 n2; within 1s g0 on n0; nothing was restarted
	a parkable group; give n2 keyless=yes; set on_disk[n2]=no; start; the network fails for 1s; power off n2; boot n2
	restore n0 n2; within 1s g0 on n0; no event GROUP_UNPARKED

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

story a restarted node does not vouch, but the word of one other node is enough (L31)
	a parkable group; start; the network fails for 1s; power off n2; boot n2
	restore n0 n2; within 1s g0 on n0; no event GROUP_UNPARKED
	a parkable group; start; the network fails for 1s; power off n2; boot n2
	restore all; within 1s g0 on n0; nothing was restarted

story the owner's own word is not needed (L31)
	a parkable group with failover_delay_us=5s; start; the network fails for 1s
	power off n2; boot n2; restore n1 n2; wait 1s; event FAILOVER_DELAYED
	restore all; within 200ms g0 on n0; nothing was restarted

story the previous release vouches only for the groups that it would park itself (L35)
	for hashed in yes no
		a parkable group with parking_hashed=$hashed; set previous_release[n1]=yes previous_release[n2]=yes
		start; the network fails for 1s; restore all; wait 1s; g0 on n0
		seen[EVENT_GROUP_UNPARKED] = $hashed

story nothing is parked before the lease reaches the view of a previous release (L35)
	for previous,parked in no,1 yes,0
		cluster of 3; give g0 park_timeout_us=1min; configure lease_us=500ms; start
		n0 requests GROUP_MOVE of g0 to n2 -> ACCEPTED; g0 on n2; set previous_release[n1]=$previous
		isolate n2; within 1s n0.view.members = {n0,n1}
		isolate n0; restore n1 n2; within 200ms n2.view.members = {n1,n2}
		wait 3s; event LEASE_EXPIRED; event GROUP_PARKED $parked times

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
	each n in n0 n2: predict_stop_risk($n) = RISK_IN_TRANSITION

# ---- groups that are not parked ----

define a watched group [with $settings...]
	a parkable group with park_timeout_us=0 needs_watchdog=yes $settings
	configure lease_margin_us=5s; give r1 stop_timeout_us=1min
define start with slow stops: start; wait 6s; clear events; set slow[n0]={r1}

story a node that is back in time gets a lease, and so feeds its watchdog, during its stop (L36)
	for other in n0 n1
		a watched group; start with slow stops; isolate n0 $other; wait 2s
		n0.g0.state = GROUP_STOPPING; not n0.offline_or_contained
		restore all; within 200ms n0 is leased; during 10s starts = 0
		r1 succeeds on n0; within 100ms g0 on n0; starts = 2

story other nodes tell a group that stops without a lease from one that is parked (L36)
	for unfiltered,state in yes,GROUP_STOPPING no,GROUP_PARKED
		a parkable group with failover_delay_us=30s; a second group with park_timeout_us=0
		give r1 stop_timeout_us=1min; start; set slow[n0]={r1,r2}
		n0 gets PREREQ prereq=PREREQ_WARNING unfiltered=$unfiltered text=""
		the network fails for 1s; restore all; wait 500ms; not n0 is leased
		n0.g0.state = $state; n1.g0.state = $state

story a stop outlasts repeated losses of the lease (L36)
	a watched group; start with slow stops
	for time in 1..3: the network fails for 1s; restore all; within 200ms n0 is leased; wait 100ms

story a stop delays the lease if the group has run elsewhere, even if it has returned (L8, L36)
	a watched group; start with slow stops; isolate n0; within 6s g0 on n1
	power off n1; reconnect n0; during 8s not n0 is leased
	r1 succeeds on n0; within 1s g0 on n0

story a stop delays the lease if nobody vouches (L8, L36)
	a watched group; start with slow stops; the network fails for 1s; power off n2; boot n2
	restore n0 n2; during 2s not n0 is leased

story a stop that began under the lease delays the next lease (G17, L36)
	a watched group; start with slow stops; n0 requests GROUP_STOP of g0 -> ACCEPTED
	the network fails for 1s; restore all; during 2s not n0 is leased

story the wait for a watched owner does not delay the takeover (L34, W3)
	a watched group; start with slow stops; n0 loses power; during 5s not g0 on n1
	within 100ms g0 on n1

story a parked group that has to stop needs no watchdog until its stop fails (W2)
	a parkable group with park_timeout_us=1s; start; set slow[n0]={r1}; the network fails for 2s
	n0.g0.state = GROUP_STOPPING; n0.offline_or_contained
	r1 fails on n0; wait 10ms; not n0.offline_or_contained
	a parkable group; start; set slow[n0]={r1}; the network fails for 1s
	n0 gets LEAK resource=r1 kind=LEAK_PROVEN text=""; wait 10ms; not n0.offline_or_contained

story failover_delay also waits for an owner that has to stop its group (L34, L37)
	a parkable group with park_timeout_us=0 failover_delay_us=3s; start
	n0 loses power; within 3100ms g0 on n1; reconnect n0; boot n0; wait 1s; clear starts
	isolate n1; wait 2s; starts = 0; reconnect n1; within 200ms g0 on n1; starts = 2

story a group that has stopped in an outage of all nodes starts again in place (L37)
	a parkable group with park_timeout_us=0; start
	n0 loses power; within 100ms g0 on n1; reconnect n0; boot n0; wait 1s
	the network fails for 1s; restore all; within 200ms g0 on n1

story the start after a stop that has outlasted the lease waits for other groups (G13, L36)
	a watched group; a second group with start_after=[g0] start_wait_us=1min
	start with slow stops; set slow[n0]={r1,r2}; the network fails for 1s
	restore all; within 200ms n0 is leased; wait 100ms; clear starts
	r2 succeeds on n0; during 1s starts = 0
	r1 succeeds on n0; within 100ms g1 on n0; g0 on n0

story a stop that outlasts the lease is not followed by a start in maintenance mode (L36, O1)
	for owner in n0 n1
		a watched group; start; wait 6s; n0 requests GROUP_MOVE of g0 to $owner; g0 on $owner
		n1 requests CLUSTER_SUSPEND -> ACCEPTED; set slow[$owner]={r1}; clear starts
		the network fails for 1s; restore all; within 200ms $owner is leased; wait 100ms
		r1 succeeds on $owner; during 1s starts = 0
		n1 requests CLUSTER_RESUME -> ACCEPTED; g0 on $owner

story a stop that outlasts the lease and fails is not followed by a start (G15, L36)
	a watched group; give r1 reset_if_blocking=yes; start with slow stops; clear starts
	the network fails for 1s; restore all; within 200ms n0 is leased; wait 100ms
	set stuck[n0]={r1}; clear slow; r1 fails on n0; during 1s starts = 0
	within 1min event FINAL_ACTION

story a group that restarts in place does not fail back from the node that it was moved to (G9, L37)
	a parkable group with park_timeout_us=0 failback=yes; start
	n0 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; wait 1s; g0 on n1; clear starts
	the network fails for 1s; restore all; wait 5s; starts = 2
