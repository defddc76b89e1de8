/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The steps of `holdfast service add` that holdfastd runs on each node (method UnitStep). */
#include "lib/resource/isolation.h"
#include "agent/operations/steps/migrate.h"
#include "agent/operations/steps/standby.h"
#include "agent/operations/steps/start.h"
#include "include/net.h"
#include "lib/proc/cgroup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>

#define JOURNAL_TIMEOUT_US (10 * USEC_PER_SEC)

/* The parameters of the method UnitStep. */
struct step_call {
	const char *unit, *step, *mount_point, *run_directory;
	const json_t *input;
};

/* Returns a time limit of a service, at most a day, or 0 for another type of unit. */
static json_int_t get_limit_us(const char *unit, const char *property)
{
	const uint64_t day_us = 24 * 3600 * USEC_PER_SEC;
	uint64_t us = 0;

	if (sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					SERVICE_INTERFACE, property, NULL, 't', &us) < 0)
		return 0;
	return (json_int_t)(us < day_us ? us : day_us);
}

static bool may_mount(const char *, const char *word)
{
	return strstr(word, "mount");
}

static bool may_write(const char *program, const char *)
{
	return strcmp(basename(program), "kill") != 0 &&
	       strcmp(basename(program), "start-stop-daemon") != 0;
}

/*
 * A mount namespace would hide the unit's own mounts from its other commands and from the host
 * (K24). A unit with Delegate= usually makes such mounts for containers. A stop command gets a
 * namespace of its own, in which the shares are writable, and may run after a takeover.
 */
static bool allows_private_mounts(const char *unit)
{
	int delegate = 0;

	return sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					   SERVICE_INTERFACE, "Delegate", NULL, 'b',
					   &delegate) >= 0 &&
	       !delegate && !unit_has_command(unit, "ExecStartPre", may_mount) &&
	       !unit_has_command(unit, "ExecStart", may_mount) &&
	       !unit_has_command(unit, "ExecStop", may_write) &&
	       !unit_has_command(unit, "ExecStopPost", may_write);
}

/*
 * Before a unit is isolated, only the shares that it writes to count, because K24 will protect the
 * others. Afterwards, any share that is still writable does.
 */
static const char *find_leak(const char *unit)
{
	json_auto_t *filters = unit_get_list(unit, SERVICE_INTERFACE, "IPEgressFilterPath");
	enum share_policy shares = json_array_size(filters) ? SHARES_VISIBLE : SHARES_WRITTEN;
	pid_t main_pid = 0;
	_cleanup_close_ int cgroup = isolation_open_unit_cgroup(unit, &main_pid);
	char leak[PROC_TEXT_SIZE] = "";

	if ((cgroup >= 0 || cgroup == -ENOENT) &&
	    isolation_find_leak(cgroup, main_pid, shares, leak) == ISOLATION_OK)
		leak[0] = '\0';
	return message_keep_text(leak);
}

static json_int_t get_timestamp_us(const char *unit, const char *property)
{
	uint64_t us = 0;

	if (sd_bus_get_property_trivial(unit_get_bus(), MANAGER_NAME, unit_get_path(unit),
					UNIT_INTERFACE, property, NULL, 't', &us) < 0)
		return 0;
	return (json_int_t)us;
}

static struct start_measurement measure_start(const char *unit)
{
	_cleanup_close_ int cgroup = cgroup_open_unit(unit);

	return (struct start_measurement){
		.present = true,
		.activation_us = get_timestamp_us(unit, "ActiveEnterTimestampMonotonic") -
				 get_timestamp_us(unit, "InactiveExitTimestampMonotonic"),
		.cpu_wait_us = (json_int_t)cgroup_read_cpu_wait_us(cgroup)};
}

/* Predicts the leaks that the unit would have without the restrictions of --isolate (K26). */
static const char *predict_leak(const char *unit)
{
	char share[EVENT_TEXT_SIZE];

	if (container_is_engine_unit(unit))
		return "it leaves its work to a container engine";
	if (!mounts_find_writable_shared(1, SHARES_VISIBLE, share))
		return "";
	return message_keep_text(share);
}

static json_t *inspect_unit(const struct step_call *call)
{
	const char *unit = call->unit;
	const struct profile profile = profile_find(unit, false);
	json_auto_t *launchers = unit_list_launchers(unit);
	const struct unit_state state = {
		.load_state = unit_get_string(unit, UNIT_INTERFACE, "LoadState"),
		.running = unit_is_running(unit),
		.enabled = unit_is_enabled(unit),
		.mounted = application_is_mount_point(call->mount_point),
		.started_by = launchers,
		.start_limit_us = get_limit_us(unit, "TimeoutStartUSec"),
		.stop_limit_us = get_limit_us(unit, "TimeoutStopUSec"),
		.allows_private_mounts = allows_private_mounts(unit),
		.leak = find_leak(unit),
		.predicted_leak = predict_leak(unit),
		.no_isolation = profile.no_isolation,
		.advice = profile.advice,
		.start = measure_start(unit),
		.can_claim = true,
	};

	return message_encode(unit_state, &state);
}

