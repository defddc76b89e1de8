# SPDX-License-Identifier: GPL-3.0-or-later
# Compares the predictor (G95), the simulation (G96) and the cluster. Each call of predict() also
# checks that the simulation agrees.
include tests/stories/predict.h
use fencing

story a group does not fail over without the group that it waits for (G13, Q7)
	cluster of 3; add group g1 like g0; give g0 start_after=[g1] start_wait_us=1s
	give r1 group=g1 n_deps=0; boot all; within 5s g0 on n0; predict(LOSS_CRASH, n0).node = n1
	n0 gets LEAK resource=r1 kind=LEAK_PROVEN text="docker"; wait 100ms
	predict(LOSS_CRASH, n0).waits_for = g1; predict(LOSS_CLEAN_STOP, n0).node = n1
	power off n0; not within 2s g0 on n1

story a node that has left needs no fencing when another node stops (Q4)
	fencing cluster of 5; bring it up; n4 leaves; wait 200ms; power off n4
	for n in n0..n3: $n gets FENCE_CHECK target=n4 check=FENCE_CHECK_ERROR
	wait 200ms; predict(LOSS_CLEAN_STOP, n0).node = n1; n0 leaves; within 1s g0 on n1

story only the simulation counts on a retry (G20)
	cluster of 3 with 1 witness; boot all; within 5s g0 on n0
	set fail_start[n1]=yes; n0 requests GROUP_MOVE of g0 to n1; g0 on n0; clear fail_start
	predict(LOSS_CRASH, n0).outage = OUTAGE_FAILED_BEFORE; simulate(LOSS_CRASH, n0, 1min) = n1
	power off n0; not within 9s g0 on n1; within 2s g0 on n1

story in manual mode, a group fails over from the node without the vote (V18)
	cluster of 2; configure manual_mode=yes; add group g1 like g0; give r1 group=g1 n_deps=0
	boot all; within 5s g0 on n0; wait 1s; n0 submits GROUP_MOVE of g0 to n1; wait 1s; g0 on n1
	n0.cluster.desired.voters = {n0}
	predict(LOSS_CRASH, n1).node = n0; simulate(LOSS_CRASH, n1, 1min) = n0
	predict(LOSS_CLEAN_STOP, n1).node = n0
	power off n1; within 2s g0 on n0

story in manual mode, a group moves from the node with the vote only if that stops cleanly (V18)
	cluster of 2; configure manual_mode=yes timeout_us=100ms lease_us=120ms
	boot all; within 5s g0 on n0; wait 1s
	predict(LOSS_CRASH, n0).outage = OUTAGE_NO_MAJORITY; predict(LOSS_CLEAN_STOP, n0).node = n1
