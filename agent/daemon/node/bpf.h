/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_BPF_H
#define HF_AGENT_DAEMON_NODE_BPF_H

/*
 * This node's BPF datapath (docs/design/kernel.md). This module loads the BPF programs at start-up
 * and passes the core's decisions to them. Before the core treats the lease as expired, this module
 * checks whether the kernel has renewed the lease. If the programs cannot be loaded, the daemon
 * runs without them and these functions do nothing.
 */

#include "agent/daemon/context.h"
#include "agent/daemon/node/bpf_attacher.h"
#include "include/hb_bpf.h"
#include "include/hb_lease.h"

struct resources;

struct bpf_datapath {
	struct daemon_context *ctx;
	struct net *net;
	struct hb_bpf *programs;     /* NULL: running without the datapath */
	struct attacher *attacher;   /* non-NULL whenever `programs` is */
	int load_error;		     /* -errno if loading failed; 0 if loaded or disabled */
	char problem[HB_ERROR_SIZE]; /* message for load_error */
	/* this node's incarnation, as sent in replies to probes; 0: none yet */
	uint64_t incarnation;
	uint64_t sequence;   /* sequence number of the last heartbeat */
	ha_time lease_until; /* end of the lease, as last set by the core */
	uint64_t lease_number;
	/* Without `programs`, other processes read the lease from this memory file; or NULL. */
	struct hb_lease *shared_lease;
	int shared_lease_fd;
	ha_time check_at; /* time of the next check of the interfaces */
	/* some removed floating IPs are still filtered; see datapath_prune_retired_fips() */
	bool retains;
};

/*
 * Loads and attaches the BPF programs. Call this after ensuring that no other daemon runs here, and
 * before reading the time that is passed to core_new() (K10). Returns 0 even if the daemon must run
 * without the programs. Logs an error and returns -errno if the previous daemon's programs may
 * still be active and can be neither adopted nor removed.
 */
_must_check_ int datapath_start(struct bpf_datapath *datapath);
/*
 * Alternative to datapath_start() for a hot restart: continues with the previous daemon's lease
 * (K16). Returns -errno if that lease is gone; call datapath_start() then.
 */
_must_check_ int datapath_resume_lease(struct bpf_datapath *datapath, uint64_t incarnation,
				       ha_time until, uint64_t number);
/* Logs the outcome of the start. Call this once events can be stored. */
void datapath_log_start_result(struct bpf_datapath *datapath);
void datapath_stop(struct bpf_datapath *datapath);
/*
 * Lifts the lease filter from systemd units, so that administrators can start them by hand (K18).
 * Call this before datapath_stop() if no resource runs on this node any more.
 */
void datapath_release_units(struct bpf_datapath *datapath);
/*
 * Clears the BPF state of a dead daemon. `holdfastd --cleanup` calls this after it has removed that
 * daemon's floating IPs. If `services_remain` is true, the addresses stay filtered (K12).
 */
void datapath_clear_dead_daemon(bool services_remain);
/* Detaches the programs from all interfaces. Returns >= 0, or logs and returns -errno. */
int datapath_detach_all(void);

void datapath_set_keys(struct bpf_datapath *datapath, const struct hb_keys *keys);
/*
 * datapath_check_attachments() verifies once per second that the programs are still attached.
 * datapath_deadline() returns when it must run next.
 */
ha_time datapath_deadline(const struct bpf_datapath *datapath);
void datapath_check_attachments(struct bpf_datapath *datapath, ha_time now);

/*
 * Reads the state of the lease from the kernel. Returns true if it has stored an event in *ret,
 * which the core must process before any other event at `now` (K5, K7).
 */
_must_check_ bool datapath_poll_lease_update(struct bpf_datapath *datapath, ha_time now,
					     struct core_event *ret);
/*
 * Returns the descriptor that wakes the daemon while the kernel handles heartbeats in its place
 * (K21). Returns -1 while the daemon handles them itself.
 */
int datapath_wakeup_fd(const struct bpf_datapath *datapath);
void datapath_ack_wakeup(struct bpf_datapath *datapath);
/*
 * Tells the eBPF heartbeat responder that this daemon is still running. Call this after sending
 * probes instead of a heartbeat (K20).
 */
void datapath_record_progress(struct bpf_datapath *datapath, ha_time now);
/* Passes the core's votes to the kernel, which needs them while no daemon runs (J12). */
void datapath_update_votes(struct bpf_datapath *datapath);
/*
 * These functions execute CORE_ACTION_LEASE and CORE_ACTION_DELEGATE. datapath_set_lease() returns
 * true if the kernel enforces the lease for all floating IPs on every interface, or will soon
 * enforce it.
 */
bool datapath_set_lease(struct bpf_datapath *datapath, const struct core_action *action);
void datapath_update_delegations(struct bpf_datapath *datapath, struct core_event *ret);
/* Returns a descriptor for hb_lease_open(), which `datapath` owns, or -errno. */
_must_check_ int datapath_share_lease(struct bpf_datapath *datapath);
/* Records that the heartbeat `v` was sent. */
void datapath_on_heartbeat_sent(struct bpf_datapath *datapath, const struct heartbeat *v,
				ha_time now);

/*
 * datapath_protect_fips() makes the kernel drop the traffic of floating IPs when the lease expires.
 * net/ calls it before adding the addresses. datapath_unprotect_fip() undoes this after an address
 * has been removed (K12).
 */
void datapath_protect_fips(struct bpf_datapath *datapath, struct net_guard_request *list, size_t n);
void datapath_unprotect_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip);
/*
 * Keeps filtering a removed floating IP until datapath_prune_retired_fips(). Use this instead of
 * datapath_unprotect_fip() while services of the address's group may still run.
 */
void datapath_retire_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip);
/* Blocks `fip` on this node even if another program assigns it (K17). Returns false on failure. */
bool datapath_mute_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip);
/* Unblocks `fip`, or all blocked addresses if it is NULL. */
void datapath_unmute_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip);
/*
 * Removes from the lease filter the floating IPs that were retired or inherited from a previous
 * daemon. An address stays filtered while services of its group may still run. The caller must
 * ensure that these addresses are no longer assigned to an interface.
 */
void datapath_prune_retired_fips(struct bpf_datapath *datapath, struct resources *resources);
/*
 * Returns true if the kernel enforces the lease for floating IPs on this interface. If the result
 * is false, `errmsg` has the reason.
 */
bool datapath_enforces_interface(const struct bpf_datapath *datapath, int link,
				 char errmsg[HB_PROBLEM_SIZE]);
/* Like datapath_enforces_interface(), for the interface that has this address or would get it. */
bool datapath_enforces_fip(const struct bpf_datapath *datapath, const struct net_fip_config *fip,
			   char errmsg[HB_PROBLEM_SIZE]);
bool datapath_enforces_group(const struct bpf_datapath *datapath, uint16_t group);

/*
 * Pins the lease filter for systemd units and writes its path to `ret` (K18). Returns -errno and
 * sets `errmsg` on failure.
 */
_must_check_ int datapath_pin_unit_filter(const struct bpf_datapath *datapath,
					  char ret[static PATH_MAX], char errmsg[HB_ERROR_SIZE]);

#endif
