/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of the BPF datapath (docs/design/kernel.md). */
#include "agent/daemon/node/bpf.h"

#include "include/hb_bpf.h"
#include "include/resource.h"
#include "lib/net/loopback.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BPF_FS_DIRECTORY  "/sys/fs/bpf/"
#define CHECK_INTERVAL_US USEC_PER_SEC

/* ---- start and end ---- */

int datapath_detach_all(void)
{
	char error[HB_ERROR_SIZE] = "";
	int r = hb_bpf_detach_all(error);

	if (r < 0)
		log_err("cannot detach the old eBPF programs, which may still answer probes for "
			"this node: %s",
			error[0] ? error : strerror(-r));
	return r;
}

/*
 * Loads the BPF programs. For a hot restart, `incarnation` and `number` identify the previous
 * daemon's lease, which is continued. For a cold start, both are 0.
 */
static int load_bpf_programs(struct bpf_datapath *datapath, uint64_t incarnation, uint64_t number)
{
	_cleanup_free_ struct hb_bpf_config *kernel = calloc(1, sizeof *kernel);
	const struct config *config = datapath->ctx->config;
	struct hb_keys keys;
	int r;

	if (!kernel)
		return -ENOMEM;
	kernel->cluster_id =
		hash64(HASH64_INIT, config->cluster_name, strlen(config->cluster_name));
	kernel->self = datapath->ctx->self;
	kernel->n_nodes = config->n_nodes;
	kernel->n_links = config->n_links;
	kernel->port = config->port;
	kernel->resume_incarnation = incarnation;
	kernel->resume_number = number;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		kernel->votes[n] = config->nodes[n].votes;
		/*
		 * Without an address, a keyless witness can neither probe nor grant. Its vote still
		 * counts towards the total, so that the majority stays the same (WT2).
		 */
		if (config_runs_daemon(config, n))
			memcpy(kernel->address[n], config->nodes[n].link,
			       sizeof kernel->address[n]);
	}
	r = hb_keys_load(datapath->ctx->config->key_file, &keys, datapath->problem);
	if (r < 0)
		return r;
	kernel->keys = &keys;
	r = hb_bpf_new(kernel, &datapath->programs, datapath->problem);
	hb_keys_wipe(&keys);
	return r;
}

/*
 * Returns whether the datapath is usable although attaching it returned `r`. An error is tolerated
 * if it means that third-party BPF programs occupy the hook of the only interface. Holdfast's
 * programs then run on a best-effort basis.
 */
static bool is_tolerable_attach_error(int r)
{
	return r >= 0 || r == -ENOTUNIQ || r == -EBUSY || r == -EEXIST;
}

static int start_attacher(struct bpf_datapath *datapath)
{
	datapath->attacher = attacher_new(datapath->ctx, datapath->programs);
	return datapath->attacher ? 0 : -ENOMEM;
}

int datapath_start(struct bpf_datapath *datapath)
{
	uint64_t began_us = clock_boottime().us;
	char error[HB_ERROR_SIZE] = "";
	int r;

	if (datapath->ctx->config->kernel_support == KERNEL_SUPPORT_OFF) {
		r = datapath_detach_all();
		return r < 0 ? r : 0;
	}
	r = load_bpf_programs(datapath, 0, 0);
	if (r >= 0) {
		r = hb_bpf_attach_all(datapath->programs, error);
		if (hb_bpf_count_attached(datapath->programs) || is_tolerable_attach_error(r))
			r = 0;
		else
			(void)snprintf(datapath->problem, sizeof datapath->problem, "%s", error);
	}
	log_debug("loading the eBPF programs took %" PRIu64 " us", clock_boottime().us - began_us);
	if (r >= 0)
		return start_attacher(datapath);
	datapath->programs = hb_bpf_free(datapath->programs);
	datapath->load_error = r;
	if (!datapath->problem[0])
		(void)snprintf(datapath->problem, sizeof datapath->problem, "%s", strerror(-r));
	r = datapath_detach_all();
	return r < 0 ? r : 0;
}

