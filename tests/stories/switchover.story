# SPDX-License-Identifier: GPL-3.0-or-later
# Planned actions on groups with replicated data (G80), and the retry on an in-sync standby (G81).
use volumes

define a running volume
	a volume on 3 nodes with 1 witness; configure failure_expiry_us=1min; give g0 failover_limit=5
	boot all; wait 3s; g0 is online on n0

story the owner is not stopped while the other replica has not reported
	a running volume; g0.switchover = SWITCHOVER_SAFE; g0.standbys_in_sync = {n1}
	DRBD of n1 reports state=REPLICA_UNKNOWN; wait 100ms without DRBD
	g0.switchover = SWITCHOVER_NOT_IN_SYNC
	for kind in STOP SHUTDOWN REBOOT: request NODE_$kind for n0 -> STALE_REPLICA
	request NODE_STOP for n0 with ratio=1 -> ACCEPTED

story the owner is not stopped while the other replica is absent
	a running volume; power off n1; wait 1s; request NODE_STOP for n0 -> STALE_REPLICA

story a replica on a node in standby cannot take over
	a running volume; request NODE_STANDBY for n1 -> ACCEPTED
	g0.switchover = SWITCHOVER_NOT_IN_SYNC

story a planned action waits for the standby's copy of the failover slots (U43)
	a running volume; give v0 database=yes; for n in all: $n is reconfigured
	wait 100ms without DRBD; g0.switchover = SWITCHOVER_SAFE
	DRBD of n0 reports database.primary=yes database.has_slots=yes
	wait 100ms without DRBD; g0.switchover = SWITCHOVER_NOT_IN_SYNC; g0.without_slots = {n1}
	request GROUP_MOVE of g0 to n1 -> STALE_REPLICA
	for kind in STOP STANDBY: request NODE_$kind for n0 -> STALE_REPLICA
	DRBD of n1 reports database.has_slots=yes
	wait 100ms without DRBD; g0.switchover = SWITCHOVER_SAFE

story a standby is a successor if it has space, and a reserve if it is out of service (U38, U45a)
	a running volume; give v0 database=yes; for n in all: $n is reconfigured
	DRBD of n0 reports database.primary=yes
	wait 100ms without DRBD; g0.successors = {}
	DRBD of n1 reports database.has_space=yes
	wait 100ms without DRBD; g0.successors = {n1}; request NODE_STANDBY for n1 -> ACCEPTED
	wait 100ms without DRBD; g0.successors = {}; n0.v0.out_of_service = {n1}; n0.v0.reserves = {}
	DRBD of n1 reports database.readable=yes
	wait 100ms without DRBD; n0.v0.reserves = {n1}

story an in-sync standby takes over at once despite an earlier failure
	a running volume
	r1 is lost on n0
	wait 1s; g0 is online on n1; g0.desired.failovers = 1
	r1 is lost on n1
	wait 1s; g0 is online on n0

story an in-sync standby with an earlier failure replaces a lost node at once
	a running volume
	r1 is lost on n0
	wait 1s; g0 is online on n1; power off n1; wait 2s; g0 is online on n0

define a clone that is $kind
	cluster of 3 with 1 witnesses; give r0 address=no everywhere=yes replication=REPLICATION_$kind
define later: wait 2s without DRBD
define the instance on $n is up: $n gets UNMANAGED resource=r0 unmanaged=UNMANAGED_STANDBY; later
define $n reports $prereq: $n gets PREREQ group=g0 prereq=PREREQ_$prereq; later

story a clone moves only to an instance that runs and is in sync
	a clone that is CHECKED; boot all; later; later; g0 is online on n0
	request GROUP_MOVE of g0 to n1 -> STALE_REPLICA
	the instance on n1 is up; n1 reports MISSING; request NODE_STOP for n0 -> STALE_REPLICA
	n1 reports OK; request NODE_STOP for n0 -> ACCEPTED

story a clone without a replication check moves only by force
	a clone that is UNVERIFIED; boot all; later; later; the instance on n1 is up
	request GROUP_MOVE of g0 -> STALE_REPLICA; request NODE_STOP for n0 -> STALE_REPLICA
	request GROUP_MOVE of g0 to n0 -> NOTHING_TO_DO
	n2 requests GROUP_MOVE of g0 to n1 with ratio=1 -> ACCEPTED; later; g0 is online on n1

story a failback waits for a verified replica
	for kind,node in CHECKED,n0 UNVERIFIED,n1
		a clone that is $kind; give g0 failback=yes; boot all; later; later
		power off n0; later; boot n0; later; later; g0 is online on n1
		the instance on n0 is up; g0 is online on $node

story a later timeline counts only if it descends from the acknowledged position (U29)
	for parent,end,timeline,offset in 2,500,3,900 2,499,2,499 1,800,1,800 0,0,1,0
		a running volume; give v0 database=yes; for n in all: $n is reconfigured
		DRBD of n0 reports database.primary=yes acknowledged.timeline=2 acknowledged.lsn=500
		wait 100ms without DRBD; DRBD of n0 reports database.primary=no
		wait 100ms without DRBD
		DRBD of n1 reports applied_directive=directive[n1].number database.position.timeline=3 \
			database.position.lsn=900 history.ends[0].timeline=$parent history.ends[0].lsn=$end
		wait 100ms without DRBD; n2.v0.on[n1].database.position.timeline = $timeline
		n2.v0.on[n1].database.position.lsn = $offset
		if $timeline < 3: n2.v0.up_to_date != {n0,n1} and n2.v0.up_to_date != {n1}

define a database whose demotion is not reported yet
	a running volume; DRBD of n0 reports database.primary=yes in_sync={n0,n1}
	give v0 database=yes; for n in all: $n is reconfigured
	later; DRBD of n0 reports applied_directive=directive[n0].number
	request GROUP_STOP of g0 -> ACCEPTED; later; request GROUP_START of g0 to n0 -> ACCEPTED; later

story a report from before the stop does not replace the comparison of positions (U29)
	a database whose demotion is not reported yet; not n0 runs r0
	DRBD of n0 reports promoted={} database.primary=no applied_directive=directive[n0].number
	later; not n0 runs r0

story a database that is still the primary after a stop starts without a comparison (U29)
	a database whose demotion is not reported yet
	DRBD of n0 reports applied_directive=directive[n0].number
	later; g0 is online on n0

story an unplugged owner does not take the quorum disk and make the other replica stale (X10b)
	a volume on 2 nodes; configure disk_timeout_us=1s interval_us=5ms; add group g1 like g0
	boot all; wait 5s; g0 is online on n0; clear events
	cut n0 n1; the replicas disconnect; n0 gets PREREQ group=g0 prereq=PREREQ_NO_LINK
	during 3s not n0 writes standalone; g0 is online on n1
