/* SPDX-License-Identifier: GPL-3.0-or-later */
/* fence_holdfast_proxmox controls a virtual machine through the API of Proxmox VE (X28). */
#include "fence/agents/proxmox.h"

#include "fence/agents/deadline.h"
#include "fence/agents/https.h"
#include "fence/agents/https_host.h"
#include "lib/util/clock.h"
#include "lib/util/utf8.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HOSTS_MAX    32
#define PATH_SIZE    1024
#define REASON_SIZE  160
#define BODY_MAX     (16U * 1024U * 1024U) /* the list of guests has about 500 bytes for each */
#define TASK_POLL_US (100 * USEC_PER_MSEC)

struct proxmox {
	char hosts[HOSTS_MAX][HTTPS_HOST_SIZE];
	size_t n_hosts;
	size_t current; /* the index of the host that receives the requests */
	uint64_t vmid;
	char node[PROXMOX_NODE_SIZE]; /* the host that has the guest, by its name in Proxmox */
	uint64_t connect_us, reply_us;
	CURL *curl;
	struct curl_slist *headers;
};

/* clang-format off */
static const struct fence_param params[] = {
	{.name = "ip", .old_name = "ipaddr", .letter = 'a',
	 .text = "Comma-separated addresses or hostnames of hosts of one Proxmox cluster; the "
		 "first that has quorum is used"},
	{.name = "ipport", .letter = 'u', .kind = FENCE_KIND_INTEGER, .default_value = "8006",
	 .min = 1, .max = 65535, .text = "HTTPS port of the API"},
	{.name = "username", .old_name = "login", .letter = 'l',
	 .text = "ID of an API token, such as fence@pve!holdfast"},
	{.name = "password", .old_name = "passwd", .letter = 'p', .secret = true,
	 .text = "Secret of the API token"},
	{.name = "password_file", .text = "File that holds the secret; must be readable only by "
					  "root"},
	{.name = "plug", .old_name = "port", .letter = 'n', .kind = FENCE_KIND_INTEGER, .min = 100,
	 .max = 999999999, .text = "ID of the virtual machine"},
	{.name = "ssl_ca_file",
	 .text = "PEM file of the CA that signed the certificates of the hosts (default: the "
		 "system's trust store)"},
	{.name = "shell_timeout", .kind = FENCE_KIND_SECOND, .default_value = "10",
	 .text = "Wait up to X seconds for the reply to a request"},
};
/* clang-format on */

/* ---- settings ---- */

static int parse_hosts(struct proxmox *p, const struct fence_args *args, struct fence_error *error)
{
	const char *list = fence_args_get_string(args, "ip");
	unsigned int port = (unsigned int)fence_args_get_integer(args, "ipport");

	for (const char *at = list ? list : ""; *(at += strspn(at, ", "));
	     at += strcspn(at, ", ")) {
		char ip[HTTPS_HOST_SIZE];
		int r;

		if (p->n_hosts == HOSTS_MAX)
			return fence_set_error(error, true, "ip lists more than %d hosts",
					       HOSTS_MAX);
		(void)snprintf(ip, sizeof ip, "%.*s", (int)strcspn(at, ", "), at);
		r = https_format_host(ip, port, p->hosts[p->n_hosts++], error);
		if (r < 0)
			return r;
	}
	if (p->n_hosts == 0)
		return fence_set_error(error, true,
				       "ip is missing: specify the addresses of the Proxmox hosts");
	return 0;
}

static int set_token(struct proxmox *p, const struct fence_args *args, struct fence_error *error)
{
	const char *id = fence_args_get_string(args, "username");
	const char *secret = fence_args_get_string(args, "password");
	char line[512];
	int n;

	if (!id || !strchr(id, '!') || !secret)
		return fence_set_error(error, true,
				       "username and password must be the ID (USER@REALM!NAME) and "
				       "the secret of an API token");
	n = snprintf(line, sizeof line, "Authorization: PVEAPIToken=%s=%s", id, secret);
	if ((size_t)n < sizeof line && utf8_is_printable(line))
		p->headers = curl_slist_append(NULL, line);
	explicit_bzero(line, sizeof line);
	return p->headers
		       ? 0
		       : fence_set_error(error, true, "the API token is too long or not printable");
}

/* Proxmox gives the cause of an error in the status line of the reply. */
static size_t on_header_line(char *data, size_t size, size_t count, void *userdata)
{
	static const char version[] = "HTTP/1.1 ";
	size_t n = size * count, skip = strlen(version);

	if (n > skip + 2 && strncmp(data, version, skip) == 0)
		(void)utf8_sanitize(userdata, REASON_SIZE, data + skip, n - skip - 2);
	return n;
}

static int proxmox_init_settings(const struct fence_args *args, void *device,
				 struct fence_error *error)
{
	const struct https_trust trust = {.ca_file = fence_args_get_string(args, "ssl_ca_file")};
	struct proxmox *p = device;
	int r = parse_hosts(p, args, error);

