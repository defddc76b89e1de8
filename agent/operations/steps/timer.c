/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Copies the time at which a persistent timer has last elapsed from the other nodes (G39d). systemd
 * keeps that time as the modification time of a stamp file, and reads it when the timer starts.
 */
#include "agent/operations/steps/start.h"
#include "include/varlink.h"
#include "lib/util/time.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#define STAMP_DIRECTORY "/var/lib/systemd/timers"
#define CALL_TIMEOUT_US (3 * USEC_PER_SEC)

static bool format_stamp_path(const char *unit, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, STAMP_DIRECTORY "/stamp-%.255s", unit);
	return !strchr(unit, '/') && unit_name_has_type(unit, ".timer");
}

uint64_t timer_read_stamp_us(const char *unit)
{
	char path[PATH_MAX];
	struct stat st;

	/* systemd ignores a stamp from the future, which no correct stamp could replace. */
	if (!format_stamp_path(unit, path) || lstat(path, &st) < 0 || st.st_mtime < 0 ||
	    st.st_mtime > time(NULL))
		return 0;
	return (uint64_t)st.st_mtime * USEC_PER_SEC + (uint64_t)st.st_mtim.tv_nsec / 1000;
}

static void advance_stamp(const char *unit, uint64_t us)
{
	const struct timespec at = {(time_t)(us / USEC_PER_SEC), (long)(us % USEC_PER_SEC * 1000)};
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];

	if (at.tv_sec > time(NULL) || us <= timer_read_stamp_us(unit) ||
	    !format_stamp_path(unit, path))
		return;
	(void)mkdir(STAMP_DIRECTORY, 0755);
	fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd < 0 || futimens(fd, (struct timespec[]){at, at}) < 0)
		err(EX_IOERR, "cannot write %s", path);
}

/* Returns 0 if the node has no stamp or does not answer. */
static uint64_t fetch_stamp_us(const char *socket, const char *node, const char *unit)
{
	char errmsg[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_auto_t *reply = NULL;
	int r = varlink_client_connect_host(socket, node, errmsg, &client);

	if (r >= 0)
		r = varlink_client_call(
			client, "UnitStep",
			json_pack("{s:s, s:s}", "unit", unit, "step", "describe-timer"),
			CALL_TIMEOUT_US, &reply);
	(void)varlink_client_free(client);
	if (r < 0)
		return 0;
	return (uint64_t)MAX(field_get_int(field_get_object(reply, "output"), "stamp_us"), 0);
}

int timer_copy_stamp_main(int argc, char **argv)
{
	struct varlink_client *client = NULL;
	json_auto_t *reply = NULL;
	const json_t *status, *node;
	int r;

	if (argc != 3)
		return EX_USAGE;
	r = varlink_client_connect(argv[1], &client);
	if (r >= 0)
		r = varlink_client_call(client, "GetStatus", json_object(), CALL_TIMEOUT_US,
					&reply);
	(void)varlink_client_free(client);
	if (r < 0)
		errx(EX_UNAVAILABLE, "cannot list the nodes: %s", strerror(-r));
	status = field_get_object(reply, "status");
	field_each (node, status, "nodes") {
		const char *name = field_get_string(node, "name");

		if (field_get_bool(node, "can_host") && !field_equals(node, "status", "Offline") &&
		    !field_equals(status, "self", name))
			advance_stamp(argv[2], fetch_stamp_us(argv[1], name, argv[2]));
	}
	return EX_OK;
}
