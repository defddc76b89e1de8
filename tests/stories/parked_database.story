# SPDX-License-Identifier: GPL-3.0-or-later
# A primary database that outlasts its node's lease (docs/design/parking.md, L40).
use bpf_cluster
use volumes

define started
	a volume on 3 nodes with 1 witness; give g0 park_timeout_us=10s
	boot with kernels and a stall timeout of 1s; wait 3s; g0 is online on n0
	DRBD of n0 reports database.primary=yes in_sync={n0,n1}
	give v0 database=yes; for n in all: $n is reconfigured
	wait 1s without DRBD; clear events; clear starts n_stopped

story the primary continues after an outage of all nodes
	started; isolate all; wait 5s without DRBD; event GROUP_PARKED
	restore all; wait 500ms without DRBD; g0 is online on n0; starts = 0; n_stopped = 0

story a primary without its filter is demoted
	started; n0 gets PREREQ group=g0 unfiltered=yes
	isolate all; wait 1s without DRBD; no event GROUP_PARKED; not n0 runs r0

story blocked commits do not extend park_timeout
	started; isolate all; DRBD of n0 reports frozen=yes; wait 12s without DRBD
	last PARKING_ENDED has arg[0] PARK_END_TIMEOUT
