/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_NODE_BPF_H
#define HF_AGENT_NODE_BPF_H

/*
 * This node's BPF datapath (docs/design/kernel.md). This module loads it at start-up, passes the
 * core's decisions to it, and reads its lease before the core would treat that as expired. If it
 * cannot be loaded, the daemon runs without it and these functions do nothing.
 */

#include "agent/daemon/context.h"
#include "agent/node/bpf_attacher.h"
#include "include/hb_bpf.h"

struct resources;

struct bpf_datapath {
	struct daemon_context *ctx;
	struct net *net;
	struct hb_bpf *programs;     /* NULL: running without the datapath */
	struct attacher *attacher;   /* exists while `programs` does */
	int load_error;		     /* -errno if loading failed; 0 if loaded or disabled */
	char problem[HB_ERROR_SIZE]; /* message for load_error */
	uint64_t incarnation;	     /* sent in replies to the peers' probes; 0: none yet */
	uint64_t sequence;	     /* of the last heartbeat */
	ha_time lease_until;	     /* as last set by the core */
	uint64_t lease_number;
	ha_time check_at; /* next check of the interfaces */
	/* removed addresses are still filtered, until datapath_prune_retired_fips() */
	bool retains;
};

/*
 * Loads and attaches the programs. Call this once no other daemon can run here, and before taking
 * the `now` for core_new() (K10). Returns 0 even if the daemon must run without them. Logs and
 * returns -errno if the previous daemon's programs may still be active and can be neither adopted
 * nor removed.
 */
_must_check_ int datapath_start(struct bpf_datapath *kernel);
/*
 * Alternative to datapath_start() for a hot restart: continues with the previous daemon's lease
 * (K16). Returns -errno if that lease is gone; call datapath_start() then.
 */
_must_check_ int datapath_resume_lease(struct bpf_datapath *kernel, uint64_t incarnation,
				       ha_time until, uint64_t number);
/* Logs the outcome of the start. Call this once events can be stored. */
void datapath_log_start_result(struct bpf_datapath *kernel);
void datapath_stop(struct bpf_datapath *kernel);
/*
 * Call this before datapath_stop() if nothing runs here any more, so that administrators can start
 * units by hand (K18).
 */
void datapath_release_units(struct bpf_datapath *kernel);
/*
 * For `holdfastd --cleanup`, after a dead daemon's floating IPs were removed. With
 * `services_remain`, the addresses stay filtered (K12).
 */
void datapath_clear_dead_daemon(bool services_remain);
/* Detaches the programs from all interfaces. Returns >= 0, or logs and returns -errno. */
int datapath_detach_all(void);

void datapath_set_keys(struct bpf_datapath *kernel, const struct hb_keys *keys);
/* The attachments are checked once per second. */
ha_time datapath_deadline(const struct bpf_datapath *kernel);
void datapath_check_attachments(struct bpf_datapath *kernel, ha_time now);

/* Returns true if the core must process the event *ret before any other at `now` (K5, K7). */
_must_check_ bool datapath_poll_lease_update(struct bpf_datapath *kernel, ha_time now,
					     struct core_event *ret);
/*
 * Returns the descriptor that wakes the daemon during heartbeat offload (K21), or -1 outside of
 * offload.
 */
int datapath_wakeup_fd(const struct bpf_datapath *kernel);
void datapath_ack_wakeup(struct bpf_datapath *kernel);
/* Records that this daemon is alive, after it has sent probes instead of a heartbeat (K20). */
void datapath_record_progress(struct bpf_datapath *kernel, ha_time now);
/*
 * Execute actions of the core. datapath_set_lease() returns true if the kernel enforces the lease
 * for all floating IPs on every interface, now or soon.
 */
bool datapath_set_lease(struct bpf_datapath *kernel, const struct core_action *action);
void datapath_update_delegations(struct bpf_datapath *kernel, struct core_event *ret);
/* Records that the heartbeat `v` was sent. */
void datapath_on_heartbeat_sent(struct bpf_datapath *kernel, const struct heartbeat *v,
				ha_time now);

/*
 * Start filtering floating IPs before they are added, as the guard callback of net/, and stop after
 * one was removed (K12).
 */
void datapath_protect_fips(struct bpf_datapath *kernel, struct net_guard_request *list, size_t n);
void datapath_unprotect_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/*
 * Replaces datapath_unprotect_fip() while services of the group may still run; see
 * datapath_prune_retired_fips().
 */
void datapath_retire_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/* Blocks `fip` on this node even if another program assigns it (K17). Returns false on failure. */
bool datapath_mute_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/* Unblocks `fip`, or all blocked addresses if it is NULL. */
void datapath_unmute_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/*
 * Stops filtering the addresses that were retired or that a previous daemon protected, unless
 * services of their group may still run. None of these addresses may be on an interface.
 */
void datapath_prune_retired_fips(struct bpf_datapath *kernel, struct resources *resources);
/*
 * Returns true if the kernel enforces the lease for floating IPs on this interface. Otherwise
 * `errmsg` has the reason.
 */
bool datapath_enforces_interface(const struct bpf_datapath *kernel, int link,
				 char errmsg[HB_PROBLEM_SIZE]);
/* The same for the interface that has, or would get, this address. */
bool datapath_enforces_fip(const struct bpf_datapath *kernel, const struct net_fip_config *fip,
			   char errmsg[HB_PROBLEM_SIZE]);
bool datapath_enforces_group(const struct bpf_datapath *kernel, uint16_t group);

/*
 * Pins the lease filter for systemd units and writes its path to `ret` (K18). Returns -errno and
 * sets `errmsg` on failure.
 */
_must_check_ int datapath_pin_unit_filter(const struct bpf_datapath *kernel,
					  char ret[static PATH_MAX], char errmsg[HB_ERROR_SIZE]);
/*
 * Returns true if the lease is enforced on the traffic of `process`. Otherwise `errmsg` has the
 * reason.
 */
bool datapath_enforces_process(const struct bpf_datapath *kernel, pid_t process,
			       char errmsg[HB_ERROR_SIZE]);

#endif
