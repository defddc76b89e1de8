/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds and removes orphans of a previous daemon: addresses on interfaces, and services that may
 * still be running.
 */
#include "agent/daemon/orphans.h"

#include "lib/startup/load_files.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/node/standby_units.h"
#include "lib/startup/hot_restart.h"

#include "lib/util/log.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

/*
 * Fills `list` with the configured floating IPs to remove, and returns their number. A group
 * without autostart is skipped, because other cluster software may still be serving it on this node
 * (G24). Addresses that Holdfast itself added for such a group are recognized by their protocol
 * mark (IFA_PROTO) instead. If the kernel does not support that mark, no group is skipped.
 */
static size_t list_fips_to_remove(struct net *net, const struct config *config,
				  struct net_fip_config *list)
{
	bool marks = net_kernel_has_ifa_proto(net);
	size_t n = 0;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].fip &&
		    (!marks || config->groups[config->resources[i].group].autostart))
			list[n++] = *config->resources[i].fip;
	return n;
}

static int remove_orphaned_fips(struct net *net, const struct config *config)
{
	_cleanup_free_ struct net_fip_config *list = NULL;
	size_t n;

	list = calloc(config->n_resources + 1U, sizeof *list);
	if (!list)
		return -ENOMEM;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].fip)
			net_remove_orphaned_virtual_mac(net, config->resources[i].fip);
	n = list_fips_to_remove(net, config, list);
	return net_remove_orphans(net, list, n);
}

/* Marks all floating IPs as possibly assigned, so that the core stops them. */
static void mark_fips_as_orphans(struct agent *agent)
{
	for (uint16_t i = 0; i < agent->ctx.config->n_resources; i++)
		if (agent->ctx.config->resources[i].fip)
			resources_get_orphans(agent->resources)[i] = true;
}

int orphans_clean_at_cold_start(struct agent *agent)
{
	int removed = remove_orphaned_fips(agent->net, agent->ctx.config), r;

	if (removed > 0)
		log_notice("removed %d leftover floating IP%s", removed, removed == 1 ? "" : "s");
	if (removed < 0)
		log_warning("cannot remove all leftover floating IPs (%s). Trying again before "
			    "this node joins the cluster",
			    strerror(-removed));
	resources_find_orphans(agent->resources);
	if (removed < 0)
		mark_fips_as_orphans(agent);
	/*
	 * The previous daemon's BPF programs had to stay attached until now, to block that daemon's
	 * floating IPs until their removal (K12).
	 */
	r = datapath_start(&agent->bpf);
	if (r >= 0 && removed >= 0)
		datapath_prune_retired_fips(&agent->bpf, agent->resources);
	return r;
}

void orphans_remove_unowned_fips(struct agent *agent)
{
	if (remove_orphaned_fips(agent->net, agent->ctx.config) < 0)
		mark_fips_as_orphans(agent);
	else
		datapath_prune_retired_fips(&agent->bpf, agent->resources);
}

/* ---- holdfastd --cleanup ---- */

/*
 * Returns whether a daemon listens on the API socket. This includes a hung daemon whose accept
 * queue is full.
 */
static bool is_daemon_listening(const char *socket_path)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un address;

	return fd >= 0 && varlink_make_address(socket_path, &address) >= 0 &&
	       (connect(fd, (struct sockaddr *)&address, sizeof address) == 0 || errno == EAGAIN);
}

/*
 * Removes orphaned floating IPs and logs the result. If `config` is NULL, only addresses with
 * Holdfast's protocol mark (IFA_PROTO) are removed. A configuration that has not been validated
 * (`checked` is false) could name any address of this machine. An unvalidated configuration is
 * therefore used only if the kernel does not support that mark.
 */
static int remove_fips_and_log(const struct config *config, bool checked)
{
	struct net *net = NULL;
	int r = net_new(&net);

	if (r >= 0 && config && (checked || !net_kernel_has_ifa_proto(net)))
		r = remove_orphaned_fips(net, config);
	else if (r >= 0)
		r = net_remove_orphans(net, NULL, 0);
	if (r < 0)
		log_err("cannot remove the floating IPs: %s", strerror(-r));
	else if (r > 0)
		log_notice("removed %d floating IP%s", r, r == 1 ? "" : "s");
	(void)net_free(net);
	return r;
}

int agent_cleanup_fips(const char *config_path)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	int loaded, checked, r = 0;
	bool resumes;

	if (!report)
		return -ENOMEM;
	loaded = agent_load_config(config_path, false, &config, report, &text);
	if (is_daemon_listening(config ? config->socket_path : VARLINK_SOCKET_PATH)) {
		log_err("holdfastd is running on this node and manages its floating IPs itself");
		(void)config_free(config);
		return -EBUSY;
	}
	resumes = config && hot_restart_is_expected(config->run_directory);
	/* remove the addresses with Holdfast's mark now, without waiting for the validation */
	if (config && !resumes)
		(void)remove_fips_and_log(NULL, false);
	/* The next daemon may fail to start, or be a version without start barriers (G39c). */
	standby_units_remove_barriers(config ? config->run_directory : "/run/holdfast");
	checked = config ? agent_check_config(config_path, text, report) : 0;
	if (checked == -EINVAL) {
		config_report_log(report, config_path);
		config = config_free(config);
		loaded = checked;
	}
	/*
	 * keep the addresses only if the configuration is valid; otherwise no daemon will start to
	 * adopt them
	 */
	if (resumes && checked >= 0) {
		log_notice("leaving the floating IPs configured; holdfastd will manage them again "
			   "when it restarts");
	} else {
		r = remove_fips_and_log(config, checked >= 0);
		if (r >= 0)
			datapath_clear_dead_daemon(config &&
						   resources_fip_group_has_orphans(config));
	}
	(void)config_free(config);
	return r < 0 ? r : loaded < 0 ? loaded : 0;
}

/* ---- holdfastd --ebpf-detach ---- */

int bpf_detach_main(int argc, char **)
{
	int r;

	if (argc > 1) {
		(void)fprintf(stderr, "Usage: holdfastd --ebpf-detach\n");
		return AGENT_EXIT_USAGE;
	}
	if (is_daemon_listening(VARLINK_SOCKET_PATH)) {
		log_err("holdfastd is running on this node. Stop it first");
		return AGENT_EXIT_BUSY;
	}
	r = datapath_detach_all();
	return agent_exit_code(r < 0 ? r : 0);
}
