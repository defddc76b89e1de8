# SPDX-License-Identifier: GPL-3.0-or-later
# Stops that hang or fail (docs/design/disk-paths.md). r0 is the disk, and r1 its service.
use monitors
include tests/stories/incomplete_stop.h

define a disk and its service
	two plain groups
	for r in r0..r1: give $r stop_timeout_us=1min
	start all

story the disk is due to stop while its service still hangs
	a disk and its service; not must_stop(n0, r0); set slow[n0]={r1}
	n1 requests GROUP_STOP of g0 -> ACCEPTED; n0.r0 = RESOURCE_ONLINE
	must_stop(n0, r0); not must_stop(n1, r0)
	# A later command starts the group again, so I/O queueing is restored.
	n1 requests GROUP_START of g0 -> ACCEPTED; not must_stop(n0, r0)

story the disk is due to stop when it has failed, but not when only the service has
	a disk and its service; set slow[n0]={r1}
	r1 ends on n0; wait a moment; n0.r1 = RESOURCE_STOPPING; not must_stop(n0, r0)
	r0 ends on n0; wait a moment; must_stop(n0, r0)

# Here r1 is the disk, and r0 the LUKS mapping below it.
story the stop of a disk lasts until the resources below it have stopped (E15)
	for stop,target in GROUP_STOP,g0 RESOURCE_STOP,r0
		a disk and its service; set slow[n0]={r0}
		n1 requests $stop of $target -> ACCEPTED; n0.r1 = RESOURCE_OFFLINE
		must_stop(n0, r1); not must_stop(n1, r1); not must_stop(n0, r3)
		r0 succeeds on n0; wait a moment; not must_stop(n0, r1)

story a failed stop is retried after a start command, when the disk below it has failed
	a disk and its service; set stuck[n0]={r1}
	n1 requests GROUP_STOP of g0; n1.g0.state = GROUP_STOP_FAILED
	r0 ends on n0; n1 requests GROUP_START of g0 -> ACCEPTED
	wait 31s; n0.r1 = RESOURCE_STOP_FAILED
	set stuck[n0]={}; within 31s n1.g0.state = GROUP_ONLINE

story a node that was lost is unconfirmed until it is back and has stopped the disk
	a disk and its service; unconfirmed(n0, r0) = 0; unconfirmed(n1, r0) = {n0}
	isolate n0; within 2s g0 on n1; unconfirmed(n1, r0) = {n0}; unconfirmed(n0, r0) = {n1,n2}
	n1 requests GROUP_STOP of g0 -> ACCEPTED; unconfirmed(n1, r0) = {n0}
	kill n0; reconnect n0; boot n0; within 5s unconfirmed(n1, r0) = 0

define a stop fails on n0, whose group has $settings...
	two plain groups; give g0 $settings; start all; set stuck[n0]={r1}
	n1 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; within 1s n0.r1 = RESOURCE_STOP_FAILED

story a group fails over once the watchdog has reset the node on which its stop failed (Q4)
	a stop fails on n0, whose group has needs_watchdog=yes; during 2s not g0 on n1
	power off n0; within 2s g0 on n1

story without a watchdog, a failed stop blocks the group after the lease has expired (Q4)
	a stop fails on n0, whose group has needs_watchdog=no; power off n0; during 2s not g0 on n1

story a watchdog that has failed its check does not end a failed stop (Q4, W6)
	a stop fails on n0, whose group has needs_watchdog=yes
	n0 gets PREREQ group=g0 prereq=PREREQ_MISSING text="x"; wait 100ms
	power off n0; during 2s not g0 on n1

story a group leaves a node whose watchdog has failed, once a protected node can take it (W6)
	two plain groups; give g0 needs_watchdog=yes; start all
	for n in n1 n2: $n gets PREREQ group=g0 prereq=PREREQ_MISSING text="x"
	wait 100ms; n0 gets PREREQ group=g0 prereq=PREREQ_LEASE_UNENFORCED text="x"
	during 2s g0 on n0; n1 gets PREREQ group=g0 prereq=PREREQ_OK; within 2s g0 on n1

story a node that left cleanly is confirmed
	a disk and its service; n1 requests NODE_STOP for n0 -> ACCEPTED
	within 2s g0 on n1; wait 1s; unconfirmed(n1, r0) = 0

story a failure is not blamed on the command that moved the group earlier
	a disk and its service; n1 requests GROUP_MOVE of g0 to n1 -> ACCEPTED; within 1s g0 on n1
	wait 1s; for time in first second: wait 50ms; r1 ends on n1
	stop_cause() = CAUSE_FAILURE

story a handover is not blamed on a monitor
	a disk and its service; wait 1s
	n0 gets STORAGE group=g0 access=STORAGE_LOST silent_us=0; within 12s g0 on n1
	stop_cause() = CAUSE_LINK

# ---- E13: the watchdog resets a node whose failed stop blocks a takeover ----

define a reserved disk that will not stop
	two plain groups; give r0 reset_if_blocking=yes; start all; wait 1s; set stuck[n0]={r0}

story the node is reset when the stop fails again after 30 s
	a reserved disk that will not stop; n1 requests GROUP_MOVE of g0 to n1
	wait 29s; power[n0] = FINAL_NONE; wait 2s; power[n0] = FINAL_WATCHDOG_RESET
	wait 61s; event FINAL_ACTION once; n1.r0 = RESOURCE_OFFLINE

story an obstacle that passes costs no reset
	a reserved disk that will not stop; n1 requests GROUP_MOVE of g0 to n1
	wait 20s; set stuck[n0]={}; within 11s g0 on n1; power[n0] = FINAL_NONE

story a group that is to stay stopped costs no reset
	a reserved disk that will not stop; n1 requests GROUP_STOP of g0
	wait 61s; n0.r0 = RESOURCE_STOP_FAILED; power[n0] = FINAL_NONE

story the reset waits until another node could take the group
	a reserved disk that will not stop; n1 requests GROUP_MOVE of g0 to n1; wait 1s
	for n in n1 n2: $n gets PREREQ group=g0 prereq=PREREQ_MISSING text="no path"
	wait 61s; power[n0] = FINAL_NONE
	n1 gets PREREQ group=g0 prereq=PREREQ_OK; wait 31s; power[n0] = FINAL_WATCHDOG_RESET