	if (r >= 0)
		r = set_token(p, args, error);
	if (r < 0)
		return r;
	if (!fence_args_get_string(args, "plug"))
		return fence_set_error(error, true,
				       "plug is missing: specify the ID of the virtual machine");
	p->vmid = fence_args_get_integer(args, "plug");
	p->connect_us = fence_args_get_duration_us(args, "login_timeout");
	p->reply_us = fence_args_get_duration_us(args, "shell_timeout");
	p->curl = https_open(&trust, "fence_holdfast_proxmox/" HOLDFAST_VERSION);
	if (!p->curl)
		return fence_set_error(error, true, "libcurl cannot be set up");
	(void)curl_easy_setopt(p->curl, CURLOPT_HTTPHEADER, p->headers);
	(void)curl_easy_setopt(p->curl, CURLOPT_HEADERFUNCTION, on_header_line);
	return 0;
}

static void proxmox_close(void *device)
{
	struct proxmox *p = device;

	curl_easy_cleanup(p->curl);
	if (p->headers)
		explicit_bzero(p->headers->data, strlen(p->headers->data));
	curl_slist_free_all(p->headers);
}

/* ---- requests ---- */

struct request {
	const char *path;
	bool post;
	ha_time until;
};

/* `reason` is the status line of the reply, if there was one. */
static int check_transfer(const struct proxmox *p, CURLcode code, const char *path,
			  const char *reason, struct fence_error *error)
{
	const char *host = p->hosts[p->current];
	bool untrusted = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
	long status = 0;

	if (code != CURLE_OK)
		return fence_set_error(error, untrusted, "Proxmox host %.80s: %s%s", host,
				       curl_easy_strerror(code),
				       untrusted ? "; check ssl_ca_file, and that ip matches the "
						   "certificate"
						 : "");
	(void)curl_easy_getinfo(p->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status == 200)
		return 0;
	return fence_set_error(error, status == 401 || status == 403,
			       "Proxmox host %.80s answered %.80s with HTTP %s%s", host, path,
			       reason, status == 401 ? "; check the API token" : "");
}

/* On success, *ret is the member "data" of the reply, which the caller owns. */
static int send_request(struct proxmox *p, struct request request, json_t **ret,
			struct fence_error *error)
{
	uint64_t connect_us = fence_remaining_us(request.until, p->connect_us);
	uint64_t total_us = fence_remaining_us(request.until, p->connect_us + p->reply_us);
	char url[sizeof "https:///api2/json" + HTTPS_HOST_SIZE + PATH_SIZE],
		reason[REASON_SIZE] = "";
	struct https_body body = {.max = BODY_MAX};
	json_auto_t *reply = NULL;
	int r;

	(void)snprintf(url, sizeof url, "https://%s/api2/json%s", p->hosts[p->current],
		       request.path);
	if (curl_easy_setopt(p->curl, CURLOPT_URL, url) != CURLE_OK)
		return fence_set_error(error, true, "out of memory");
	if (request.post)
		(void)curl_easy_setopt(p->curl, CURLOPT_POSTFIELDS, "");
	else
		(void)curl_easy_setopt(p->curl, CURLOPT_HTTPGET, 1L);
	(void)curl_easy_setopt(p->curl, CURLOPT_CONNECTTIMEOUT_MS,
			       (long)(connect_us / USEC_PER_MSEC));
	(void)curl_easy_setopt(p->curl, CURLOPT_TIMEOUT_MS, (long)(total_us / USEC_PER_MSEC));
	(void)curl_easy_setopt(p->curl, CURLOPT_WRITEDATA, &body);
	(void)curl_easy_setopt(p->curl, CURLOPT_HEADERDATA, reason);
	r = check_transfer(p, curl_easy_perform(p->curl), request.path, reason, error);
	if (r >= 0 && body.data)
		reply = json_loadb(body.data, body.n, JSON_REJECT_DUPLICATES, NULL);
	free(body.data);
	if (r < 0)
		return r;
	*ret = json_incref(json_object_get(reply, "data"));
	return *ret ? 0
		    : fence_set_error(error, false,
				      "Proxmox host %.80s: the reply to %.80s is not valid",
				      p->hosts[p->current], request.path);
}

/* The path of `request` is relative to the guest. */
static int send_guest_request(struct proxmox *p, struct request request, json_t **ret,
			      struct fence_error *error)
{
	char path[PATH_SIZE];

	(void)snprintf(path, sizeof path, "/nodes/%s/qemu/%" PRIu64 "/%s", p->node, p->vmid,
		       request.path);
	request.path = path;
	return send_request(p, request, ret, error);
}

/* A host without quorum still lists a guest that the other hosts have restarted elsewhere. */
static int ask_for_guest_node(struct proxmox *p, ha_time until, struct fence_error *error)
{
	json_auto_t *status = NULL, *resources = NULL;
	int r = send_request(p, (struct request){.path = "/cluster/status", .until = until},
			     &status, error);

	if (r < 0)
		return r;
	if (!proxmox_is_quorate(status))
		return fence_set_error(
			error, false,
			"Proxmox host %.80s has no quorum, so it does not know where "
			"guest %" PRIu64 " runs",
			p->hosts[p->current], p->vmid);
	r = send_request(p, (struct request){.path = "/cluster/resources?type=vm", .until = until},
			 &resources, error);
	return r < 0 ? r : proxmox_find_guest(resources, p->vmid, p->node, error);
}

