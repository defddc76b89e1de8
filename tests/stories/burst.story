# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# Short bursts of packet loss without any node failure, with a `detection_time` of 250 ms.
use bpf_cluster

define three nodes with heartbeats every $interval
	cluster of 3
	configure interval_us=$interval timeout_us=250ms lease_us=300ms lease_margin_us=15ms
	boot with kernels and a stall timeout of 5s
	for n in n1 n2: wait 17ms; boot $n # staggered starts
	settle; clear events

condition $n is among $set: ($set & {$n})

# These nodes neither send nor receive during the burst.
define a burst hits $set
	for n in all: if $n is among $set: isolate $n
	wait 175ms; restore all

# Repeats the test, starting the first burst at a different point of the heartbeat interval each
# time.
define bursts at $lost do no harm while $still stand still in $phases phases
	let phase = 0
	while phase < $phases
		three nodes with heartbeats every 50ms; wait (phase * 50ms / $phases)
		for n in all: if $n is among $still: freeze $n
		for time in 1..3: a burst hits $lost; during 150ms n0 holds the group
		for n in all: if $n is among $still: thaw $n
		during 1s n0 holds the group; no event NODE_UNREACHABLE VIEW_ACCEPTED LEASE_EXPIRED
		let phase = (phase + 1)

story bursts of loss lead to no failover
	for lost in {n0} {n1} {n2} {n0,n1} {n0,n2} {n1,n2} {n0,n1,n2}
		bursts at $lost do no harm while {} stand still in 17 phases

# The kernels of stalled nodes must be probed again quickly, or their leases expire (K6).
story loss bursts cause no failover while daemons are stalled
	for lost in {n0} {n1} {n2} {n0,n1} {n0,n2} {n1,n2} {n0,n1,n2}
		for still in {n0} {n1} {n2} {n0,n1} {n0,n2} {n1,n2}
			bursts at $lost do no harm while $still stand still in 3 phases

# pytest: slow
story loss bursts cause no failover while daemons are stalled, in any phase
	for lost in {n0} {n1} {n2} {n0,n1} {n0,n2} {n1,n2} {n0,n1,n2}
		for still in {n0} {n1} {n2} {n0,n1} {n0,n2} {n1,n2}
			bursts at $lost do no harm while $still stand still in 17 phases

# n1 stalls twice, each time for less than `stall_timeout`. The owner stalls in between.
story two stalls are not added up
	three nodes with heartbeats every 50ms
	freeze n1; during 3s n0 holds the group
	freeze n0; during 700ms n0 holds the group
	thaw n1; during 1s n0 holds the group
	freeze n1; during 500ms n0 holds the group
	thaw n0; during 3s n0 holds the group
	thaw n1; during 1s n0 holds the group
	no event NODE_UNREACHABLE VIEW_ACCEPTED

# With synchronized heartbeats, a member receives and sends in a single wakeup. The heartbeat rate
# does not change.
story members send their heartbeats right after the coordinator
	three nodes with heartbeats every 50ms; clear sent
	for beat in 1..100
		wait for a heartbeat of n0 in steps of 50us; wait (2 * DELAY_US)
		sent[n1] = sent[n0]; sent[n2] = sent[n0]
	sent[n0] = 100
	# Without the coordinator, each member keeps its own schedule.
	freeze n0; wait 500ms; clear sent
	wait 5s; sent[n1] between 85 110

# Heartbeats use half of the link's capacity, and the link stops briefly.
story a queue on the link drains (D9)
	for interval,shortest in 25ms,40ms 50ms,80ms: for halt in $shortest..1s/80ms
		three nodes with heartbeats every $interval
		set datagram_us=1250us; during 1s n0 holds the group
		set line_free.us=(now.us + $halt); wait 10s; line_free.us <= (now.us + 50ms)
		clear events; wait 1s; no event LEASE_EXPIRED RESPONDER_DOWN
		each n in all: $n is leased

# Each heartbeat also probes the kernels, so that losing a few probes does no harm.
story a high-latency link is not mistaken for a queue
	three nodes with heartbeats every 25ms; set line_us=110ms; wait 30s; clear events
	for phase in 1..17
		set kernels().lose_probes[n0][n1]=yes; wait 75ms
		set kernels().lose_probes[n0][n1]=no; wait 507ms
	no event RESPONDER_DOWN