int datapath_resume_lease(struct bpf_datapath *datapath, uint64_t incarnation, ha_time until,
			  uint64_t number)
{
	char error[HB_ERROR_SIZE] = "";
	int r;

	if (datapath->ctx->config->kernel_support == KERNEL_SUPPORT_OFF)
		return -EOPNOTSUPP;
	r = load_bpf_programs(datapath, incarnation, number);
	if (r < 0) {
		datapath->problem[0] = '\0';
		return r;
	}
	datapath->incarnation = incarnation;
	datapath->lease_until = until;
	datapath->lease_number = number;
	r = hb_bpf_attach_all(datapath->programs, error);
	if (r < 0)
		log_debug("%s", error); /* holdfast-attach reports the problem for each interface */
	r = start_attacher(datapath);
	if (r < 0)
		datapath_stop(datapath);
	return r;
}

void datapath_log_start_result(struct bpf_datapath *datapath)
{
	if (datapath->programs)
		context_log_event(datapath->ctx, EVENT_EBPF_ATTACHED,
				  attacher_interface_count(datapath->attacher), 0, "");
	if (!datapath->load_error)
		return;
	log_warning("cannot load the eBPF programs: %s. If holdfastd hangs, floating IPs are not "
		    "protected",
		    datapath->problem);
	context_log_event(datapath->ctx, EVENT_EBPF_UNAVAILABLE, (uint64_t)-datapath->load_error, 0,
			  datapath->problem);
}

void datapath_stop(struct bpf_datapath *datapath)
{
	/* unblock all addresses, because an administrator may need one now */
	datapath_unmute_fip(datapath, NULL);
	/* End the lease, so that no peer waits for a hot restart that will not come (K16). */
	if (datapath->programs && datapath->lease_until.us)
		hb_bpf_set_lease(datapath->programs, datapath->lease_number + 1, HA_TIME_ZERO, 0,
				 0);
	if (datapath->shared_lease) {
		hb_lease_publish(datapath->shared_lease, HA_TIME_ZERO);
		datapath->shared_lease = hb_lease_close(datapath->shared_lease);
		(void)close(datapath->shared_lease_fd);
	}
	datapath->attacher = attacher_free(datapath->attacher);
	datapath->programs =
		hb_bpf_free(datapath->programs); /* attached programs stay attached (K10) */
}

void datapath_release_units(struct bpf_datapath *datapath)
{
	if (datapath->programs)
		hb_bpf_release_units(datapath->programs);
}

void datapath_clear_dead_daemon(bool services_remain)
{
	char error[HB_ERROR_SIZE] = "";
	int r = services_remain ? hb_bpf_end_lease(error) : hb_bpf_clear_lease_and_fips(error);

	if (r < 0)
		log_warning("%s", error[0] ? error : strerror(-r));
}

/* ---- changes ---- */

void datapath_set_keys(struct bpf_datapath *datapath, const struct hb_keys *keys)
{
	if (datapath->programs)
		hb_bpf_set_keys(datapath->programs, keys);
}

ha_time datapath_deadline(const struct bpf_datapath *datapath)
{
	return datapath->programs ? datapath->check_at : HA_TIME_NEVER;
}

/*
 * Asks holdfast-attach to verify that the eBPF programs are still attached. Interfaces that have or
 * would get floating IPs are checked every time, because the kernel sends no notification when the
 * programs on a tcx hook change.
 */
void datapath_check_attachments(struct bpf_datapath *datapath, ha_time now)
{
	int links[RESOURCES_MAX];
	struct net_fip_location place;
	unsigned int n = 0;

	_Static_assert(RESOURCES_MAX <= ATTACHER_LINKS_MAX, "one order holds all");
	if (!ha_time_reached(datapath_deadline(datapath), now))
		return;
	datapath->check_at = ha_time_add(now, CHECK_INTERVAL_US);
	for (uint16_t i = 0; i < datapath->ctx->config->n_resources; i++) {
		const struct resource_config *r = &datapath->ctx->config->resources[i];

		if (r->fip && net_fip_locate(datapath->net, r->fip, &place) >= 0)
			links[n++] = place.link;
	}
	attacher_request_check(datapath->attacher, links, n);
}

/* ---- leases ---- */

