# SPDX-License-Identifier: GPL-3.0-or-later
# With takeover by lease, only the groups that no lease can stop wait for fencing (rule Q8).
use fencing
use requests
include tests/stories/predict.h

define three nodes with devices [and $settings...]
	3 nodes that fence with takeover=TAKEOVER_LEASE fence_tie=no $settings
define a group that needs fencing: three nodes with devices and g0.needs_fencing=yes

story a protected group fails over although the owner has lost power with its devices
	three nodes with devices; the devices of n0 fail; power off n0
	within 100ms g0 on n1; no power-off

story a group that needs fencing starts only when the hung owner is off
	a group that needs fencing; predict(LOSS_CRASH, n0).node = n1
	freeze n0; within 2s g0 on n1; 1 power-off in total

story such a group waits for an administrator if the devices fail
	a group that needs fencing; the devices of n0 fail; power off n0
	during 3s g0 nowhere; n1.g0.may_run_on = n0
	n1 requests FENCE_CONFIRM for n0 -> ACCEPTED; g0 on n1

story it does not hold up a protected group
	fencing cluster of 3 with takeover=TAKEOVER_LEASE fence_tie=no
	add group g1 like g0; add resource r2 like r0 with group=g1; give g0 needs_fencing=yes
	bring it up; g1 on n0; the devices of n0 fail; power off n0
	within 100ms g1 on n1; during 1s g0 nowhere

story an owner that leaves is not fenced
	a group that needs fencing; n0 leaves; within 1s g0 on n1; no power-off

story a lost standby is not fenced, but forbids a move, and cannot be removed
	a group that needs fencing; isolate n2; wait 1s; no power-off; g0 on n0
	n0 requests GROUP_MOVE to n1 -> NOT_CONFIRMED_DOWN
	for n in n0 n1: $n gets CONFIG_READY hash=0x200 changes_members=yes removes={n2}
	wait 100ms; n0 proposes 0x200 -> NOT_READY
	power off n2; n0 requests FENCE_CONFIRM for n2 -> ACCEPTED; n0 proposes 0x200 -> ACCEPTED

story a restarted member's wait does not replace the power-off (X6a)
	a group that needs fencing; the devices of n0 fail; n0 leaves; within 1s g0 on n1
	power off n0; n1 requests GROUP_STOP -> ACCEPTED; reboot n2; wait 1s
	n1 requests GROUP_START; during 1s g0 nowhere
