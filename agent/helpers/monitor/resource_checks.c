/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Periodic health checks of running resources. They run in holdfast-work and may block. */
#include "include/ipc/disk.h"
#include "include/ipc/nfs.h"
#include "lib/resource/disk.h"
#include "lib/resource/nfs.h"
#include "lib/resource/ocf.h"
#include "lib/resource/inspect/ocf_metadata.h"
#include "lib/resource/driver.h"

#include <errno.h>

#define CHECK_INTERVAL_S 10
/*
 * Interval of the check of a disk with a SCSI reservation. It is short, because another node may
 * have taken the reservation.
 */
#define RESERVATION_INTERVAL_S 1
#define READ_INTERVAL_S	       60
#define CHECK_TIMEOUT_S	       20
/* The check of a busy NFS server waits in the same queue as the requests of its clients. */
#define NFS_TIMEOUT_S 30

/* ---- disks and volumes ---- */

/*
 * Runs a storage helper program and returns its verdict. Frees `argv`, which is NULL if the program
 * `name` was not found.
 */
static enum resource_probe_result run_storage_check(const char *name, char **argv,
						    const struct resource_runner *runner,
						    char text[static EVENT_TEXT_SIZE])
{
	struct proc_program program = {.argv = argv};
	struct proc_result end = {.outcome = PROC_NOT_RUN};

	if (argv)
		runner->run(&program, DISK_REASON, &end, text, runner->userdata);
	else
		(void)snprintf(end.text, sizeof end.text, "%s is not installed", name);
	(void)exec_env_free(argv);
	if (!text[0])
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s", end.text);
	return resources_parse_storage_exit(&end);
}

static int list_disk_checks(const struct resource_config *r,
			    struct resource_check ret[static RESOURCE_CHECKS_MAX],
			    char errmsg[static EVENT_TEXT_SIZE])
{
	const struct disk_priv *priv = r->priv;

	(void)errmsg;
	ret[0] = (struct resource_check){.depth = 0,
					 .interval_s = priv->reservation ? RESERVATION_INTERVAL_S
									 : CHECK_INTERVAL_S,
					 .timeout_s = CHECK_TIMEOUT_S};
	ret[1] = (struct resource_check){
		.depth = 10, .interval_s = READ_INTERVAL_S, .timeout_s = CHECK_TIMEOUT_S};
	return 2;
}

static enum resource_probe_result run_disk_check(const struct resource_config *r,
						 const struct resource_check *check,
						 const struct resource_runner *runner,
						 char text[static EVENT_TEXT_SIZE])
{
	const char *action = check->depth > 0 ? "read" : "look";

	return run_storage_check(DISK_PROGRAM, disk_build_argv(r, action, runner->config, NULL),
				 runner, text);
}

static enum resource_probe_result run_bind_check(const struct resource_config *r,
						 const struct resource_check *,
						 const struct resource_runner *runner,
						 char text[static EVENT_TEXT_SIZE])
{
	return run_storage_check(DISK_PROGRAM, bind_build_argv(r, "find", runner->config), runner,
				 text);
}

static int list_single_check(const struct resource_config *,
			     struct resource_check ret[static RESOURCE_CHECKS_MAX],
			     char[static EVENT_TEXT_SIZE])
{
	ret[0] = (struct resource_check){.interval_s = CHECK_INTERVAL_S,
					 .timeout_s = CHECK_TIMEOUT_S};
	return 1;
}

static enum resource_probe_result run_volume_check(const struct resource_config *r,
						   const struct resource_check *,
						   const struct resource_runner *runner,
						   char text[static EVENT_TEXT_SIZE])
{
	return run_storage_check(VOLUME_PROGRAM, volume_build_argv(r, "look", runner->config, NULL),
				 runner, text);
}

/* ---- NFS servers ---- */

