/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How resources are asked whether they still run. That is done in holdfast-work, and may wait. */
#include "include/disk.h"
#include "resource/disk.h"
#include "resource/ocf.h"
#include "resource/ocf_metadata.h"
#include "resource/types.h"

#include <errno.h>

#define LOOK_S	   10
#define OWNER_S	   1 /* between looks with a reservation: another node may have taken the disk */
#define READ_S	   60
#define LOOK_LIMIT 20

/* ---- disks and volumes ---- */

/* Frees `argv`. NULL: the program `name` was not found. */
static enum resource_found ask(const char *name, char **argv, const struct resource_runner *runner,
			       char text[static EVENT_TEXT_SIZE])
{
	struct proc_program program = {.argv = argv};
	struct proc_end end = {.how = PROC_NOT_RUN};

	if (argv)
		runner->run(&program, DISK_REASON, &end, text, runner->userdata);
	else
		(void)snprintf(end.text, sizeof end.text, "%s is not installed", name);
	(void)exec_env_free(argv);
	if (!text[0])
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s", end.text);
	return resources_judge_disk(&end);
}

static int disk_looks(const struct resource_config *r,
		      struct resource_look ret[static RESOURCE_LOOKS_MAX],
		      char why[static EVENT_TEXT_SIZE])
{
	const struct disk_own *own = r->own;

	(void)why;
	ret[0] = (struct resource_look){.depth = 0,
					.interval_s = own->reservation ? OWNER_S : LOOK_S,
					.timeout_s = LOOK_LIMIT};
	ret[1] = (struct resource_look){.depth = 10, .interval_s = READ_S, .timeout_s = LOOK_LIMIT};
	return 2;
}

static enum resource_found disk_look(const struct resource_config *r,
				     const struct resource_look *how,
				     const struct resource_runner *runner,
				     char text[static EVENT_TEXT_SIZE])
{
	const char *action = how->depth > 0 ? "read" : "look";

	return ask(DISK_PROGRAM, disk_arguments(r, action, runner->config, NULL), runner, text);
}

static int volume_looks(const struct resource_config *,
			struct resource_look ret[static RESOURCE_LOOKS_MAX],
			char[static EVENT_TEXT_SIZE])
{
	ret[0] = (struct resource_look){.interval_s = LOOK_S, .timeout_s = LOOK_LIMIT};
	return 1;
}

static enum resource_found volume_look(const struct resource_config *r,
				       const struct resource_look *,
				       const struct resource_runner *runner,
				       char text[static EVENT_TEXT_SIZE])
{
	return ask(VOLUME_PROGRAM, volume_arguments(r, "look", runner->config, NULL), runner, text);
}

/* ---- OCF agents ---- */

static int ocf_looks(const struct resource_config *r,
		     struct resource_look ret[static RESOURCE_LOOKS_MAX],
		     char why[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ struct ocf_metadata *meta = calloc(1, sizeof *meta);
	char path[OCF_PATH_SIZE];
	int k = meta ? ocf_path(((const struct ocf_own *)r->own)->agent, path) : -ENOMEM;

	if (k >= 0)
		k = ocf_metadata_read(path, meta, why);
	if (k < 0)
		return k;
	memcpy(ret, meta->looks, sizeof meta->looks);
	(void)snprintf(why, EVENT_TEXT_SIZE, "its resource agent has no regular monitor action");
	return meta->n_looks;
}

static enum resource_found ocf_look(const struct resource_config *r,
				    const struct resource_look *how,
				    const struct resource_runner *runner,
				    char text[static EVENT_TEXT_SIZE])
{
	const struct exec_context context = {.resource = r->name, .group = ""};
	_cleanup_(ocf_action_done) struct ocf_action action;
	struct proc_end end = {.how = PROC_NOT_RUN};
	char buf[EVENT_TEXT_SIZE];
	int k = ocf_action_make(
		&action, r, "monitor",
		ocf_env_new(r, how->timeout_s * USEC_PER_SEC, how, exec_env_new(&context)));

	if (k < 0) {
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s", strerror(-k));
		return RESOURCE_UNSURE;
	}
	runner->run(&action.program, OCF_REASON, &end, text, runner->userdata);
	if (!text[0])
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s", ocf_explain(&end, buf));
	return r->type->judge(&end);
}

const struct resource_watcher *resource_watcher(const struct resource_type *type)
{
	static const struct resource_watcher disk = {disk_looks, disk_look},
					     volume = {volume_looks, volume_look},
					     ocf = {ocf_looks, ocf_look};

	return type == &resource_disk	  ? &disk
	       : type == &resource_volume ? &volume
	       : type == &resource_ocf	  ? &ocf
					  : NULL;
}
