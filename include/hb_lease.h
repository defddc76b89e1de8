/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_LEASE_H
#define HF_HB_LEASE_H

/*
 * Lets another process read this node's lease from shared memory, whether or not the daemon runs
 * (docs/design/bgp.md). The memory is the state map of the BPF datapath. A daemon without the
 * datapath publishes its lease in a memory file with the same layout.
 */

#include "lib/util/cleanup.h"
#include "lib/util/time.h"

struct hb_bpf;
struct hb_lease;

/* Returns the descriptor of the state map, which `kernel` owns. */
int hb_lease_get_map_fd(const struct hb_bpf *kernel);
/*
 * Creates a memory file that holds no lease, and maps it for hb_lease_publish(). Returns its
 * descriptor, which the caller closes, or -errno.
 */
_must_check_ int hb_lease_create(struct hb_lease **ret);
/* Stores the end of the lease in a memory file. HA_TIME_ZERO means that there is no lease. */
void hb_lease_publish(struct hb_lease *lease, ha_time until);

/*
 * Maps a state map or a memory file for reading. The caller may close `fd` afterwards. Returns 0,
 * -EPROTO if the layout is that of another build, or another -errno.
 */
_must_check_ int hb_lease_open(int fd, struct hb_lease **ret);
/* Returns whether the lease is valid at `now`, by the rule that the lease filter applies (K3). */
bool hb_lease_is_valid(const struct hb_lease *lease, ha_time now);
/*
 * Returns the end of the lease as the daemon last stored it (K2). While the daemon is stalled, the
 * grants of its peers can keep the lease valid beyond that time.
 */
ha_time hb_lease_get_daemon_expiry(const struct hb_lease *lease);

/* Unmaps `lease`, which may be NULL. Returns NULL. */
struct hb_lease *hb_lease_close(struct hb_lease *lease);

#endif
