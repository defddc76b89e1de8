/* SPDX-License-Identifier: GPL-3.0-or-later */
/* fence_holdfast_libvirt controls a guest on one or more libvirt hosts, through virsh (X28). */
#include "fence/agents/libvirt.h"

#include "fence/agents/deadline.h"
#include "lib/util/utf8.h"

#include <stdlib.h>
#include <string.h>

#define URIS_SIZE   8192
#define GUEST_MAX   255
#define OUTPUT_MAX  (1024U * 1024U) /* a host lists about 60 bytes for each guest */
#define COMMAND_MAX (sizeof LIBVIRT_QUERY + (size_t)2 * GUEST_MAX)

struct libvirt {
	char virsh[PATH_MAX], uris[URIS_SIZE];
	struct libvirt_host hosts[LIBVIRT_HOSTS_MAX];
	size_t n_hosts;
	const char *guest;
	uint64_t session_us;
	char *output; /* of the last run of virsh */
};

static const struct fence_param params[] = {
	{.name = "uri",
	 .text = "Comma-separated libvirt URIs of all hosts that may run the guest, such as "
		 "qemu+ssh://fence@host1/system"},
	{.name = "plug", .old_name = "port", .letter = 'n', .text = "Name or UUID of the guest"},
	/* libvirt waits for up to 15 s for a process that ignores SIGTERM. */
	{.name = "shell_timeout",
	 .kind = FENCE_KIND_SECOND,
	 .default_value = "15",
	 .text = "Wait up to X seconds for the reply to a command"},
};

static int parse_uris(struct libvirt *libvirt, const char *list, struct fence_error *error)
{
	char *rest;

	if (list && (strlen(list) >= sizeof libvirt->uris || !utf8_is_printable(list)))
		return fence_set_error(error, true, "uri is too long or not printable");
	(void)snprintf(libvirt->uris, sizeof libvirt->uris, "%s", list ? list : "");
	for (char *uri = strtok_r(libvirt->uris, ", ", &rest); uri;
	     uri = strtok_r(NULL, ", ", &rest)) {
		if (libvirt->n_hosts == LIBVIRT_HOSTS_MAX)
			return fence_set_error(error, true, "uri lists more than %d hosts",
					       LIBVIRT_HOSTS_MAX);
		libvirt->hosts[libvirt->n_hosts++].uri = uri;
	}
	if (libvirt->n_hosts == 0)
		return fence_set_error(error, true,
				       "uri is missing: list all hosts that may run the guest");
	return 0;
}

static int libvirt_init_settings(const struct fence_args *args, void *device,
				 struct fence_error *error)
{
	struct libvirt *libvirt = device;
	const char *guest = fence_args_get_string(args, "plug");

	if (!guest)
		return fence_set_error(error, true,
				       "plug is missing: specify the name or UUID of the guest");
	if (strlen(guest) > GUEST_MAX || strchr(guest, '\'') || !utf8_is_printable(guest))
		return fence_set_error(error, true,
				       "plug cannot be passed to virsh; use the UUID of the guest");
	if (!proc_find_in_path("virsh", libvirt->virsh))
		return fence_set_error(error, true,
				       "virsh is not installed. It is in the package "
				       "libvirt-clients (RPM: libvirt-client)");
	libvirt->guest = guest;
	libvirt->session_us = fence_args_get_duration_us(args, "login_timeout") +
			      fence_args_get_duration_us(args, "shell_timeout");
	libvirt->output = malloc(OUTPUT_MAX + 1);
	if (!libvirt->output)
		return fence_set_error(error, true, "out of memory");
	return parse_uris(libvirt, fence_args_get_string(args, "uri"), error);
}

static void libvirt_close(void *device)
{
	free(((struct libvirt *)device)->output);
}

/* virsh prints several errors for a failure, and the last one has the cause. */
static int fail_virsh(const struct libvirt *libvirt, const struct libvirt_host *host,
		      const struct proc_result *end, struct fence_error *error)
{
	static const char prefix[] = "error: ";
	const char *cause = end->text;
	char text[240];

	if (end->outcome == PROC_EXITED && !end->aborted)
		for (const char *at = libvirt->output; (at = strstr(at, prefix)); at = cause)
			cause = at + strlen(prefix);
	(void)utf8_sanitize(text, sizeof text, cause, strcspn(cause, "\r\n"));
	return fence_set_error(error, false, "%.100s: %s", host->uri, text);
}

/* All runs share one buffer, which a run fills only while finish_virsh() waits for it. */
struct virsh_run {
	struct proc_watch watch;
	struct proc_output output;
};

static void start_virsh(struct libvirt *libvirt, const struct libvirt_host *host, char *commands,
			ha_time until, struct virsh_run *ret)
{
	char connect[sizeof "--connect=" + URIS_SIZE];
	const struct proc_program program = {
		.argv = (char *[]){libvirt->virsh, (char[]){"--quiet"}, connect, commands, NULL},
		.timeout_us = fence_remaining_us(until, libvirt->session_us),
		.dies_with_parent = true};

	(void)snprintf(connect, sizeof connect, "--connect=%s", host->uri);
	ret->output = (struct proc_output){
		.data = libvirt->output, .size = OUTPUT_MAX, .max_total = OUTPUT_MAX};
	proc_watch_start(&ret->watch, &program, &ret->output);
}

static int finish_virsh(struct libvirt *libvirt, const struct libvirt_host *host,
			struct virsh_run *run, struct fence_error *error)
{
	proc_watch_wait(&run->watch);
	libvirt->output[run->output.n] = '\0';
	return proc_succeeded(&run->watch.result)
		       ? 0
		       : fail_virsh(libvirt, host, &run->watch.result, error);
}