/* Finds the guest's host, asking each configured host in turn. */
static int locate_guest(struct proxmox *p, ha_time until, struct fence_error *error)
{
	int r = 0;

	for (size_t i = 0; i < p->n_hosts; i++) {
		r = ask_for_guest_node(p, until, error);
		if (r >= 0)
			break;
		p->current = (p->current + 1) % p->n_hosts;
	}
	return r;
}

/* ---- actions ---- */

static int proxmox_read_power_state(void *device, ha_time until, enum fence_power *ret_power,
				    struct fence_error *error)
{
	json_auto_t *config = NULL, *status = NULL;
	struct proxmox *p = device;
	int r = locate_guest(p, until, error);

	if (r >= 0)
		r = send_guest_request(p,
				       (struct request){.path = "config?current=1", .until = until},
				       &config, error);
	if (r >= 0)
		r = send_guest_request(p,
				       (struct request){.path = "status/current", .until = until},
				       &status, error);
	return r < 0 ? r : proxmox_parse_power(config, status, p->vmid, ret_power, error);
}

/* Proxmox accepts a command at once. A refusal, as for a locked guest, is the task's result. */
static int wait_for_task(struct proxmox *p, const json_t *id, ha_time until,
			 struct fence_error *error)
{
	char *escaped =
		json_is_string(id) ? curl_easy_escape(p->curl, json_string_value(id), 0) : NULL;
	char path[PATH_SIZE];

	if (!escaped)
		return fence_set_error(error, false, "Proxmox host %.80s started no task",
				       p->hosts[p->current]);
	(void)snprintf(path, sizeof path, "/nodes/%s/tasks/%.800s/status", p->node, escaped);
	curl_free(escaped);
	while (!ha_time_reached(until, clock_boottime())) {
		json_auto_t *task = NULL;
		int r = send_request(p, (struct request){.path = path, .until = until}, &task,
				     error);

		if (r >= 0)
			r = proxmox_parse_task(task, p->vmid, error);
		if (r != 0)
			return r < 0 ? r : 0;
		fence_sleep_us(TASK_POLL_US);
	}
	return 0;
}

/*
 * A pending shutdown holds the guest's lock, and would delay the stop. Hosts that do not know the
 * parameter for aborting it, or do not allow it, get a plain stop.
 */
static int stop_guest(struct proxmox *p, ha_time until, json_t **ret_task,
		      struct fence_error *error)
{
	struct request request = {"status/stop?overrule-shutdown=1", true, until};
	int r = send_guest_request(p, request, ret_task, error);
	long status = 0;

	(void)curl_easy_getinfo(p->curl, CURLINFO_RESPONSE_CODE, &status);
	if (r >= 0 || status < 400)
		return r;
	request.path = "status/stop";
	return send_guest_request(p, request, ret_task, error);
}

static int proxmox_send_command(void *device, enum fence_power_command command, ha_time until,
				struct fence_error *error)
{
	enum fence_power power = FENCE_POWER_UNKNOWN;
	bool on = command == FENCE_CMD_ON;
	json_auto_t *task = NULL;
	struct proxmox *p = device;
	int r = proxmox_read_power_state(p, until, &power, error);

	if (r < 0 || (power == FENCE_POWER_ON) == on)
		return r;
	r = on ? send_guest_request(p, (struct request){"status/start", true, until}, &task, error)
	       : stop_guest(p, until, &task, error);
	return r < 0 ? r : wait_for_task(p, task, until, error);
}

static int proxmox_print_uuid(void *device, ha_time until, FILE *out, struct fence_error *error)
{
	json_auto_t *config = NULL;
	char uuid[PROXMOX_UUID_SIZE];
	int r = locate_guest(device, until, error);

	if (r >= 0)
		r = send_guest_request(device,
				       (struct request){.path = "config?current=1", .until = until},
				       &config, error);
	if (r >= 0 && proxmox_parse_uuid(config, uuid))
		(void)fprintf(out, "uuid=%s\n", uuid);
	return r;
}

const struct fence_driver fence_proxmox_driver = {
	.name = "fence_holdfast_proxmox",
	.short_text = "Fence agent for virtual machines of Proxmox VE",
	.long_text =
		"Stops and starts a virtual machine through the API. The machine is off only "
		"if a host with quorum reports it as stopped, and it is neither hibernated nor "
		"migrating.",
	.params = params,
	.n_params = FENCE_LENGTH(params),
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_STATUS) | FENCE_ACTION_BIT(FENCE_ACTION_OFF) |
		   FENCE_ACTION_BIT(FENCE_ACTION_ON) | FENCE_ACTION_BIT(FENCE_ACTION_REBOOT) |
		   FENCE_ACTION_BIT(FENCE_ACTION_IDENTIFY),
	.device_size = sizeof(struct proxmox),
	.check = proxmox_init_settings,
	.read = proxmox_read_power_state,
	.reads_exactly = true,
	.send_command = proxmox_send_command,
	.identify = proxmox_print_uuid,
	.close = proxmox_close,
};