/* Calls systemctl, because only systemctl also handles init scripts. The step is the verb. */
static json_t *change_unit(const struct step_call *call)
{
	const struct unit_change change = message_decode(unit_change, call->input);
	const char *mode = change.alone ? "--job-mode=ignore-dependencies" : "--job-mode=replace";
	json_auto_t *command =
		json_pack("[s, s, s, s, s]", "/bin/systemctl", mode, call->step, "--", call->unit);
	_cleanup_free_ char *output = NULL;
	bool done = application_run(command, NULL, 0, true, &output);

	output[strcspn(output, "\n")] = '\0';
	return message_json(change_result, .done = done, .error = output);
}

static json_t *claim_unit(const struct step_call *call)
{
	handover_forget(call->unit);
	unit_claim(call->unit, call->run_directory);
	return message_json(change_result, .done = true);
}

static json_t *release_unit(const struct step_call *call)
{
	handover_forget(call->unit);
	unit_release(call->unit);
	return message_json(change_result, .done = true);
}

static json_t *read_journal(const struct step_call *call)
{
	const struct journal_request request = message_decode(journal_request, call->input);
	json_auto_t *command = json_pack("[s, s, s, s, s, s, o]", "/bin/journalctl", "--quiet",
					 "--output=cat", "--lines=8", "--unit", call->unit,
					 json_sprintf("--since=-%ds", (int)request.seconds));
	json_auto_t *lines = json_array();
	_cleanup_free_ char *output = NULL;
	char *line;

	(void)application_run(command, NULL, JOURNAL_TIMEOUT_US, false, &output);
	for (char *rest = output; (line = strsep(&rest, "\n")) && json_array_size(lines) < 16;) {
		line[strnlen(line, 300)] = '\0';
		if (*line)
			strings_append(lines, line);
	}
	return message_json(journal_excerpt, .lines = lines,
			    .result = unit_get_string(call->unit, SERVICE_INTERFACE, "Result"));
}

static json_t *find_data(const struct step_call *call)
{
	const struct data_request request = message_decode(data_request, call->input);
	const struct profile profile = profile_find(call->unit, false);
	struct data_report report = application_find_data(call->unit, &profile, &request);

	report.restart_policy = container_find_restart_policy(call->unit);
	return message_encode(data_report, &report);
}

static json_t *find_check(const struct step_call *call)
{
	const struct check_request request = message_decode(check_request, call->input);
	const struct profile profile = profile_find(call->unit, false);
	const struct check_report report =
		application_find_check(call->unit, &profile, &request, setting_mentions_port);

	return message_encode(check_report, &report);
}

static json_t *describe_profile(const struct step_call *call)
{
	const struct profile profile = profile_find(call->unit, false);

	return message_json(profile, .units = profile.units, .limits = profile.limits,
			    .unsynced = profile.unsynced, .mount_options = profile.mount_options,
			    .data = profile.data, .data_command = profile.data_command,
			    .durability = profile.durability);
}

static json_t *test_durability(const struct step_call *call)
{
	const struct durability_request request = message_decode(durability_request, call->input);
	const struct profile profile = profile_find(call->unit, false);
	const struct durability_report report =
		application_test_durability(call->unit, &profile, &request);

	return message_encode(durability_report, &report);
}

static json_t *test_reservation(const struct step_call *call)
{
	const struct reservation_request request = message_decode(reservation_request, call->input);
	const struct reservation_report report = application_test_reservation(&request);

	return message_encode(reservation_report, &report);
}

static json_t *resolve_units(const struct step_call *call)
{
	const struct resolve_request request = message_decode(resolve_request, call->input);
	struct resolution resolved;

	if (!json_array_size(request.units))
		return NULL;
	resolved = unit_resolve(request.units);
	resolved.saw_listener = unit_order_starts(&resolved.units, request.address);
	return message_encode(resolution, &resolved);
}

static json_t *survey_files(const struct step_call *call)
{
	const struct storage_request request = message_decode(storage_request, call->input);
	const struct file_survey survey =
		application_survey_files(call->unit, call->mount_point, request.paths);

	return message_encode(file_survey, &survey);
}

static json_t *resolve_accounts(const struct step_call *call)
{
	const struct storage_request request = message_decode(storage_request, call->input);
	json_auto_t *ids = application_resolve_accounts(request.accounts);

	return message_json(account_ids, .ids = ids);
}

static json_t *search_disk(const struct step_call *call)
{
	const struct storage_request request = message_decode(storage_request, call->input);
	bool found = application_search_disk(call->mount_point, request.device, request.files);

	return message_json(disk_search, .found = found);
}

static json_t *settle_unit(const struct step_call *call)
{
	return application_settle(call->unit);
}

static json_t *describe_timer(const struct step_call *call)
{
	return json_pack("{s:I}", "stamp_us", (json_int_t)timer_read_stamp_us(call->unit));
}

