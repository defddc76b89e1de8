# SPDX-License-Identifier: GPL-3.0-or-later
# Two nodes change their takeover mode online (rule J9), and one of them is lost during the change.
use fencing
include tests/stories/takeover.h

# The arbiter is never reachable in these scenarios. Fence devices are configured in both modes.
define switch to arbiter: configure takeover=TAKEOVER_LEASE fence_tie=no arbiter=yes
define switch to fencing: configure takeover=TAKEOVER_FENCE fence_tie=yes arbiter=no

define two nodes that use $takeover
	fencing cluster of 2 with config_hash=0x100 safety_hash=0x100; switch to $takeover
	give r0 name="r0"; give r1 name="r1"; bring it up

define the next configuration uses $takeover
	configure config_hash=0x200 safety_hash=0x200; switch to $takeover
define both get ready
	for n in all: $n gets CONFIG_READY hash=0x200 changes_members=yes changes_takeover=yes
	wait 100ms
define $n proposes it: $n submits CONFIG with value=0x200
define $n switches mode: $n is reconfigured; call check_core $n

# Both nodes agree on the change, but neither has switched to the new mode yet.
define two nodes agree to go from $former to $next
	two nodes that use $former; the next configuration uses $next
	both get ready; n0 proposes it; wait 100ms; reply ACCEPTED

story without a failure, the mode changes with no move and no fencing
	for former,next in fencing,arbiter arbiter,fencing
		two nodes agree to go from $former to $next
		n1.cluster.desired.changes_members; n1.cluster.desired.changes_takeover
		n0 switches mode; wait 200ms; n0.cluster.desired.changes_takeover
		n1 switches mode; wait 300ms; not n0.cluster.desired.changes_takeover
		each n in all: not $n.cluster.desired.changes_members
		g0 on n0; starts = 0; no power-off

story the coordinator's use of the new mode confirms the command if its reply is lost
	two nodes that use arbiter; the next configuration uses fencing; both get ready
	n1 proposes it; within 100ms n1.cluster.desired.changes_members
	set lose[n0][n1]=yes; within 100ms applied[n0] > 0; reply NONE
	n0 switches mode; set lose[n0][n1]=no no_answers[n0]=yes
	wait 50ms; reply ACCEPTED

define n0 is lost: isolate n0; power off n0; wait 300ms
define n1 switches it off and takes over: within 5s g0 on n1; shots() > 0

story the survivor fences and takes over after both nodes have changed the mode
	for former,next in fencing,arbiter arbiter,fencing
		two nodes agree to go from $former to $next
		n0 switches mode; wait 20ms; n1 switches mode
		n0 is lost; n1 switches it off and takes over

story a survivor that still uses fencing fences its peer and takes over
	two nodes agree to go from fencing to arbiter; n0 switches mode
	n0 is lost; n1 switches it off and takes over

story a survivor that still uses the arbiter fences and takes over after its own change
	two nodes agree to go from arbiter to fencing; n0 switches mode
	n0 is lost; n1 switches mode # n1 can fence only once it has switched
	n1 switches it off and takes over

# One half of the cluster has kept quorum through the quorum disk, and could do so again under the
# old configuration.
story the new configuration waits until the other half is confirmed down (J3)
	fencing cluster of 2 with fence_tie=no config_hash=0x100 safety_hash=0x100
	configure disk_timeout_us=100ms stall_timeout_us=100ms interval_us=5ms; bring it up
	the devices of n1 fail; let life = n1.incarnation; both get ready
	set disk_slow[n1]=yes # n1 will be lost before the record is on its disk
	n0 proposes it; wait 10ms; power off n1; wait 5s
	n0.view.members = {n0}; g0 on n0; n0.cluster.desired.changes_members; applied[n0] = 0
	n0 gets FENCED node=n1 incarnation=life; wait 100ms
	applied[n0] = 1; apply_hash[n0] = 0x200

condition it is refused: check_member_change(n0) = -EINVAL

story some takeover changes are rejected while groups run
	two nodes that use fencing; the next configuration uses arbiter; check_member_change(n0) = 1
	give n1 n_fence_levels=0; it is refused # takeover by fencing requires a device for each node
	give n1 n_fence_levels=2 votes=0; configure arbiter=no; it is refused
	give n1 votes=1; configure disk_timeout_us=config.timeout_us; it is refused

# ---- a change of the margin for watchdogs (J11) ----

define three nodes agree to lengthen the margin
	cluster of 3; configure config_hash=0x100 safety_hash=0x100 takeover=TAKEOVER_LEASE
	give r0 name="r0"; give r1 name="r1"; boot all; within 5s g0 on n0; wait 500ms
	configure config_hash=0x200 safety_hash=0x200 lease_margin_us=3s
	both get ready; n0 proposes it; wait 100ms; reply ACCEPTED

story a lease that expires during a change of the margin allows no takeover
	three nodes agree to lengthen the margin; let life = n0.incarnation
	n0 switches mode; n0 is lost; n1 switches mode; n2 switches mode
	wait 10s; g0 nowhere; n1.cluster.desired.changes_takeover
	n1 gets FENCED node=n0 incarnation=life; within 5s g0 on n1
	within 1s not n1.cluster.desired.changes_takeover

story the longer margin also applies to the grants that were made before the change
	three nodes agree to lengthen the margin
	n1 switches mode; grant_wait_us(n1,n0) > 3s

story the margin changes without a move
	three nodes agree to lengthen the margin; set starts=0
	for n in all: $n switches mode; wait 100ms
	wait 300ms; not n0.cluster.desired.changes_members; g0 on n0; starts = 0