static int list_nfs_checks(const struct resource_config *,
			   struct resource_check ret[static RESOURCE_CHECKS_MAX],
			   char[static EVENT_TEXT_SIZE])
{
	ret[0] =
		(struct resource_check){.interval_s = CHECK_INTERVAL_S, .timeout_s = NFS_TIMEOUT_S};
	return 1;
}

static enum resource_probe_result run_nfs_check(const struct resource_config *r,
						const struct resource_check *,
						const struct resource_runner *runner,
						char text[static EVENT_TEXT_SIZE])
{
	return run_storage_check(NFS_PROGRAM, nfs_build_argv(r, "check", runner->config), runner,
				 text);
}

/* ---- OCF agents ---- */

static int list_ocf_checks(const struct resource_config *r,
			   struct resource_check ret[static RESOURCE_CHECKS_MAX],
			   char errmsg[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ struct ocf_metadata *meta = calloc(1, sizeof *meta);
	const struct ocf_priv *priv = r->priv;
	char path[OCF_PATH_SIZE];
	int k = meta ? ocf_agent_path(priv->agent, path) : -ENOMEM;

	if (k >= 0)
		k = ocf_metadata_read(path, meta, errmsg);
	if (k < 0)
		return k;
	if (!meta->n_checks && priv->check_interval_s)
		meta->checks[meta->n_checks++] =
			(struct resource_check){.timeout_s = CHECK_TIMEOUT_S};
	memcpy(ret, meta->checks, sizeof meta->checks);
	/* The configuration replaces the values of the quickest check, and bounds the others. */
	for (int i = 0; i < meta->n_checks; i++) {
		if (priv->check_interval_s &&
		    (i == 0 || ret[i].interval_s < priv->check_interval_s))
			ret[i].interval_s = priv->check_interval_s;
		if (priv->check_timeout_s && (i == 0 || ret[i].timeout_s < priv->check_timeout_s))
			ret[i].timeout_s = priv->check_timeout_s;
	}
	(void)snprintf(errmsg, EVENT_TEXT_SIZE, "its resource agent has no regular monitor action");
	return meta->n_checks;
}

static enum resource_probe_result run_ocf_monitor(const struct resource_config *r,
						  const struct resource_check *check,
						  const struct resource_runner *runner,
						  char text[static EVENT_TEXT_SIZE])
{
	const struct exec_context context = {.resource = r->name, .group = ""};
	_cleanup_(ocf_action_free) struct ocf_action action;
	struct proc_result end = {.outcome = PROC_NOT_RUN};
	char buf[EVENT_TEXT_SIZE];
	int k = ocf_action_init(
		&action, r, "monitor",
		ocf_env_new(r, check->timeout_s * USEC_PER_SEC, check, exec_env_new(&context)));

	if (k < 0) {
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s", strerror(-k));
		return RESOURCE_PROBE_UNKNOWN;
	}
	runner->run(&action.program, OCF_REASON, &end, text, runner->userdata);
	if (!text[0])
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s", ocf_describe_exit(&end, buf));
	return ocf_driver.evaluate_probe(&end);
}

const struct resource_monitor_ops *resource_get_monitor_ops(const struct resource_type *type)
{
	static const struct resource_monitor_ops disk = {.list_checks = list_disk_checks,
							 .run_check = run_disk_check,
							 .ready_after_start = true},
						 bind = {.list_checks = list_single_check,
							 .run_check = run_bind_check,
							 .ready_after_start = true},
						 volume = {.list_checks = list_single_check,
							   .run_check = run_volume_check},
						 nfs = {.list_checks = list_nfs_checks,
							.run_check = run_nfs_check},
						 ocf = {.list_checks = list_ocf_checks,
							.run_check = run_ocf_monitor};

	return type == &resource_disk	  ? &disk
	       : type == &resource_bind	  ? &bind
	       : type == &resource_volume ? &volume
	       : type == &resource_nfs	  ? &nfs
	       : type == &resource_ocf	  ? &ocf
					  : NULL;
}