static json_t *describe_version(const struct step_call *)
{
	return message_json(capabilities, .records_services = true, .follows_owner = true);
}

static json_t *describe_lock(const struct step_call *call)
{
	return lock_describe(call->run_directory);
}

static json_t *take_lock(const struct step_call *call)
{
	return lock_take(call->run_directory, &message_decode(lock_holder, call->input));
}

static const uint8_t *get_address_bytes(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET)
		return (const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr;
	return (const uint8_t *)&((const struct sockaddr_in6 *)address)->sin6_addr;
}

static void compare_with_interface(const struct net_fip_config *fip, const struct ifaddrs *own,
				   struct address_answer *answer)
{
	const uint8_t *wanted = (const uint8_t *)&fip->address;
	const uint8_t *bytes = get_address_bytes(own->ifa_addr);
	const uint8_t *mask = get_address_bytes(own->ifa_netmask);
	size_t size = fip->family == AF_INET ? sizeof fip->address.v4 : sizeof fip->address.v6;
	json_int_t prefix = 0, host_ones = 0, host_bits;

	answer->is_own |= memcmp(wanted, bytes, size) == 0;
	for (size_t i = 0; i < size; i++) {
		if ((wanted[i] ^ bytes[i]) & mask[i])
			return;
		prefix += __builtin_popcount(mask[i]);
		host_ones += __builtin_popcount(wanted[i] & ~mask[i]);
	}
	host_bits = 8 * (json_int_t)size - prefix;
	answer->is_reserved |= host_bits > 1 && (host_ones == 0 || host_ones == host_bits);
	if (!(own->ifa_flags & IFF_LOOPBACK) && prefix > answer->prefix)
		answer->prefix = prefix;
}

static json_t *query_address(const struct step_call *call)
{
	const struct address_query query = message_decode(address_query, call->input);
	struct net_fip_config fip = {.family = strchr(query.address, ':') ? AF_INET6 : AF_INET};
	struct net_fip_location location;
	struct address_answer answer = {};
	struct net *net = NULL;
	struct ifaddrs *all;
	int r;

	if (inet_pton(fip.family, query.address, &fip.address) != 1 || getifaddrs(&all) < 0)
		return NULL;
	for (const struct ifaddrs *own = all; own; own = own->ifa_next)
		if (own->ifa_addr && own->ifa_netmask && own->ifa_addr->sa_family == fip.family)
			compare_with_interface(&fip, own, &answer);
	freeifaddrs(all);
	(void)snprintf(fip.interface, sizeof fip.interface, "%s", query.interface);
	r = net_new(&net);
	if (r >= 0)
		r = net_fip_locate(net, &fip, &location);
	if (r == -ENODEV)
		answer.obstacle = location.text;
	if (r >= 0) {
		r = net_query_neighbour(location.interface, fip.family, &fip.address);
		answer.was_asked = r >= 0;
		answer.in_use = r > 0;
	}
	(void)net_free(net);
	return message_encode(address_answer, &answer);
}

/* Returns NULL if the step or its input is invalid. */
static json_t *run_step(const struct step_call *call, const json_t *parameters)
{
	static const struct {
		const char *name;
		json_t *(*run)(const struct step_call *call);
	} steps[] = {
		{"resolve", resolve_units},
		{"inspect", inspect_unit},
		{"describe-profile", describe_profile},
		{"find-data", find_data},
		{"find-check", find_check},
		{"survey-files", survey_files},
		{"resolve-accounts", resolve_accounts},
		{"search-disk", search_disk},
		{"test-reservation", test_reservation},
		{"test-durability", test_durability},
		{"journal", read_journal},
		{"settle", settle_unit},
		{"describe-timer", describe_timer},
		{"describe-version", describe_version},
		{"describe-lock", describe_lock},
		{"take-lock", take_lock},
		{"query-address", query_address},
		{"start", change_unit},
		{"stop", change_unit},
		{"enable", change_unit},
		{"disable", change_unit},
		{"claim", claim_unit},
		{"release", release_unit},
	};

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (strcmp(call->step, steps[i].name) == 0)
			return steps[i].run(call);
	if (standby_has_step(call->step))
		return standby_run_step(call->unit, call->step, parameters);
	return handover_run_step(call->unit, call->step, call->input)
		       ?: migrate_run_step(call->unit, call->step, call->input);
}

int unit_step_main(int argc, char **)
{
	json_auto_t *parameters = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL;
	const struct step_call call = {
		.unit = field_get_string(parameters, "unit"),
		.step = field_get_string(parameters, "step"),
		.mount_point = field_get_string(parameters, "mount_point"),
		.run_directory = field_get_string(parameters, "run_directory"),
		.input = field_get_object(parameters, "input"),
	};
	json_t *reply = run_step(&call, parameters);

	if (!reply)
		step_fail("invalid step");
	return step_reply(reply);
}