/* The hosts are asked in parallel, so that their number does not delay a failover. */
static int query_all_hosts(struct libvirt *libvirt, ha_time until, enum fence_power *ret_power,
			   struct fence_error *error)
{
	struct virsh_run runs[LIBVIRT_HOSTS_MAX];
	char query[COMMAND_MAX];
	int r = 0;

	(void)snprintf(query, sizeof query, LIBVIRT_QUERY, libvirt->guest, libvirt->guest);
	for (size_t i = 0; i < libvirt->n_hosts; i++)
		start_virsh(libvirt, &libvirt->hosts[i], query, until, &runs[i]);
	for (size_t i = 0; i < libvirt->n_hosts; i++) {
		struct libvirt_host *host = &libvirt->hosts[i];

		if (r < 0) {
			proc_watch_kill(&runs[i].watch);
			proc_watch_wait(&runs[i].watch);
			continue;
		}
		r = finish_virsh(libvirt, host, &runs[i], error);
		if (r >= 0)
			r = libvirt_parse_query(libvirt->output, libvirt->guest, host, error);
	}
	return r < 0 ? r
		     : libvirt_combine_states(libvirt->hosts, libvirt->n_hosts, libvirt->guest,
					      ret_power, error);
}

/* A guest may migrate to a host that has already been asked, so "off" needs a second round. */
static int libvirt_read_power_state(void *device, ha_time until, enum fence_power *ret_power,
				    struct fence_error *error)
{
	struct libvirt *libvirt = device;
	enum fence_power power = FENCE_POWER_UNKNOWN;
	int r = query_all_hosts(libvirt, until, &power, error);

	if (r >= 0 && power == FENCE_POWER_OFF && libvirt->n_hosts > 1)
		r = query_all_hosts(libvirt, until, &power, error);
	if (r >= 0)
		*ret_power = power;
	return r;
}

static int command_guest(struct libvirt *libvirt, const struct libvirt_host *host, const char *verb,
			 ha_time until, struct fence_error *error)
{
	char command[COMMAND_MAX];
	struct virsh_run run;

	(void)snprintf(command, sizeof command, "%s --domain %s", verb, host->uuid);
	start_virsh(libvirt, host, command, until, &run);
	return finish_virsh(libvirt, host, &run, error);
}

/*
 * Nothing is destroyed unless all hosts have answered. The power-off could not be confirmed, so the
 * guest's services would be down everywhere.
 */
static int destroy_guest(struct libvirt *libvirt, ha_time until, struct fence_error *error)
{
	enum fence_power power;
	int r = query_all_hosts(libvirt, until, &power, error);

	for (size_t i = 0; r >= 0 && i < libvirt->n_hosts; i++) {
		struct libvirt_host *host = &libvirt->hosts[i];

		if (host->state != LIBVIRT_ACTIVE)
			continue;
		r = command_guest(libvirt, host, "destroy", until, error);
		host->destroyed = r >= 0;
	}
	return r;
}

static int start_guest(struct libvirt *libvirt, ha_time until, struct fence_error *error)
{
	enum fence_power power = FENCE_POWER_UNKNOWN;
	const struct libvirt_host *host;
	int r = libvirt_read_power_state(libvirt, until, &power, error);

	if (r < 0 || power == FENCE_POWER_ON)
		return r < 0 ? r : 1;
	host = libvirt_choose_start_host(libvirt->hosts, libvirt->n_hosts);
	if (!host)
		return fence_set_error(error, true,
				       "it is not clear which host should start guest %.64s. Start "
				       "it manually, and keep it defined on exactly one host",
				       libvirt->guest);
	/* If the guest has been saved since the reading, it must still not resume. */
	return command_guest(libvirt, host, "start --force-boot", until, error);
}

static int libvirt_send_command(void *device, enum fence_power_command command, ha_time until,
				struct fence_error *error)
{
	return (command == FENCE_CMD_ON ? start_guest : destroy_guest)(device, until, error);
}

/* QEMU gives the guest this UUID in its DMI data. */
static int libvirt_print_uuid(void *device, ha_time until, FILE *out, struct fence_error *error)
{
	struct libvirt *libvirt = device;
	enum fence_power power;
	int r = query_all_hosts(libvirt, until, &power, error);

	for (size_t i = 0; r >= 0 && i < libvirt->n_hosts; i++)
		if (libvirt->hosts[i].uuid[0]) {
			(void)fprintf(out, "uuid=%s\n", libvirt->hosts[i].uuid);
			break;
		}
	return r;
}

const struct fence_driver fence_libvirt_driver = {
	.name = "fence_holdfast_libvirt",
	.short_text = "Fence agent for libvirt guests",
	.long_text = "Destroys and starts a guest with virsh. The guest is off only if all hosts "
		     "answer, and none has it running, paused, migrating or saved.",
	.params = params,
	.n_params = FENCE_LENGTH(params),
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_OFF) |
		   FENCE_ACTION_BIT(FENCE_ACTION_ON) | FENCE_ACTION_BIT(FENCE_ACTION_REBOOT) |
		   FENCE_ACTION_BIT(FENCE_ACTION_IDENTIFY),
	.device_size = sizeof(struct libvirt),
	.check = libvirt_init_settings,
	.read = libvirt_read_power_state,
	.reads_exactly = true,
	.send_command = libvirt_send_command,
	.identify = libvirt_print_uuid,
	.close = libvirt_close,
};
