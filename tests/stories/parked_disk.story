# SPDX-License-Identifier: GPL-3.0-or-later
# Parked groups with a shared disk (docs/design/parking.md, L43). n0 runs the group, whose resource
# r1 is the disk, and n2 is a witness.
use bpf_cluster
include tests/stories/incomplete_stop.h

define a group with a reserved disk [with $settings...]
	cluster of 3 with 1 witness; give g0 park_timeout_us=1min $settings; give r1 reserved=yes
define start: boot with kernels and a stall timeout of 1s; settle; clear events; clear starts n_stopped
define the network fails for $time: isolate n0 n1 n2; wait $time
define the disk answers: n0 gets RESERVATION resource=r1 held=yes sent_at.us=reading_sent_us
condition nothing was restarted: starts = 0 and n_stopped = 0
condition the watchdog is fed: n0.offline_or_contained

story the group continues while its disk shows the reservation
	a group with a reserved disk; start; readings = 0; the network fails for 100ms
	during 30s the watchdog is fed; readings = 31
	restore all; within 100ms g0 on n0; nothing was restarted; readings = 32
	wait 5s; readings = 32

story the group stops when the reservation is lost
	a group with a reserved disk; start; the network fails for 5s; set reservation_lost={n0}
	wait 1s; n0 runs none of r0 r1; last PARKING_ENDED has arg[0] PARK_END_RESERVATION

story the group resumes only on a reading that was sent in the new view
	a group with a reserved disk; start; the network fails for 500ms; set reservation_lost={n0}
	restore all; wait 200ms; no event GROUP_UNPARKED; event PARKING_ENDED; g0 on n0; starts = 2
	a group with a reserved disk; start; the network fails for 500ms; set reservation_silent={n0}
	wait 600ms; restore all; wait 200ms; the disk answers; during 500ms not n0 is leased
	the disk answers; within 50ms g0 on n0; nothing was restarted

story a disk that does not answer leaves the watchdog running from the end of the lease (W2)
	a group with a reserved disk; give r1 stop_timeout_us=1min; start
	set reservation_silent={n0} slow[n0]={r1}; isolate n0 n1 n2; within 100ms not n0 is leased
	wait 1ms; n0.awaits_reservation; during 950ms not the watchdog is fed; n_stopped = 0
	wait 60ms; n0.g0.state = GROUP_STOPPING; not n0.awaits_reservation
	the disk answers; during 5s not the watchdog is fed

story a disk that stops answering ends the feeding, also during the stop
	a group with a reserved disk; give r1 stop_timeout_us=1min; start; the network fails for 5500ms
	set reservation_silent={n0} slow[n0]={r1}; during 3s the watchdog is fed
	wait 600ms; n0.g0.state = GROUP_STOPPING; not the watchdog is fed

story the watchdog runs during the stop after park_timeout
	a group with a reserved disk with park_timeout_us=2s; start; set slow[n0]={r1}
	the network fails for 2100ms; n0.g0.state = GROUP_STOPPING; not the watchdog is fed

story an instance is thawed for its stop only while its disk shows that it has no successor (L44)
	a group with a reserved disk with park_timeout_us=2s; start; the network fails for 2100ms
	last PARKING_ENDED has arg[1] 1
	a group with a reserved disk; start; the network fails for 2s; set reservation_lost={n0}
	wait 1s; last PARKING_ENDED has arg[1] 0
	a group with a reserved disk with park_timeout_us=4s; start; the network fails for 1500ms
	set reservation_silent={n0}; wait 2600ms; last PARKING_ENDED has arg[0] PARK_END_TIMEOUT
	last PARKING_ENDED has arg[1] 0
	cluster of 3 with 1 witness; give g0 park_timeout_us=2s; start; the network fails for 2100ms
	last PARKING_ENDED has arg[1] 0

story an answer from an earlier outage does not count
	a group with a reserved disk; start; set reservation_silent={n0}; the network fails for 100ms
	let old = reading_sent_us; wait 2s; restore all; within 200ms g0 on n0; wait 1s
	the network fails for 100ms; n0 gets RESERVATION resource=r1 held=yes sent_at.us=old
	not the watchdog is fed

story a group whose disk has no path is not parked (E21)
	a group with a reserved disk; start; n0 gets STORAGE group=g0 access=STORAGE_LOST
	the network fails for 100ms; n0 runs none of r0 r1; no event GROUP_PARKED

story a group is not parked while its disk is being taken (E3)
	a group with a reserved disk; give r1 start_timeout_us=1min; set slow_start[n0]={r1}
	boot with kernels and a stall timeout of 1s; within 5s n0.r1 = RESOURCE_STARTING; wait 100ms
	the network fails for 100ms; no event GROUP_PARKED

story a successor leaves its reservation in place while the former owner is parked (E8)
	a group with a reserved disk; start; isolate n0; within 1s g0 on n1
	n0.g0.state = GROUP_PARKED; unconfirmed(n1, r1) = {n0}
