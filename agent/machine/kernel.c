/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/kernel.h"

#include "include/kernel.h"
#include "include/resource.h"
#include "util/clock.h"
#include "util/hash.h"
#include "util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BPF_FOLDER "/sys/fs/bpf/"
#define LOOK_US	   USEC_PER_SEC

/* ---- start and end ---- */

int kernel_detach(void)
{
	char error[HB_ERROR_SIZE] = "";
	int r = hb_kernel_detach(error);

	if (r < 0)
		log_err("cannot remove old kernel support from the interfaces. It may still "
			"answer for this node: %s",
			error[0] ? error : strerror(-r));
	return r;
}

/* `incarnation`, `number`: of a lease to go on with; 0. */
static int load(struct kernel_path *k, uint64_t incarnation, uint64_t number)
{
	_cleanup_free_ struct hb_kernel_config *kernel = calloc(1, sizeof *kernel);
	const struct config *config = k->host->config;
	struct hb_keys keys;
	int r;

	if (!kernel)
		return -ENOMEM;
	kernel->cluster_id =
		hash64(HASH64_INIT, config->cluster_name, strlen(config->cluster_name));
	kernel->self = k->host->self;
	kernel->n_nodes = config->n_nodes;
	kernel->n_links = config->n_links;
	kernel->port = config->port;
	kernel->resume_incarnation = incarnation;
	kernel->resume_number = number;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		kernel->votes[n] = config->nodes[n].votes;
		memcpy(kernel->address[n], config->nodes[n].link, sizeof kernel->address[n]);
	}
	r = hb_keys_load(k->host->config->key_file, &keys, k->problem);
	if (r < 0)
		return r;
	kernel->keys = &keys;
	r = hb_kernel_new(kernel, &k->programs, k->problem);
	hb_keys_wipe(&keys);
	return r;
}

/* Others are in the way at the only interface: the programs still do what they can there. */
static bool is_bearable(int r)
{
	return r >= 0 || r == -ENOTUNIQ || r == -EBUSY || r == -EEXIST;
}

static int start_attacher(struct kernel_path *k)
{
	k->attacher = attacher_new(k->host, k->programs);
	return k->attacher ? 0 : -ENOMEM;
}

int kernel_start(struct kernel_path *k)
{
	uint64_t began_us = clock_boot().us;
	char error[HB_ERROR_SIZE] = "";
	int r;

	if (k->host->config->kernel_support == KERNEL_SUPPORT_OFF) {
		r = kernel_detach();
		return r < 0 ? r : 0;
	}
	r = load(k, 0, 0);
	if (r >= 0) {
		r = hb_kernel_attach(k->programs, error);
		if (hb_kernel_interfaces(k->programs) || is_bearable(r))
			r = 0;
		else
			(void)snprintf(k->problem, sizeof k->problem, "%s", error);
	}
	log_debug("kernel support took %" PRIu64 " us", clock_boot().us - began_us);
	if (r >= 0)
		return start_attacher(k);
	k->programs = hb_kernel_free(k->programs);
	k->refused = r;
	if (!k->problem[0])
		(void)snprintf(k->problem, sizeof k->problem, "%s", strerror(-r));
	r = kernel_detach();
	return r < 0 ? r : 0;
}

int kernel_resume(struct kernel_path *k, uint64_t incarnation, ha_time until, uint64_t number)
{
	char error[HB_ERROR_SIZE] = "";
	int r;

	if (k->host->config->kernel_support == KERNEL_SUPPORT_OFF)
		return -EOPNOTSUPP;
	r = load(k, incarnation, number);
	if (r < 0) {
		k->problem[0] = '\0';
		return r;
	}
	k->incarnation = incarnation;
	k->lease_until = until;
	k->lease_number = number;
	r = hb_kernel_attach(k->programs, error);
	if (r < 0)
		log_debug("%s", error); /* the attacher reports each interface */
	r = start_attacher(k);
	if (r < 0)
		kernel_stop(k);
	return r;
}

void kernel_say(struct kernel_path *k)
{
	if (k->programs)
		host_say(k->host, EVENT_KERNEL_PATH, attacher_interfaces(k->attacher), 0, "");
	if (!k->refused)
		return;
	log_warning("no kernel support: %s. If holdfastd hangs, floating IPs are not protected",
		    k->problem);
	host_say(k->host, EVENT_KERNEL_UNAVAILABLE, (uint64_t)-k->refused, 0, k->problem);
}

