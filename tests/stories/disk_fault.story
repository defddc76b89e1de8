# SPDX-License-Identifier: GPL-3.0-or-later
# pytest, all cases: compute
# A dead or hung disk below a replicated volume (docs/design/volumes.md, U15a to U15c).
use bpf_cluster
use volumes

define started [with $settings...]
	a volume on 3 nodes with 1 witness; give g0 $settings
	boot with kernels and a stall timeout of 1s; wait 3s; g0 is online on n0; clear events
define an isolated group: started with lease_suffices=yes
define the disk of $n hangs: set DRBD.hung[$n]=yes slow[$n]={r0,r1}
define the disk of $n returns: set DRBD.hung[$n]=no slow[$n]={}

# ---- a dead disk (U15a) ----

story a group moves from a dead disk to the good replica
	an isolated group; set DRBD.dead[n0]=yes; wait 14s; g0 is online on n0
	the record lists {n1}
	wait 3s; g0 is online on n1; event VOLUME_DISK_DEAD once

story a group leaves a dead disk in time although the coordinator has booted after its owner
	a volume on 3 nodes with 1 witness; set ahead_us[n1]=600s; boot all; wait 3s
	request GROUP_MOVE of g0 to n1 -> ACCEPTED; wait 1s; g0 is online on n1
	set DRBD.dead[n1]=yes; wait 14s; g0 is online on n1
	wait 3s; g0 is online on n0

story a disk that is attached again in time causes no move
	an isolated group; set DRBD.dead[n0]=yes; wait 5s; set DRBD.dead[n0]=no
	wait 20s; g0 is online on n0; no event GROUP_STOPPING

story the last good replica is protected although the group runs on the other node (vol-5)
	started with failover_manual=yes; set DRBD.dead[n0]=yes; wait 20s; g0 is online on n0
	request NODE_REBOOT for n1 -> STALE_REPLICA; request NODE_STOP for n1 -> STALE_REPLICA
	request NODE_STANDBY for n1 -> STALE_REPLICA; n2.g0.last_replica = {n1}
	set DRBD.dead[n0]=no; wait 100ms; request NODE_REBOOT for n1 -> ACCEPTED

story a stale replica does not connect while the current one has no disk (vol-6)
	an isolated group; the replicas disconnect; wait 100ms; the record lists {n0}
	set DRBD.dead[n0]=yes; wait 100ms
	directive[n0].may_connect = {}; directive[n1].may_connect = {}
	set DRBD.dead[n0]=no; wait 100ms
	directive[n0].may_connect = {n1}; directive[n1].may_connect = {n0}

story the owner does not connect to a standby that has no disk (U9d)
	an isolated group; set DRBD.dead[n1]=yes; wait 100ms; the replicas disconnect; wait 100ms
	directive[n0].may_connect = {}; the record lists {n0}; g0 is online on n0
	set DRBD.dead[n1]=no; wait 100ms; directive[n0].may_connect = {n1}

story an owner without a disk reconnects to the good replica
	started with failover_manual=yes; set DRBD.dead[n0]=yes; wait 1s
	the replicas disconnect; wait 100ms; directive[n0].may_connect = {n1}

# ---- a hung disk (U15b, U15c) ----

story an isolated group is taken over although its stop hangs (vol-4)
	an isolated group; the disk of n0 hangs; wait 9s; g0 is online on n0; n0 is leased
	wait 3s; n1 runs r0 r1; n0 runs r0; not n0 is leased; event VOLUME_DISK_HUNG once
	power[n0] = FINAL_NONE; not n0 writes standalone

story the old instance stays blocked until it has stopped, also after the disk's return
	an isolated group; set DRBD.hung[n0]=yes stuck[n0]={r0,r1}; wait 12s; n1 runs r0 r1
	set DRBD.hung[n0]=no; wait 40s; not n0 is leased; not n0 writes standalone; n1 runs r0 r1
	set stuck[n0]={}; wait 62s; n0 is leased; g0 is online on n1; the record lists {n0,n1}

story a blocked node that is then switched off does not hold up a later start (Q4)
	an isolated group; set DRBD.hung[n0]=yes stuck[n0]={r0,r1}; wait 12s; n1 runs r0 r1
	power off n0; wait 1s; request GROUP_STOP of g0 -> ACCEPTED; wait 1s
	request GROUP_START of g0 on n1 -> ACCEPTED; wait 1s; g0 is online on n1

story a stall that ends in time changes nothing
	an isolated group; the disk of n0 hangs; wait 9s; the disk of n0 returns
	wait 1s; the disk of n0 hangs; wait 9s; the disk of n0 returns
	wait 20s; g0 is online on n0; no event GROUP_STOPPING VOLUME_DISK_HUNG

story the timeout ratio extends the wait for a hung disk (R7)
	an isolated group; n0 requests RATIO_SET with ratio=10 value=600s; wait 1s
	the disk of n0 hangs; wait 95s; g0 is online on n0; n0 is leased
	wait 10s; event VOLUME_DISK_HUNG once

story if both disks hang, the group waits, also when the standby's returns a little earlier
	an isolated group; the disk of n0 hangs; wait 2s; the disk of n1 hangs; wait 1min
	event VOLUME_DISK_WAIT once; the disk of n1 returns; wait 5s; the disk of n0 returns
	wait 20s; g0 is online on n0; no event GROUP_STOPPING VOLUME_DISK_HUNG

story the only in-sync replica is not given up
	an isolated group; the replicas disconnect; wait 100ms; the disk of n0 hangs; wait 1min
	n0 is leased; event VOLUME_DISK_WAIT once

