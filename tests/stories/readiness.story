# SPDX-License-Identifier: GPL-3.0-or-later
# The gate for planned actions (G120).
use groups

define $node is held by $kind
	for n in all: $n gets HOLD group=g0 node=$node kind=HOLD_$kind

define a pair that serves
	cluster of 3 with 1 witnesses; boot all; wait 1s; g0 is online on n0

story no planned action takes a group to a node that is not ready
	for kind in COPYING DATA_LEFT DIFFERS START_FAILS
		a pair that serves; n1 is held by $kind
		request GROUP_MOVE of g0 to n1 -> HELD; request GROUP_MOVE of g0 -> HELD
		for what in STANDBY STOP SHUTDOWN REBOOT: request NODE_$what for n0 -> HELD
		wait 1s; g0 is online on n0
		n1 is held by NONE; request GROUP_MOVE of g0 to n1 -> ACCEPTED

story an administrator can insist
	a pair that serves; n1 is held by DIFFERS
	request GROUP_MOVE of g0 to n1 with ratio=1 -> ACCEPTED; wait 1s; g0 is online on n1

story the node that is not ready may itself be stopped
	a pair that serves; n1 is held by DIFFERS; request NODE_STOP for n1 -> ACCEPTED

story a failover is not held up
	a pair that serves; n1 is held by START_FAILS; power off n0; wait 2s; g0 is online on n1

story a failover and a move without a target prefer a node that is ready
	cluster of 3; boot all; wait 1s; n1 is held by DIFFERS
	power off n0; wait 2s; g0 is online on n2
	cluster of 3; boot all; wait 1s; n1 is held by DIFFERS
	request GROUP_MOVE of g0 -> ACCEPTED; wait 1s; g0 is online on n2

story a node that was away catches up before the group fails back
	cluster of 3 with 1 witnesses; give g0 failback=yes; boot all; wait 1s
	power off n0; wait 2s; g0 is online on n1
	boot n0; n0 is held by COPYING; wait 5s; g0 is online on n1
	n0 is held by NONE; wait 2s; g0 is online on n0