bool datapath_poll_lease_update(struct bpf_datapath *datapath, ha_time now, struct core_event *ret)
{
	node_mask probers = core_offload_probers(datapath->ctx->core);
	bool due = probers || ha_time_reached(datapath->lease_until, now);
	struct hb_bpf_lease lease;
	unsigned int n;

	if (!datapath->programs || !datapath->lease_until.us ||
	    (!due && !hb_bpf_is_lease_refused(datapath->programs)))
		return false;
	hb_bpf_read_lease(datapath->programs, now, &lease);
	if (lease.number != datapath->lease_number || (!due && !lease.refused_epoch))
		return false;
	*ret = (struct core_event){.type = CORE_EVENT_BPF_STATE,
				   .kernel = {.lease = lease.number,
					      .refused_epoch = lease.refused_epoch,
					      .refused_by = lease.refused_by}};
	memcpy(ret->kernel.until, lease.until, sizeof ret->kernel.until);
	node_mask_for_each (n, probers)
		ret->kernel.probed_at[n] = hb_bpf_timer_armed_at(datapath->programs, (uint8_t)n);
	return true;
}

int datapath_wakeup_fd(const struct bpf_datapath *datapath)
{
	return datapath->programs && core_is_offload_idle(datapath->ctx->core)
		       ? hb_bpf_wakeup_fd(datapath->programs)
		       : -1;
}

void datapath_ack_wakeup(struct bpf_datapath *datapath)
{
	hb_bpf_ack_wakeup(datapath->programs);
}

void datapath_update_votes(struct bpf_datapath *datapath)
{
	uint32_t votes[NODES_MAX];

	if (!datapath->programs)
		return;
	core_get_kernel_votes(datapath->ctx->core, votes);
	hb_bpf_set_votes(datapath->programs, votes);
}

bool datapath_set_lease(struct bpf_datapath *datapath, const struct core_action *action)
{
	datapath->lease_until = action->lease.until;
	datapath->lease_number = action->lease.number;
	if (datapath->shared_lease)
		hb_lease_publish(datapath->shared_lease, action->lease.until);
	if (!datapath->programs)
		return false;
	datapath_update_votes(datapath);
	hb_bpf_ignore_grants(datapath->programs, action->lease.daemon_only);
	hb_bpf_set_lease(datapath->programs, action->lease.number, action->lease.until,
			 action->lease.epoch, action->lease.installed);
	return !attacher_get_problem(datapath->attacher, 0);
}

int datapath_share_lease(struct bpf_datapath *datapath)
{
	if (datapath->programs)
		return hb_lease_get_map_fd(datapath->programs);
	if (!datapath->shared_lease)
		datapath->shared_lease_fd = hb_lease_create(&datapath->shared_lease);
	if (datapath->shared_lease)
		hb_lease_publish(datapath->shared_lease, datapath->lease_until);
	return datapath->shared_lease_fd;
}

void datapath_update_delegations(struct bpf_datapath *datapath, struct core_event *ret)
{
	struct delegation delegation;

	core_get_delegation(datapath->ctx->core, &delegation);
	*ret = (struct core_event){.type = CORE_EVENT_DELEGATION_REVOKED,
				   .revoked = {.number = delegation.number}};
	if (datapath->programs)
		hb_bpf_delegate_grants(datapath->programs, &delegation, ret->revoked.granted_at);
}

void datapath_on_heartbeat_sent(struct bpf_datapath *datapath, const struct heartbeat *v,
				ha_time now)
{
	if (!datapath->programs)
		return;
	/*
	 * Tell the kernel about a new incarnation only when its first heartbeat is sent. The peers
	 * do not know the incarnation before then, and by then it has been saved to disk (P1). A
	 * new incarnation begins at start-up, and after `node stop` followed by `node start`.
	 */
	if (datapath->incarnation != v->header.incarnation) {
		datapath->incarnation = v->header.incarnation;
		hb_bpf_set_incarnation(datapath->programs, v->header.incarnation);
	}
	datapath->sequence = v->header.sequence;
	datapath_record_progress(datapath, now);
}

void datapath_record_progress(struct bpf_datapath *datapath, ha_time now)
{
	if (datapath->programs)
		hb_bpf_record_heartbeat(datapath->programs, datapath->sequence, now);
}

/* ---- floating IPs ---- */