void kernel_stop(struct kernel_path *k)
{
	kernel_unmute(k, NULL); /* a person may need one of them now */
	/* rule K16: nobody is to wait for a lease that nobody is to go on with */
	if (k->programs && k->lease_until.us)
		hb_kernel_lease(k->programs, k->lease_number + 1, HA_TIME_ZERO, 0, 0);
	k->attacher = attacher_free(k->attacher);
	k->programs = hb_kernel_free(k->programs); /* what is attached stays: rule K10 */
}

void kernel_release(struct kernel_path *k)
{
	if (k->programs)
		hb_kernel_release(k->programs);
}

void kernel_forget(bool services_remain)
{
	char error[HB_ERROR_SIZE] = "";
	int r = services_remain ? hb_kernel_end_lease(error) : hb_kernel_forget(error);

	if (r < 0)
		log_warning("%s", error[0] ? error : strerror(-r));
}

/* ---- changes ---- */

void kernel_set_keys(struct kernel_path *k, const struct hb_keys *keys)
{
	if (k->programs)
		hb_kernel_set_keys(k->programs, keys);
}

ha_time kernel_deadline(const struct kernel_path *k)
{
	return k->programs ? k->look_at : HA_TIME_NEVER;
}

/* Where floating IPs are, or would go to, is checked each time: tcx tells nobody of changes. */
void kernel_dispatch(struct kernel_path *k, ha_time now)
{
	int links[RESOURCES_MAX];
	struct net_place place;
	unsigned int n = 0;

	_Static_assert(RESOURCES_MAX <= ATTACHER_LINKS_MAX, "one order holds all");
	if (!ha_time_reached(kernel_deadline(k), now))
		return;
	k->look_at = ha_time_add(now, LOOK_US);
	for (uint16_t i = 0; i < k->host->config->n_resources; i++) {
		const struct resource_config *r = &k->host->config->resources[i];

		if (r->fip && net_fip_place(k->net, r->fip, &place) >= 0)
			links[n++] = place.link;
	}
	attacher_check(k->attacher, links, n);
}

/* ---- leases ---- */

bool kernel_news(struct kernel_path *k, ha_time now, struct core_event *ret)
{
	node_mask pacers = core_paced_by(k->host->core);
	bool due = pacers || ha_time_reached(k->lease_until, now);
	struct hb_kernel_lease lease;
	unsigned int n;

	if (!k->programs || !k->lease_until.us || (!due && !hb_kernel_refuses(k->programs)))
		return false;
	hb_kernel_read(k->programs, now, &lease);
	if (lease.number != k->lease_number || (!due && !lease.refused_epoch))
		return false;
	*ret = (struct core_event){.type = CORE_EVENT_KERNEL,
				   .kernel = {.lease = lease.number,
					      .refused_epoch = lease.refused_epoch,
					      .refused_by = lease.refused_by}};
	memcpy(ret->kernel.until, lease.until, sizeof ret->kernel.until);
	node_mask_for_each (n, pacers)
		ret->kernel.paced[n] = hb_kernel_paced(k->programs, (uint8_t)n);
	return true;
}

int kernel_bell_fd(const struct kernel_path *k)
{
	return k->programs && core_sleeps(k->host->core) ? hb_kernel_bell_fd(k->programs) : -1;
}

void kernel_bell_heard(struct kernel_path *k)
{
	hb_kernel_bell_heard(k->programs);
}

bool kernel_lease(struct kernel_path *k, const struct core_action *action)
{
	k->lease_until = action->lease.until;
	k->lease_number = action->lease.number;
	if (!k->programs)
		return false;
	hb_kernel_lease(k->programs, action->lease.number, action->lease.until, action->lease.epoch,
			action->lease.installed);
	return !attacher_problem(k->attacher, 0);
}

void kernel_delegate(struct kernel_path *k, struct core_event *ret)
{
	struct delegation delegation;

	core_delegation(k->host->core, &delegation);
	*ret = (struct core_event){.type = CORE_EVENT_TAKEN_BACK,
				   .taken_back = {.number = delegation.number}};
	if (k->programs)
		hb_kernel_delegate(k->programs, &delegation, ret->taken_back.granted_at);
}

void kernel_sent(struct kernel_path *k, const struct vector *v, ha_time now)
{
	if (!k->programs)
		return;
	/* A life begins for peers when it tells of itself: then it is on disk (rule P1). It is the
	 * first one, or that after `server stop` and `server start`. */
	if (k->incarnation != v->head.incarnation) {
		k->incarnation = v->head.incarnation;
		hb_kernel_begin(k->programs, v->head.incarnation);
	}
	k->sequence = v->head.sequence;
	kernel_beat(k, now);
}

void kernel_beat(struct kernel_path *k, ha_time now)
{
	if (k->programs)
		hb_kernel_progress(k->programs, k->sequence, now);
}