story a standby whose disk hangs is no reason to stop the owner
	an isolated group; the disk of n1 hangs; wait 100ms
	request NODE_REBOOT for n0 -> STALE_REPLICA; request GROUP_MOVE of g0 to n1 -> STALE_REPLICA

story a move that was requested just before the hang is completed
	an isolated group; set slow[n0]={r0,r1}; n0 submits GROUP_MOVE of g0 to n1; wait 1s
	the disk of n0 hangs; wait 12s; n1 runs r0 r1

story a node that cannot block the group resets itself
	started with reset_action=FINAL_WATCHDOG_RESET; the disk of n0 hangs; wait 9s
	power[n0] = FINAL_NONE; wait 2s; power[n0] = FINAL_WATCHDOG_RESET; n1 runs none of r0 r1

story a group that the kernel does not block is never released
	an isolated group; n0 gets PREREQ prereq=PREREQ_WARNING unfiltered=yes text=""
	the disk of n0 hangs; wait 1min; n0 is leased; n1 runs none of r0 r1
	event VOLUME_DISK_WAIT once

condition n0 keeps the group: n0 is leased and n1 runs none of r0 r1 and no event VOLUME_DISK_HUNG

story a group that is not isolated, or has no eBPF lease filter, is never released
	started with lease_suffices=no; the disk of n0 hangs; wait 12s; n0 keeps the group
	a volume on 3 nodes with 1 witness; give g0 lease_suffices=yes; boot all; wait 3s
	the disk of n0 hangs; wait 12s; n0 keeps the group

story a unit that may have been started by hand, without isolation, is not released by the lease
	a volume on 3 nodes with 1 witness; give g0 lease_suffices=yes; give r0 start_timeout_us=1min
	set slow_start[n0]={r0}; boot with kernels and a stall timeout of 1s; wait 3s
	n0.r0 = RESOURCE_STARTING; set DRBD.left[n0]=yes; the disk of n0 hangs; wait 12s
	n0 keeps the group; event VOLUME_DISK_WAIT once

story a group with a leak is not released by the lease (K23)
	an isolated group; n0 gets LEAK resource=r1 kind=LEAK_TEMPORARY text=""
	the disk of n0 hangs; wait 12s; n0 keeps the group
	an isolated group; n0 gets LEAK resource=r1 kind=LEAK_PROVEN text=""; wait 100ms
	n0 gets LEAK resource=r1 kind=LEAK_NONE text=""
	the disk of n0 hangs; wait 12s; n0 keeps the group

story a leak prevents the release before the coordinator has recorded it (K23)
	an isolated group; n0 submits GROUP_MOVE of g0 to n1; wait 200ms; g0 is online on n1
	the disk of n1 hangs; wait 9995ms; set queue_us[n1]=20ms
	n1 gets LEAK resource=r1 kind=LEAK_PROVEN text=""; wait 200ms
	n0 runs none of r0 r1; n1 is leased; no event VOLUME_DISK_HUNG

story a slow stop after a network outage does not release the group (G3)
	an isolated group; set slow[n0]={r1}; isolate all; wait 100ms; restore all; wait 500ms
	n0.view.members = {n0,n1,n2}; n0 runs r0 r1; n1 runs none of r0 r1; not n0 is leased
	r1 succeeds on n0; wait 200ms; g0.state = GROUP_ONLINE

story a group is released only when its addresses are removed
	a volume on 3 nodes with 1 witness; give g0 lease_suffices=yes
	give r1 address=yes stop_timeout_us=1min
	boot with kernels and a stall timeout of 1s; wait 3s; the disk of n0 hangs; wait 12s
	event VOLUME_DISK_HUNG once; n1 runs none of r0 r1
	r1 succeeds on n0; wait 1s; n1 runs r0 r1

story a group in maintenance mode, or one that is being stopped, is not handed over
	an isolated group; request GROUP_SUSPEND of g0 -> ACCEPTED
	the disk of n0 hangs; wait 12s; n0 keeps the group
	an isolated group; the disk of n0 hangs; n0 submits GROUP_STOP of g0; wait 12s
	n0 keeps the group

story a sound group that could not fail over is not sacrificed
	a volume on 3 nodes with 1 witness; give g0 lease_suffices=yes
	add group g1 like g0 with failover_manual=yes; add resource r2 like r1 with group=g1 n_deps=0
	boot with kernels and a stall timeout of 1s; wait 3s; g1 is online on n0
	the disk of n0 hangs; wait 1min; n0 is leased; event VOLUME_DISK_WAIT once

story manual failover leaves the decision to the administrator
	started with lease_suffices=yes failover_manual=yes; the disk of n0 hangs; wait 1min
	n0 is leased; n0 submits GROUP_MOVE of g0 to n1; wait 12s; n1 runs r0 r1

# ---- DRBD completes no writes (U15d) ----

define DRBD of $n deadlocks: set DRBD.deadlocked[$n]=yes; the disk of $n hangs

story the node with the only in-sync replica resets itself
	started with reset_action=FINAL_WATCHDOG_RESET; the replicas disconnect; wait 100ms
	DRBD of n0 deadlocks; wait 9s; power[n0] = FINAL_NONE; wait 2s; power[n0] = FINAL_WATCHDOG_RESET

story without a watchdog it reboots, because it would not be fenced after a panic
	started with reset_action=FINAL_PANIC; the replicas disconnect; wait 100ms
	DRBD of n0 deadlocks; wait 11s; event FINAL_ACTION once; not power[n0] = FINAL_PANIC

story a deadlock with an in-sync standby is a hung disk
	an isolated group; DRBD of n0 deadlocks; wait 12s; n1 runs r0 r1; power[n0] = FINAL_NONE
