/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Configures systemd to attach the BPF lease filter to a unit with isolate_on_quorum_loss
 * (docs/design/kernel.md, K18).
 */
#include "lib/resource/systemd_internal.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define DROP_IN	 "50-holdfast.conf"
#define FILE_MAX 4096

static bool read_triggering_socket(sd_bus_message *m, char ret[static EVENT_TEXT_SIZE])
{
	static const char end[] = ".socket";
	const char *by;

	ret[0] = '\0';
	if (sd_bus_message_get_error(m) || sd_bus_message_enter_container(m, 'v', "as") < 0 ||
	    sd_bus_message_enter_container(m, 'a', "s") < 0)
		return false;
	while (sd_bus_message_read(m, "s", &by) > 0) {
		size_t n = strlen(by);

		if (n >= strlen(end) && strcmp(by + n - strlen(end), end) == 0)
			(void)snprintf(ret, EVENT_TEXT_SIZE, "%.*s", EVENT_TEXT_SIZE - 1, by);
	}
	return true;
}

static bool reply_lists_filter(sd_bus_message *m, const char *program)
{
	const char *path;

	if (sd_bus_message_get_error(m) || sd_bus_message_enter_container(m, 'v', "as") < 0 ||
	    sd_bus_message_enter_container(m, 'a', "s") < 0)
		return false;
	while (sd_bus_message_read(m, "s", &path) > 0)
		if (strcmp(path, program) == 0)
			return true;
	return false;
}

/*
 * Writes the drop-in file that attaches the BPF lease filter to the unit. Returns 1 if the file has
 * changed, 0 if it has not, or -errno.
 */
static int write_filter_drop_in(const struct systemd *systemd, const char *unit,
				const char *program, unsigned int flags)
{
	_cleanup_free_ char *old_text = NULL;
	char directory[PATH_MAX], path[PATH_MAX + sizeof DROP_IN], text[2 * PATH_MAX + 300];
	mode_t mode;
	size_t size;
	int n = snprintf(directory, sizeof directory, "%s/%s.d", systemd->config.directory, unit);

	if (n < 0 || (size_t)n >= sizeof directory)
		return -ENAMETOOLONG;
	if (mkdir(directory, 0755) < 0 && errno != EEXIST)
		return -errno;
	(void)snprintf(path, sizeof path, "%s/" DROP_IN, directory);
	n = snprintf(text, sizeof text,
		     "# By holdfastd, for isolate_on_quorum_loss\n[Service]\n"
		     "IPIngressFilterPath=%s\nIPEgressFilterPath=%s\n%s",
		     program, program, flags & SYSTEMD_PRIVATE_MOUNTS ? "PrivateMounts=yes\n" : "");
	if (n < 0 || (size_t)n >= sizeof text)
		return -ENAMETOOLONG;
	if (file_load(path, FILE_MAX, &old_text, &size, &mode) >= 0 && strcmp(old_text, text) == 0)
		return 0;
	n = file_write_atomic(path, text, (size_t)n, NULL);
	if (n >= 0) /* systemd warns at each reload about a file that only root can read */
		(void)chmod(path, 0644);
	return n < 0 ? n : 1;
}

static int request_daemon_reload(struct systemd *systemd, const struct systemd_call *call)
{
	systemd->reloads++;
	return sd_bus_call_method_async(systemd->bus, call->slot, MANAGER_NAME, MANAGER_PATH,
					MANAGER_INTERFACE, "Reload", call->on_reply, call->userdata,
					NULL);
}

void systemd_end_isolation(struct systemd *systemd, const char *unit)
{
	char path[PATH_MAX];
	int r;

	(void)snprintf(path, sizeof path, "%s/%s.d/" DROP_IN, systemd->config.directory, unit);
	r = unlink(path) < 0 ? -errno : systemd_connect(systemd);
	if (r >= 0)
		r = request_daemon_reload(systemd, &(struct systemd_call){0});
	if (r < 0 && r != -ENOENT)
		log_warning("cannot end the isolation of %s: %s. Remove %s, and reload systemd",
			    unit, strerror(-r), path);
}

