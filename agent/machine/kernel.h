/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_KERNEL_H
#define HF_AGENT_MACHINE_KERNEL_H

/*
 * The kernel path of this node (docs/kernel.md): brought up at the start, given what the core
 * decides, asked before the core would miss a lease, and shown. Where it is refused the agent goes
 * on without it; then all of this does nothing.
 */

#include "agent/host.h"
#include "agent/machine/attacher.h"
#include "include/kernel.h"

struct resources;

struct bpf_datapath {
	struct daemon_context *ctx;
	struct net *net;
	struct hb_bpf *programs;  /* NULL: the agent does without */
	struct attacher *attacher;   /* exists while `programs` does */
	int load_error;		     /* -errno: why it does; 0: it has them, or they are off */
	char problem[HB_ERROR_SIZE]; /* the same in words */
	uint64_t incarnation;	     /* that peers' probes are told; 0: none yet */
	uint64_t sequence;	     /* of the last vector */
	ha_time lease_until;	     /* what the core said last */
	uint64_t lease_number;
	ha_time check_at; /* at the interfaces again */
	bool retains;	 /* removed addresses are still filtered, until kernel_prune() */
};

/*
 * Before core_new() takes its `now` (rule K10), and after it is clear that no other agent runs
 * here. 0 also if the agent has to do without; -errno, said: a former agent's programs may still
 * be at work and can neither be taken over nor removed.
 */
_must_check_ int datapath_start(struct bpf_datapath *kernel);
/*
 * Instead of kernel_start(): goes on with the lease that a killed agent of this incarnation had
 * (rule K16). -errno: there is no such lease any more, and kernel_start() is to be called.
 */
_must_check_ int datapath_resume_lease(struct bpf_datapath *kernel, uint64_t incarnation, ha_time until,
			       uint64_t number);
/* Events and warnings about how the start went, once events can be kept. */
void datapath_log_start_result(struct bpf_datapath *kernel);
void datapath_stop(struct bpf_datapath *kernel);
/* Before kernel_stop(), if nothing runs here any more: people may start units by hand (K18). */
void datapath_release_units(struct bpf_datapath *kernel);
/* `holdfastd --cleanup`: a dead agent's floating IPs are gone. With `services_remain` the
 * addresses stay filtered (rule K12). */
void datapath_clear_dead_daemon(bool services_remain);
/* Takes the programs off all interfaces. 0 or more; -errno, said. */
int datapath_detach_all(void);

void datapath_set_keys(struct bpf_datapath *kernel, const struct hb_keys *keys);
/* Has the programs on the interfaces checked once a second. */
ha_time datapath_deadline(const struct bpf_datapath *kernel);
void datapath_check_attachments(struct bpf_datapath *kernel, ha_time now);

/* True if the core is to be told *ret before anything else happens at `now` (rules K5, K7). */
_must_check_ bool datapath_poll_lease_update(struct bpf_datapath *kernel, ha_time now, struct core_event *ret);
/* Readable when the core, which sleeps, is to wake up (rule K21); -1: it is awake. */
int datapath_wakeup_fd(const struct bpf_datapath *kernel);
void datapath_ack_wakeup(struct bpf_datapath *kernel);
/* Probes went out in the place of a vector: this agent runs (rule K20). */
void datapath_record_progress(struct bpf_datapath *kernel, ha_time now);
/* Actions of the core. True: the kernel ends all floating IPs by itself, on whatever interface they
 * are, now or soon. */
bool datapath_set_lease(struct bpf_datapath *kernel, const struct core_action *action);
void datapath_update_delegations(struct bpf_datapath *kernel, struct core_event *ret);
/* `v` was sent. */
void datapath_on_heartbeat_sent(struct bpf_datapath *kernel, const struct heartbeat *v, ha_time now);

/* Rule K12. Before floating IPs are added, as the guard of net/; after one was removed. */
void datapath_protect_fips(struct bpf_datapath *kernel, struct net_guard_request *list, size_t n);
void datapath_unprotect_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/* Instead of kernel_unprotect(), while services of its group may run: see kernel_prune(). */
void datapath_retire_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/* Rule K17: `fip` answers nobody from here, though others put it on an interface. False: failed. */
bool datapath_mute_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/* NULL: all that are muted. */
void datapath_unmute_fip(struct bpf_datapath *kernel, const struct net_fip_config *fip);
/* Stops filtering the addresses that were retired or that a former agent protected, unless services
 * of their group may still run. None of these addresses may be on an interface. */
void datapath_prune_retired_fips(struct bpf_datapath *kernel, struct resources *resources);
/* The kernel alone ends floating IPs on this interface in time; else `why` says why not. */
bool datapath_enforces_interface(const struct bpf_datapath *kernel, int link, char errmsg[HB_PROBLEM_SIZE]);
/* Whether the kernel ends the lease of this address where it is, or would be. */
bool datapath_enforces_fip(const struct bpf_datapath *kernel, const struct net_fip_config *fip,
		     char errmsg[HB_PROBLEM_SIZE]);
bool datapath_enforces_group(const struct bpf_datapath *kernel, uint16_t group);

/* Rule K18: gives the program for units a name for systemd, which is written to `ret`. -errno and
 * `why`: there is none. */
_must_check_ int datapath_pin_unit_filter(const struct bpf_datapath *kernel, char ret[static PATH_MAX],
			      char errmsg[HB_ERROR_SIZE]);
/* The lease is enforced on what `process` sends and receives; else `why` says why not. */
bool datapath_enforces_process(const struct bpf_datapath *kernel, pid_t process, char errmsg[HB_ERROR_SIZE]);

#endif
