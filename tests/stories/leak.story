# SPDX-License-Identifier: GPL-3.0-or-later
# Isolated resources that can bypass the lease filter (rules K23 and Q7). r1 is the service.
use fencing
use requests
include tests/stories/leak.h
include tests/stories/predict.h

define $n finds a leak $kind: $n gets LEAK resource=r1 kind=LEAK_$kind text="docker"
define a running group [with $settings...]
	cluster of 3; give g0 autostart=yes $settings; boot all; within 5s g0 on n0; wait 500ms
	clear events; clear starts n_stopped
define a group with a $kind leak: a running group; n0 finds a leak $kind; wait 100ms
condition the leak is $kind: each n in all: $n.g0.desired.leak = LEAK_$kind

story a leak stops nothing, but rules out a takeover by lease alone
	for kind in TEMPORARY PROVEN
		a group with a $kind leak; n0 finds a leak $kind; wait 1s; the leak is $kind
		starts = 0; n_stopped = 0; event LEAK_FOUND once
		predict(LOSS_CRASH, n0).outage = OUTAGE_UNCONFIRMED
		predict(LOSS_CLEAN_STOP, n0).node = n1; predict(LOSS_CRASH, n1).node = n0
		power off n0; during 5s g0 nowhere; n1.g0.may_run_on = n0
		n2 requests GROUP_CLEAR_LEAK of g0 -> NOT_CONFIRMED_DOWN
		n2 requests GROUP_START of g0; g0 nowhere
		n2 requests FENCE_CONFIRM for n0 -> ACCEPTED; g0 on n1

story a node with a fence device is fenced for a group with a leak
	3 nodes that fence with takeover=TAKEOVER_LEASE fence_tie=no; n0 finds a leak PROVEN; wait 100ms
	predict(LOSS_CRASH, n0).node = n1; isolate n0; within 5s g0 on n1; 1 power-off in total

story a watchdog that the group needs anyway covers the leak
	a running group with needs_watchdog=yes; n0 finds a leak PROVEN; wait 100ms
	predict(LOSS_CRASH, n0).node = n1; power off n0; within 2s g0 on n1

story the group continues when its owner returns or leaves
	a group with a PROVEN leak; power off n0; wait 2s; boot n0; within 2s g0 somewhere
	a group with a PROVEN leak; n0 leaves; within 2s g0 on n1

story an absent standby does not block the group
	a group with a PROVEN leak; power off n2; wait 1s
	n0 requests GROUP_MOVE to n1 -> ACCEPTED; g0 on n1

story a node that has stopped the group does not block it
	a group with a PROVEN leak; n1 requests GROUP_STOP of g0 -> ACCEPTED; power off n0; wait 1s
	n1 requests GROUP_START of g0 -> ACCEPTED; g0 on n1

story a proven leak outlasts a restart and follows the group
	a group with a PROVEN leak; r1 ends on n0; wait 1s; the leak is PROVEN
	n0 requests GROUP_MOVE to n1 -> ACCEPTED; power off n1; during 3s g0 nowhere

story the block outlasts a reboot of all other nodes
	for kind in TEMPORARY PROVEN
		a group with a $kind leak; power off n0; wait 1s
		for n in n1 n2: power off $n
		for n in n1 n2: boot $n
		during 10s g0 nowhere; n1 requests FENCE_CONFIRM for n0 -> ACCEPTED; within 2s g0 on n1

story a proven leak is cleared by command, once the check passes
	a group with a PROVEN leak; n1 requests GROUP_CLEAR_LEAK of g0 -> UNMET_PREREQ
	n0 finds a leak NONE; wait 1s; the leak is PROVEN
	n1 requests GROUP_CLEAR_LEAK of g0 -> ACCEPTED; the leak is NONE; starts = 0
	n1 requests GROUP_CLEAR_LEAK of g0 -> NOTHING_TO_DO; power off n0; within 1s g0 on n1

story a temporary leak ends with its cause, or with the instance
	a group with a TEMPORARY leak; n0 finds a leak NONE; wait 100ms; the leak is NONE
	a group with a TEMPORARY leak; n0 requests GROUP_MOVE to n1 -> ACCEPTED; the leak is NONE

story a proven leak is stored although the service has stopped before it could be reported
	a running group; n0 requests GROUP_MOVE to n1 -> ACCEPTED
	isolate n1; n1 finds a leak PROVEN; wait 2s; reconnect n1; wait 2s; the leak is PROVEN

story the report of an absent owner counts if its coordinator did not store it
	cluster of 5; boot all; within 5s g0 on n0; wait 500ms; n0 requests GROUP_MOVE to n1 -> ACCEPTED
	power off n0; n1 finds a leak PROVEN; wait 2ms; n2.g0.desired.leak = LEAK_NONE
	power off n1; during 3s g0 nowhere

story heartbeats carry every feature bit that version 0.11.0 reads (O9)
	a running group; has_all_feature_bits(n1,n0)
