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

struct kernel_path {
	struct host *host;
	struct net *net;
	struct hb_kernel *programs;  /* NULL: the agent does without */
	struct attacher *attacher;   /* exists while `programs` does */
	int refused;		     /* -errno: why it does; 0: it has them, or they are off */
	char problem[HB_ERROR_SIZE]; /* the same in words */
	uint64_t incarnation;	     /* that peers' probes are told; 0: none yet */
	uint64_t sequence;	     /* of the last vector */
	ha_time lease_until;	     /* what the core said last */
	uint64_t lease_number;
	ha_time look_at; /* at the interfaces again */
	bool retains;	 /* removed addresses are still filtered, until kernel_prune() */
};

/*
 * Before core_new() takes its `now` (rule K10), and after it is clear that no other agent runs
 * here. 0 also if the agent has to do without; -errno, said: a former agent's programs may still
 * be at work and can neither be taken over nor removed.
 */
_must_check_ int kernel_start(struct kernel_path *kernel);
/*
 * Instead of kernel_start(): goes on with the lease that a killed agent of this incarnation had
 * (rule K16). -errno: there is no such lease any more, and kernel_start() is to be called.
 */
_must_check_ int kernel_resume(struct kernel_path *kernel, uint64_t incarnation, ha_time until,
			       uint64_t number);
/* Events and warnings about how the start went, once events can be kept. */
void kernel_say(struct kernel_path *kernel);
void kernel_stop(struct kernel_path *kernel);
/* Before kernel_stop(), if nothing runs here any more: people may start units by hand (K18). */
void kernel_release(struct kernel_path *kernel);
/* `holdfastd --cleanup`: a dead agent's floating IPs are gone. With `services_remain` the
 * addresses stay filtered (rule K12). */
void kernel_forget(bool services_remain);
/* Takes the programs off all interfaces. 0 or more; -errno, said. */
int kernel_detach(void);

void kernel_set_keys(struct kernel_path *kernel, const struct hb_keys *keys);
/* Has the programs on the interfaces checked once a second. */
ha_time kernel_deadline(const struct kernel_path *kernel);
void kernel_dispatch(struct kernel_path *kernel, ha_time now);

/* True if the core is to be told *ret before anything else happens at `now` (rules K5, K7). */
_must_check_ bool kernel_news(struct kernel_path *kernel, ha_time now, struct core_event *ret);
/* Readable when the core, which sleeps, is to wake up (rule K21); -1: it is awake. */
int kernel_bell_fd(const struct kernel_path *kernel);
void kernel_bell_heard(struct kernel_path *kernel);
/* Probes went out in the place of a vector: this agent runs (rule K20). */
void kernel_beat(struct kernel_path *kernel, ha_time now);
/* Actions of the core. True: the kernel ends all floating IPs by itself, on whatever interface they
 * are, now or soon. */
bool kernel_lease(struct kernel_path *kernel, const struct core_action *action);
void kernel_delegate(struct kernel_path *kernel, struct core_event *ret);
/* `v` was sent. */
void kernel_sent(struct kernel_path *kernel, const struct vector *v, ha_time now);

/* Rule K12. Before floating IPs are added, as the guard of net/; after one was removed. */
void kernel_protect(struct kernel_path *kernel, struct net_guarded *list, size_t n);
void kernel_unprotect(struct kernel_path *kernel, const struct net_fip_config *fip);
/* Instead of kernel_unprotect(), while services of its group may run: see kernel_prune(). */
void kernel_retire(struct kernel_path *kernel, const struct net_fip_config *fip);
/* Rule K17: `fip` answers nobody from here, though others put it on an interface. False: failed. */
bool kernel_mute(struct kernel_path *kernel, const struct net_fip_config *fip);
/* NULL: all that are muted. */
void kernel_unmute(struct kernel_path *kernel, const struct net_fip_config *fip);
/* Stops filtering the addresses that were retired or that a former agent protected, unless services
 * of their group may still run. None of these addresses may be on an interface. */
void kernel_prune(struct kernel_path *kernel, struct resources *resources);
/* The kernel alone ends floating IPs on this interface in time; else `why` says why not. */
bool kernel_enforces_on(const struct kernel_path *kernel, int link, char why[HB_PROBLEM_SIZE]);
/* Whether the kernel ends the lease of this address where it is, or would be. */
bool kernel_enforces(const struct kernel_path *kernel, const struct net_fip_config *fip,
		     char why[HB_PROBLEM_SIZE]);
bool kernel_enforces_group(const struct kernel_path *kernel, uint16_t group);

/* Rule K18: gives the program for units a name for systemd, which is written to `ret`. -errno and
 * `why`: there is none. */
_must_check_ int kernel_offer(const struct kernel_path *kernel, char ret[static PATH_MAX],
			      char why[HB_ERROR_SIZE]);
/* The lease is enforced on what `process` sends and receives; else `why` says why not. */
bool kernel_holds(const struct kernel_path *kernel, pid_t process, char why[HB_ERROR_SIZE]);

#endif