void datapath_protect_fips(struct bpf_datapath *datapath, struct net_guard_request *list, size_t n)
{
	char errmsg[HB_PROBLEM_SIZE];
	bool enforced = false;

	for (size_t i = 0; i < n; i++) {
		const struct net_fip_config *fip = list[i].config;
		int r = datapath->programs ? hb_bpf_protect_address(datapath->programs, fip->family,
								    &fip->address)
					   : 0;

		if (i == 0 || list[i].link != list[i - 1].link)
			enforced = datapath->programs &&
				   attacher_wait_for_interface(datapath->attacher, list[i].link) &&
				   datapath_enforces_interface(datapath, list[i].link, errmsg);
		/* Without the programs on its interface, a virtual MAC address receives nothing. */
		if (r >= 0 && fip->has_virtual_mac)
			r = datapath_enforces_interface(datapath, list[i].link, errmsg)
				    ? hb_bpf_set_virtual_mac(datapath->programs, fip->family,
							     &fip->address, list[i].link,
							     fip->virtual_mac)
				    : -ENOPROTOOPT;
		list[i].result = r < 0 ? r : enforced;
	}
}

void datapath_unprotect_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip)
{
	if (datapath->programs)
		hb_bpf_unprotect_address(datapath->programs, fip->family, &fip->address);
}

void datapath_retire_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip)
{
	if (!datapath->programs)
		return;
	hb_bpf_retire_address(datapath->programs, fip->family, &fip->address);
	datapath->retains = true;
}

bool datapath_mute_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip)
{
	return datapath->programs &&
	       hb_bpf_mute_address(datapath->programs, fip->family, &fip->address) >= 0;
}

void datapath_unmute_fip(struct bpf_datapath *datapath, const struct net_fip_config *fip)
{
	if (datapath->programs)
		hb_bpf_unmute_address(datapath->programs, fip ? fip->family : 0,
				      fip ? &fip->address : NULL);
}

static bool address_may_be_served(int family, const void *ip, void *resources)
{
	return resources_fip_group_may_run(resources, family, ip);
}

void datapath_prune_retired_fips(struct bpf_datapath *datapath, struct resources *resources)
{
	datapath->retains = datapath->programs &&
			    hb_bpf_prune_addresses_except(datapath->programs, address_may_be_served,
							  resources) > 0;
}

bool datapath_enforces_fip(const struct bpf_datapath *datapath, const struct net_fip_config *fip,
			   char errmsg[HB_PROBLEM_SIZE])
{
	struct net_fip_location place;

	return datapath_enforces_interface(
		datapath, net_fip_locate(datapath->net, fip, &place) < 0 ? 0 : place.link, errmsg);
}

bool datapath_enforces_interface(const struct bpf_datapath *datapath, int link,
				 char errmsg[HB_PROBLEM_SIZE])
{
	const struct hb_bpf_problem *problem;

	(void)snprintf(errmsg, HB_PROBLEM_SIZE, "%.*s", HB_PROBLEM_SIZE - 1, datapath->problem);
	if (!datapath->programs)
		return false;
	for (unsigned int i = 0; (problem = attacher_get_problem(datapath->attacher, i)); i++) {
		/* The traffic of an address on loopback can arrive on any interface. */
		if (problem->index != link && link != LOOPBACK_INDEX)
			continue;
		memcpy(errmsg, problem->text, HB_PROBLEM_SIZE);
		return false;
	}
	return true;
}

bool datapath_enforces_group(const struct bpf_datapath *datapath, uint16_t group)
{
	char ignored[HB_PROBLEM_SIZE];

	for (uint16_t i = 0; i < datapath->ctx->config->n_resources; i++) {
		const struct resource_config *r = &datapath->ctx->config->resources[i];

		if (r->group == group && r->fip &&
		    !datapath_enforces_fip(datapath, r->fip, ignored))
			return false;
	}
	return true;
}

/* ---- lease filter for systemd units ---- */

int datapath_pin_unit_filter(const struct bpf_datapath *datapath, char ret[static PATH_MAX],
			     char errmsg[HB_ERROR_SIZE])
{
	/*
	 * Derive the pin's name from the run directory, so that each daemon on this machine has its
	 * own. bpffs allows no dots in names.
	 */
	int n = snprintf(ret, PATH_MAX, "%s%s", BPF_FS_DIRECTORY,
			 datapath->ctx->config->run_directory + 1);

	if (!datapath->programs || n < 0 || n >= PATH_MAX) {
		(void)snprintf(errmsg, HB_ERROR_SIZE, "%s",
			       datapath->problem[0] ? datapath->problem : "kernel_support is off");
		return -EOPNOTSUPP;
	}
	for (char *c = ret + strlen(BPF_FS_DIRECTORY); *c; c++)
		if (*c == '/' || *c == '.')
			*c = '-';
	return hb_bpf_pin_unit_filter(datapath->programs, ret, errmsg);
}
