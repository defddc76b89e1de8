/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/scsi/exposure.h"

#include "disk/scsi/backing.h"
#include "disk/scsi/scsi.h"
#include "include/proc.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define DETECT_LIMIT_US (10 * USEC_PER_SEC)
#define NOT_VIRTUAL	1 /* the exit status of systemd-detect-virt */

/* A container is left out: its kernel keeps running, and so does the watchdog. */
bool exposure_detect_pausable(void)
{
	static const char *const argv[] = {"systemd-detect-virt", "--vm", "--quiet", NULL};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = DETECT_LIMIT_US};
	struct proc_output output = {.discard_stderr = true};

	return proc_run_command(&program, &output) != NOT_VIRTUAL;
}

/* A device that is absent here is compared on the node that has it. */
static bool is_shared_with_others(const struct disk_list *disks, const char *others,
				  char errmsg[static DISK_ERRMSG_SIZE])
{
	_cleanup_free_ char *copy = strdup(others);

	for (char *rest = copy, *device; (device = strsep(&rest, "\n"));) {
		struct disk_list theirs = {0};

		if (disk_list_add_backing(&theirs, device, errmsg) >= 0 &&
		    disk_list_find_common(disks, &theirs))
			return set_errmsg(errmsg, DISK_ERRMSG_SIZE, true,
					  "its LUN also holds %.70s", device);
	}
	return false;
}

static enum reservability test_lun(const char *name, const char *cluster,
				   char errmsg[static DISK_ERRMSG_SIZE])
{
	const uint64_t key = scsi_pr_make_key(cluster, "", 0);
	_cleanup_(scsi_close) struct scsi_disk disk;
	struct scsi_pr_state state = {0};
	int r = scsi_open(name, &disk, errmsg);

	if (r >= 0)
		r = scsi_read_pr_state(&disk, true, &state, errmsg);
	if (r >= 0)
		r = scsi_test_preempt_abort(&disk, key, errmsg);
	if (r < 0)
		return r == -EOPNOTSUPP ? UNRESERVABLE : RESERVATION_FAILS;
	/* A start never removes such a key (E4). */
	for (size_t i = 0; i < state.n; i++)
		if (state.key[i] >> 48 != key >> 48)
			return set_errmsg(errmsg, DISK_ERRMSG_SIZE, RESERVATION_FAILS,
					  "%s has the key 0x%016" PRIx64 " of another cluster",
					  disk.path, state.key[i]);
	/* A conflict only shows that another node of this cluster has the disk now. */
	return scsi_check_writable(name, errmsg) == -EROFS ? RESERVATION_FAILS : RESERVABLE;
}

enum reservability exposure_test_disk(const struct exposure *e,
				      char errmsg[static DISK_ERRMSG_SIZE])
{
	enum reservability result = RESERVABLE;
	struct disk_list disks = {0};

	if ((e->lvm ? disk_list_add_volume_group(&disks, e->device, errmsg)
		    : disk_list_add_backing(&disks, e->device, errmsg)) < 0)
		return DISK_ABSENT;
	if (is_shared_with_others(&disks, e->others, errmsg))
		return UNRESERVABLE;
	for (size_t i = 0; i < disks.n && result == RESERVABLE; i++)
		result = test_lun(disks.name[i], e->cluster, errmsg);
	return result;
}

static bool is_pausable(const struct exposure *e)
{
	return *e->machine ? strcmp(e->machine, "physical") != 0 : exposure_detect_pausable();
}

static void audit_reserved_disk(const struct exposure *e, const struct audit *audit)
{
	char errmsg[DISK_ERRMSG_SIZE], text[512];
	enum reservability result = exposure_test_disk(e, errmsg);

	/* The audit of the storage stack reports a device that is absent. */
	if (result == RESERVABLE || result == DISK_ABSENT)
		return;
	(void)snprintf(
		text, sizeof text, "cannot reserve %.100s: %s. %s", e->device, errmsg,
		result == UNRESERVABLE
			? "Use a LUN of its own that has reservations, or set up fencing "
			  "instead, as the fencing guide describes"
			: "Correct that (sg_persist(8) shows and removes keys), and try again");
	audit->report(DISK_FINDING_NOT_READY, text, audit->userdata);
}

static void audit_exposed_disk(const struct exposure *e, const struct audit *audit)
{
	char errmsg[DISK_ERRMSG_SIZE], remedy[256] = "Set reservation = true for it", text[512];

	if (e->foreign)
		(void)snprintf(remedy, sizeof remedy, "%s",
			       "Use the type \"disk\" with reservation = true, or set up fencing");
	else if (exposure_test_disk(e, errmsg) == UNRESERVABLE)
		(void)snprintf(remedy, sizeof remedy,
			       "It cannot be reserved (%s), so set up fencing, as the "
			       "fencing guide describes",
			       errmsg);
	(void)snprintf(text, sizeof text,
		       "%s is a virtual machine, and after a pause it could overwrite what its "
		       "successor has written to %.60s. %s. If %s is never paused: "
		       "holdfast set node:%s machine=physical",
		       e->node, e->device, remedy, e->node, e->node);
	audit->report(DISK_FINDING_EXPOSED, text, audit->userdata);
}

void exposure_audit(const struct exposure *e, const struct audit *audit)
{
	if (audit->reservation)
		audit_reserved_disk(e, audit);
	else if (e->exposed && is_pausable(e))
		audit_exposed_disk(e, audit);
}