/* ---- before a start or a probe ---- */

static int on_daemon_reloaded(sd_bus_message *, void *userdata, sd_bus_error *);

static int query_filter_path(struct unit_operation *op);

/*
 * A reload takes systemd long, and reads the drop-ins of all units. If another operation has
 * requested one meanwhile, the next query therefore only has to queue behind that request.
 */
static int load_drop_in(struct unit_operation *op)
{
	const struct systemd_call call = {&op->call, on_daemon_reloaded, op};

	return op->systemd->reloads > op->reloads_before
		       ? query_filter_path(op)
		       : request_daemon_reload(op->systemd, &call);
}

static int on_filter_path_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_operation *op = userdata;
	bool reloaded = op->reloaded,
	     known = reply_lists_filter(m, op->program) && (reloaded || !op->rewritten);

	op->call = sd_bus_slot_unref(op->call);
	op->reloaded = true;
	/*
	 * Continue if systemd has loaded the filter. After one reload, a probe and a best-effort
	 * start continue either way.
	 */
	if (known || (reloaded && (op->probe_only || op->best_effort)))
		systemd_continue_operation(op);
	else if (reloaded)
		systemd_fail_operation(
			op, "the unit cannot be isolated: it already sets other IP filters");
	else if (load_drop_in(op) < 0)
		systemd_fail_operation(op,
				       "the unit cannot be isolated: systemd is not responding");
	return 0;
}

static int query_filter_path(struct unit_operation *op)
{
	const struct systemd_call call = {&op->call, on_filter_path_reply, op};

	return systemd_get_property(op->systemd, op->unit, SERVICE_INTERFACE, "IPEgressFilterPath",
				    &call);
}

static int on_daemon_reloaded(sd_bus_message *, void *userdata, sd_bus_error *)
{
	struct unit_operation *op = userdata;

	op->call = sd_bus_slot_unref(op->call);
	if (query_filter_path(op) < 0)
		systemd_fail_operation(op,
				       "the unit cannot be isolated: systemd is not responding");
	return 0;
}

/*
 * The check after the start then reports the missing filter as a leak (K26). systemd handles the
 * reload before the start, because both requests use one connection.
 */
static void start_without_filter(struct unit_operation *op, const char *socket)
{
	log_warning("%s is not isolated, because it is socket-activated by %s", op->unit, socket);
	systemd_end_isolation(op->systemd, op->unit);
	systemd_continue_operation(op);
}

/*
 * Fails the start of an isolated unit that uses socket activation. Its sockets would belong to the
 * socket unit, which has no lease filter.
 */
static int on_triggered_by_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_operation *op = userdata;
	char by[EVENT_TEXT_SIZE];

	op->call = sd_bus_slot_unref(op->call);
	if (!read_triggering_socket(m, by))
		systemd_fail_operation(op, "%s: cannot query the triggers of the unit", op->unit);
	else if (by[0] && op->best_effort)
		start_without_filter(op, by);
	else if (by[0])
		systemd_fail_operation(op, "cannot be isolated: it is socket-activated by %s", by);
	else if (query_filter_path(op) < 0)
		systemd_fail_operation(op,
				       "the unit cannot be isolated: systemd is not responding");
	return 0;
}

int systemd_prepare_isolation(struct unit_operation *op, const char *program, unsigned int flags)
{
	const struct systemd_call call = {&op->call, on_triggered_by_reply, op};
	int r = write_filter_drop_in(op->systemd, op->unit, program, flags);

	op->best_effort = flags & SYSTEMD_BEST_EFFORT;
	op->rewritten = r > 0;
	op->reloads_before = op->systemd->reloads;
	op->program = strdup(program);
	if (r < 0 || !op->program)
		return r < 0 ? r : -ENOMEM;
	return op->probe_only ? query_filter_path(op)
			      : systemd_get_property(op->systemd, op->unit, UNIT_INTERFACE,
						     "TriggeredBy", &call);
}
