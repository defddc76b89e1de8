/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast-tool observe`. include/ipc/observer.h describes its conversation with the daemon. */
#include "agent/helpers/observer/observer.h"
#include "include/ipc/observer.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

/* A file that is gone by this age was temporary. */
#define PERSISTENT_AFTER_US (10 * USEC_PER_SEC)

struct observer {
	json_t *request;
	struct observed_service *services;
	size_t n_services;
	char state_file[PATH_MAX];
	struct tracer *tracer; /* NULL, with `limitation`, if nothing can be observed */
	char limitation[EVENT_TEXT_SIZE];
	struct local_mounts mounts;
	struct findings findings;
};

static struct observed_service *find_service(const struct observer *o, uint64_t unit)
{
	for (size_t i = 0; i < o->n_services; i++)
		if (tracer_identify_unit(o->services[i].unit) == unit)
			return &o->services[i];
	return NULL;
}

/* Profiles are read at most once in each round, and only if a file needs them. */
static enum write_kind classify(struct observed_service *service, const char *file)
{
	if (!service->profile_values) {
		service->profile_values =
			profile_load(service->unit, false) ?: check_alloc(json_object());
		service->profile = message_decode(profile, service->profile_values);
	}
	return rules_classify(service, file);
}

static void forget_profiles(const struct observer *o)
{
	for (size_t i = 0; i < o->n_services; i++) {
		json_decref(o->services[i].profile_values);
		o->services[i].profile_values = NULL;
	}
}

static void on_file_written(const struct traced_file *traced, void *userdata)
{
	struct observer *o = userdata;
	struct observed_service *service = find_service(o, traced->unit);
	char file[PATH_MAX], directory[EVENT_TEXT_SIZE];
	enum write_kind kind;

	if (!service || !local_mounts_find_path(&o->mounts, traced, file))
		return;
	kind = classify(service, file);
	if (kind == WRITE_DATA)
		findings_extend(&o->findings, service->unit, file);
	if (kind == WRITE_HARMLESS || findings_cover(&o->findings, service->unit, kind, file))
		return;
	rules_choose_directory(service, file, directory);
	findings_add(&o->findings, service->unit, kind, directory, file);
}

/* A queue may be empty now, and have data again at the next move, so the file need not exist. */
static bool has_ended(const struct observer *o, const struct finding *finding)
{
	struct observed_service *service = find_service(o, tracer_identify_unit(finding->unit));
	char resolved[PATH_MAX];

	if (!service)
		return true;
	if (finding->kind != WRITE_DATA)
		return false;
	if (rules_is_exempt(service, finding->extent) ||
	    !local_mounts_contain(&o->mounts, finding->directory))
		return true;
	/* Accepting the first file says nothing about the others. */
	if (!rules_is_exempt(service, finding->file) &&
	    classify(service, finding->file) != WRITE_DATA)
		return true;
	if (!realpath(finding->directory, resolved))
		return errno == ENOENT;
	return rules_is_exempt(service, resolved) || !local_mounts_contain(&o->mounts, resolved);
}

static json_t *describe_finding(const struct observer *o, const struct finding *finding)
{
	const struct observed_service *service =
		find_service(o, tracer_identify_unit(finding->unit));

	return json_pack("{s:s, s:s}", "resource", service->resource, "directory",
			 finding->directory);
}

static void send_report(struct observer *o)
{
	json_auto_t *data = json_array(), *mentions = json_array(), *report = NULL;
	const char *limitation = o->limitation;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; i < o->findings.n; i++) {
		struct finding *finding = &o->findings.entries[i];

		if (finding->kind == WRITE_DATA) {
			if (json_array_size(data) < OBSERVER_DIRECTORIES_MAX)
				(void)json_array_append_new(data, describe_finding(o, finding));
		} else if (finding->is_new &&
			   json_array_size(mentions) < OBSERVER_DIRECTORIES_MAX) {
			finding->is_new = false;
			if (!rules_is_cache_of_unit(finding->unit, finding->file))
				(void)json_array_append_new(mentions, describe_finding(o, finding));
		}
	}
	if (!*limitation && o->mounts.has_zfs)
		limitation = "ZFS does not use the page cache, so files on it are not seen";
	report = json_pack("{s:O, s:O, s:s}", "data", data, "mentions", mentions, "limitation",
			   limitation);
	text = check_alloc(json_dumps(report, JSON_COMPACT));
	if (send(STDOUT_FILENO, text, strlen(text), MSG_NOSIGNAL) < 0)
		exit(EX_IOERR);
}

static void run_round(struct observer *o)
{
	local_mounts_read(field_get_array(o->request, "mount_points"), &o->mounts);
	if (o->tracer) {
		tracer_skip_devices(o->tracer, o->mounts.cluster_devices,
				    o->mounts.n_cluster_devices);
		tracer_collect(o->tracer, PERSISTENT_AFTER_US, on_file_written, o);
	}
	for (size_t i = o->findings.n; i-- > 0;)
		if (has_ended(o, &o->findings.entries[i]))
			findings_remove(&o->findings, i);
	send_report(o);
	findings_save(&o->findings, o->state_file);
	forget_profiles(o);
	local_mounts_free(&o->mounts);
}

/* Returns false if the daemon has gone. */
static bool receive_request(struct observer *o)
{
	_cleanup_free_ char *text = check_alloc(malloc(OBSERVER_MESSAGE_SIZE));
	ssize_t n = recv(STDIN_FILENO, text, OBSERVER_MESSAGE_SIZE, 0);
	const json_t *entry;

	if (n <= 0)
		return false;
	json_decref(o->request);
	o->request = json_loadb(text, (size_t)n, 0, NULL);
	if (!o->request)
		step_fail("the daemon's request is invalid");
	o->n_services = json_array_size(field_get_array(o->request, "services"));
	free(o->services);
	o->services = check_alloc(calloc(o->n_services + 1, sizeof *o->services));
	field_each (entry, o->request, "services")
		o->services[entry_i] =
			(struct observed_service){.resource = field_get_string(entry, "resource"),
						  .unit = field_get_string(entry, "unit"),
						  .exempt = field_get_array(entry, "exempt")};
	if (o->tracer)
		tracer_set_units(o->tracer, o->services, o->n_services);
	return true;
}

static void start_observer(struct observer *o)
{
	if (field_get_bool(o->request, "ebpf"))
		o->tracer = tracer_start(o->limitation);
	else
		(void)snprintf(o->limitation, sizeof o->limitation,
			       "the configuration turns eBPF off");
	if (o->tracer)
		tracer_set_units(o->tracer, o->services, o->n_services);
	(void)snprintf(o->state_file, sizeof o->state_file, "%s/observed-writes.json",
		       field_get_string(o->request, "state_directory"));
	findings_load(&o->findings, o->state_file);
}

int observer_main(int argc, char **)
{
	static struct observer o;
	struct pollfd daemon = {.fd = STDIN_FILENO, .events = POLLIN};

	if (argc != 1 || !receive_request(&o))
		return EX_USAGE;
	start_observer(&o);
	do {
		run_round(&o);
	} while (poll(&daemon, 1, OBSERVER_ROUND_US / 1000) <= 0 || receive_request(&o));
	return EX_OK;
}