/* ---- floating IPs ---- */

void kernel_protect(struct kernel_path *k, struct net_guarded *list, size_t n)
{
	char why[HB_PROBLEM_SIZE];
	bool enforced = false;

	for (size_t i = 0; i < n; i++) {
		const struct net_fip_config *fip = list[i].config;
		int r = k->programs ? hb_kernel_protect(k->programs, fip->family, &fip->address)
				    : 0;

		if (i == 0 || list[i].link != list[i - 1].link)
			enforced = k->programs && attacher_await(k->attacher, list[i].link) &&
				   kernel_enforces_on(k, list[i].link, why);
		list[i].result = r < 0 ? r : enforced;
	}
}

void kernel_unprotect(struct kernel_path *k, const struct net_fip_config *fip)
{
	if (k->programs)
		hb_kernel_unprotect(k->programs, fip->family, &fip->address);
}

void kernel_retire(struct kernel_path *k, const struct net_fip_config *fip)
{
	if (!k->programs)
		return;
	hb_kernel_retire(k->programs, fip->family, &fip->address);
	k->retains = true;
}

bool kernel_mute(struct kernel_path *k, const struct net_fip_config *fip)
{
	return k->programs && hb_kernel_mute(k->programs, fip->family, &fip->address) >= 0;
}

void kernel_unmute(struct kernel_path *k, const struct net_fip_config *fip)
{
	if (k->programs)
		hb_kernel_unmute(k->programs, fip ? fip->family : 0, fip ? &fip->address : NULL);
}

static bool is_served(int family, const void *ip, void *resources)
{
	return resources_may_serve(resources, family, ip);
}

void kernel_prune(struct kernel_path *k, struct resources *resources)
{
	k->retains = k->programs && hb_kernel_prune_except(k->programs, is_served, resources) > 0;
}

bool kernel_enforces(const struct kernel_path *k, const struct net_fip_config *fip,
		     char why[HB_PROBLEM_SIZE])
{
	struct net_place place;

	return kernel_enforces_on(k, net_fip_place(k->net, fip, &place) < 0 ? 0 : place.link, why);
}

bool kernel_enforces_on(const struct kernel_path *k, int link, char why[HB_PROBLEM_SIZE])
{
	const struct hb_kernel_problem *problem;

	(void)snprintf(why, HB_PROBLEM_SIZE, "%.*s", HB_PROBLEM_SIZE - 1, k->problem);
	if (!k->programs)
		return false;
	for (unsigned int i = 0; (problem = attacher_problem(k->attacher, i)); i++) {
		if (problem->index != link)
			continue;
		memcpy(why, problem->text, HB_PROBLEM_SIZE);
		return false;
	}
	return true;
}

bool kernel_enforces_group(const struct kernel_path *k, uint16_t group)
{
	char ignored[HB_PROBLEM_SIZE];

	for (uint16_t i = 0; i < k->host->config->n_resources; i++) {
		const struct resource_config *r = &k->host->config->resources[i];

		if (r->group == group && r->fip && !kernel_enforces(k, r->fip, ignored))
			return false;
	}
	return true;
}

/* ---- units under lease ---- */

int kernel_offer(const struct kernel_path *k, char ret[static PATH_MAX], char why[HB_ERROR_SIZE])
{
	/* one for each agent of this machine; such a file system allows no dots in names */
	int n = snprintf(ret, PATH_MAX, "%s%s", BPF_FOLDER, k->host->config->run_directory + 1);

	if (!k->programs || n < 0 || n >= PATH_MAX) {
		(void)snprintf(why, HB_ERROR_SIZE, "%s",
			       k->problem[0] ? k->problem : "kernel support is off");
		return -EOPNOTSUPP;
	}
	for (char *c = ret + strlen(BPF_FOLDER); *c; c++)
		if (*c == '/' || *c == '.')
			*c = '-';
	return hb_kernel_offer(k->programs, ret, why);
}

bool kernel_holds(const struct kernel_path *k, pid_t process, char why[HB_ERROR_SIZE])
{
	_cleanup_close_ int cgroup = proc_open_cgroup(process);
	int r = !k->programs ? -EOPNOTSUPP
		: cgroup < 0 ? cgroup
			     : hb_kernel_holds(k->programs, cgroup);

	if (r < 0)
		(void)snprintf(why, HB_ERROR_SIZE, "cannot look at its cgroup: %s", strerror(-r));
	else if (r == 0)
		(void)snprintf(why, HB_ERROR_SIZE,
			       "the kernel would not stop its traffic without quorum");
	return r > 0;
}
