/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast join` connects to the machine that runs `holdfast setup` (the "first machine") and
 * serves its requests: describe this machine, test the links, write the files, start the daemon.
 * A witness takes a ticket for holdfast-witness instead of the files.
 */
#include "lib/proxy/proxy.h"
#include "cli/setup/internal.h"

#include "include/config.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/hostname.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"
#include "lib/util/secret.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>

/* Time to wait for the next request. It is long because other machines may have to join first. */
#define IDLE_TIMEOUT_US (3600 * USEC_PER_SEC)
#define HELLO_US	(30 * USEC_PER_SEC)

struct joiner {
	const struct setup_options *options;
	/* Connection to the tunnel process, which speaks TLS with the first machine. */
	struct relay relay;
	pid_t tunnel; /* PID of the tunnel process, or 0. */
	struct machine self;
	json_t *files; /* Installed files, removed again if setup is aborted. */
	/* On a witness: the id of the added cluster, which is removed again likewise; or "". */
	char ticket_id[WITNESS_ID_TEXT_SIZE];
	bool started, refused;
	bool awaits_commit; /* The daemon was started before the cluster has accepted this node. */
	char errmsg[SETUP_ERRMSG_SIZE];
};

/* ---- Request handlers. On failure they return NULL and set joiner->errmsg ---- */

typedef json_t *joiner_method_fn(struct joiner *joiner, const json_t *parameters);

static json_t *handle_describe_machine(struct joiner *joiner, const json_t *parameters)
{
	const char *cluster = json_string_value(json_object_get(parameters, "cluster"));

	(void)printf("joining the cluster %.31s\n", cluster ? cluster : "?");
	if (!joiner->self.witness &&
	    protection_inspect_machine(joiner->options,
				       json_string_value(json_object_get(parameters, "watchdog")),
				       &joiner->self, joiner->errmsg) < 0)
		return NULL;
	if (json_is_true(json_object_get(parameters, "fence")) && !joiner->self.witness &&
	    bmc_prompt_settings(joiner->options, &joiner->self.bmc, joiner->errmsg) < 0)
		return NULL;
	return json_pack("{s:s, s:I, s:o}", "version", HOLDFAST_VERSION, "now_us",
			 (json_int_t)clock_wall_us(), "machine", machine_to_json(&joiner->self));
}

static json_t *handle_probe_links(struct joiner *, const json_t *parameters)
{
	const json_t *links = json_object_get(parameters, "links");
	json_int_t cookie = json_integer_value(json_object_get(parameters, "cookie"));
	struct link_probe probe[LINKS_MAX] = {0};
	size_t n = json_array_size(links);
	json_t *results;

	n = n < LINKS_MAX ? n : LINKS_MAX;
	for (size_t i = 0; i < n; i++) {
		const json_t *link = json_array_get(links, i);
		const char *local = json_string_value(json_object_get(link, "here"));
		const char *remote = json_string_value(json_object_get(link, "there"));

		(void)snprintf(probe[i].local, sizeof probe[i].local, "%s", local ? local : "");
		(void)snprintf(probe[i].remote, sizeof probe[i].remote, "%s", remote ? remote : "");
	}
	network_probe_links(probe, (uint8_t)n, (uint64_t)cookie);
	results = json_array();
	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(results, json_boolean(probe[i].reachable));
	return json_pack("{s:o}", "heard", results);
}

static json_t *handle_measure_path(struct joiner *, const json_t *parameters)
{
	return witness_measure_path(parameters);
}

static json_t *run_requested_bmc_check(struct joiner *joiner, const json_t *parameters,
				       bmc_step_fn *step)
{
	struct bmc bmc;

	if (bmc_from_json(json_object_get(parameters, "bmc"), &bmc) < 0) {
		(void)snprintf(joiner->errmsg, sizeof joiner->errmsg, "invalid BMC settings");
		return NULL;
	}
	return step(&bmc, joiner->errmsg) < 0 ? NULL : json_pack("{s:o}", "bmc", bmc_to_json(&bmc));
}

static json_t *handle_detect_bmc(struct joiner *joiner, const json_t *parameters)
{
	return run_requested_bmc_check(joiner, parameters, bmc_detect_protocol);
}

static json_t *handle_test_bmc(struct joiner *joiner, const json_t *parameters)
{
	return run_requested_bmc_check(joiner, parameters, bmc_test_access);
}

static json_t *handle_write_files(struct joiner *joiner, const json_t *parameters)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	json_t *files = json_object_get(parameters, "files");
	const char *text = json_string_value(json_object_get(files, SETUP_CONFIG));
	struct config *config = NULL;
	int r = text && report ? config_load_text(SETUP_CONFIG, text, &config, report) : -EINVAL;

	if (r >= 0 && config_find_node(config, joiner->self.name) < 0)
		r = -EINVAL;
	(void)config_free(config);
	if (r < 0) {
		(void)snprintf(joiner->errmsg, sizeof joiner->errmsg,
			       "this machine rejected the configuration");
		return NULL;
	}
	if (install_files(files, joiner->errmsg) < 0)
		return NULL;
	joiner->files = json_incref(files);
	return json_object();
}

static void remove_added_ticket(struct joiner *joiner)
{
	if (*joiner->ticket_id)
		install_remove_ticket(joiner->ticket_id);
	*joiner->ticket_id = '\0';
}

static json_t *handle_add_ticket(struct joiner *joiner, const json_t *parameters)
{
	const char *ticket = json_string_value(json_object_get(parameters, "ticket"));

	/* One join adds at most one cluster. */
	remove_added_ticket(joiner);
	if (install_add_ticket(ticket ? ticket : "", joiner->ticket_id, joiner->errmsg) < 0)
		return NULL;
	return json_object();
}

static json_t *handle_remove_ticket(struct joiner *joiner, const json_t *)
{
	remove_added_ticket(joiner);
	return json_object();
}

/*
 * Starts holdfastd, except on a witness. From this point on the files or the ticket are kept, even
 * if the start fails, unless the start is provisional and a rejection follows.
 */
static json_t *handle_start_service(struct joiner *joiner, const json_t *parameters)
{
	joiner->started = true;
	joiner->awaits_commit = json_is_true(json_object_get(parameters, "provisional"));
	if (!joiner->self.witness && install_start_service(joiner->errmsg) < 0)
		return NULL;
	if (joiner->awaits_commit)
		(void)printf("waiting for the other nodes to accept %s\n", joiner->self.name);
	return json_object();
}

static json_t *handle_acceptance(struct joiner *joiner, const json_t *)
{
	joiner->awaits_commit = false;
	return json_object();
}

static json_t *handle_rejection(struct joiner *joiner, const json_t *parameters)
{
	const char *reason = json_string_value(json_object_get(parameters, "why"));

	log_err("cannot join: %.600s",
		reason ? reason : "the first machine has cancelled the setup");
	joiner->refused = true;
	return json_object();
}

/* A witness serves other clusters too, so the first machine must not be able to install files. */
static const struct {
	const char *name;
	joiner_method_fn *method;
	bool on_node, on_witness;
} methods[] = {
	{SETUP_INTERFACE "Describe", handle_describe_machine, true, true},
	{SETUP_INTERFACE "Probe", handle_probe_links, true, false},
	{SETUP_INTERFACE "DetectBmc", handle_detect_bmc, true, false},
	{SETUP_INTERFACE "TestBmc", handle_test_bmc, true, false},
	{SETUP_INTERFACE "MeasurePath", handle_measure_path, true, true},
	{SETUP_INTERFACE "Write", handle_write_files, true, false},
	{SETUP_INTERFACE "AddTicket", handle_add_ticket, false, true},
	{SETUP_INTERFACE "RemoveTicket", handle_remove_ticket, false, true},
	{SETUP_INTERFACE "Start", handle_start_service, true, true},
	{SETUP_INTERFACE "Accept", handle_acceptance, true, true},
	{SETUP_INTERFACE "Refuse", handle_rejection, true, true},
};

/* ---- Request loop ---- */

static json_t *dispatch_setup_request(struct joiner *joiner, const json_t *request)
{
	const char *name = json_string_value(json_object_get(request, "method"));
	json_t *parameters = NULL;

	joiner->errmsg[0] = '\0';
	for (size_t i = 0; name && i < sizeof methods / sizeof *methods; i++)
		if (strcmp(name, methods[i].name) == 0 &&
		    (joiner->self.witness ? methods[i].on_witness : methods[i].on_node))
			parameters =
				methods[i].method(joiner, json_object_get(request, "parameters"));
	if (parameters)
		return json_pack("{s:o}", "parameters", parameters);
	if (!joiner->errmsg[0])
		(void)snprintf(joiner->errmsg, sizeof joiner->errmsg,
			       "it runs a different version of Holdfast");
	log_err("%s", joiner->errmsg);
	return json_pack("{s:s, s:{s:s}}", "error", SETUP_INTERFACE "Failed", "parameters", "why",
			 joiner->errmsg);
}

static int serve_setup_requests(struct joiner *joiner)
{
	struct relay *relay = &joiner->relay;
	int r = 0;

	while (r >= 0 && (!joiner->started || joiner->awaits_commit) && !joiner->refused) {
		json_auto_t *request = NULL;
		json_t *reply;

		relay_set_timeout(relay, IDLE_TIMEOUT_US);
		r = relay_receive_json(relay, &relay->remote, &request);
		if (r < 0)
			return r;
		reply = dispatch_setup_request(joiner, request);
		relay_set_timeout(relay, HELLO_US);
		r = relay_send_json(relay, &relay->remote, reply);
	}
	return r;
}

/* ---- Connecting ---- */

/*
 * Parses an address or a host name, followed by "/7413" if a running cluster occupies the default
 * port. Returns NULL, or an error message.
 */
static const char *parse_setup_address(const char *text, struct sockaddr_storage *ret)
{
	char host[HOSTNAME_SIZE] = "", resolved[HOSTNAME_SIZE] = "";
	uint64_t port = SETUP_PORT;
	size_t n = strcspn(text, "/");
	const char *problem;

	if (text[n] && parse_u64(text + n + 1, 1, UINT16_MAX, &port) < 0)
		return "the port is invalid";
	memcpy(host, text, n < sizeof host ? n : 0);
	problem = hostname_is_valid(host) ? hostname_resolve(host, resolved) : NULL;
	if (problem)
		return problem;
	if (address_parse(*resolved ? resolved : host, ret) < 0)
		return "it is neither an address nor a host name";
	address_set_port(ret, (uint16_t)port);
	return NULL;
}

/*
 * Reads the join code from the terminal or from a file. The code is not accepted as a command-line
 * argument, because every local user can see command lines.
 */
static int read_join_code(struct joiner *joiner, char ret[CODE_SIZE])
{
	const char *path = setup_get_option(joiner->options, "code");
	char line[SECRET_SIZE] = "";
	int r = path ? secret_read_file(path, line, joiner->errmsg)
		     : prompt_read_line("Code", false, line);

	if (path && r < 0)
		return r;
	r = join_code_parse(line, ret);
	if (r < 0)
		(void)set_errmsg(
			joiner->errmsg, SETUP_ERRMSG_SIZE, r,
			"\"%.40s\" is not a valid join code (12 letters and digits, such as "
			"k7qm-x2vd-9ahr). 'holdfast setup' shows it on the first machine",
			line);
	explicit_bzero(line, sizeof line);
	return r;
}

static int connect_to_first_machine(struct joiner *joiner, const char *address)
{
	struct relay *relay = &joiner->relay;
	struct sockaddr_storage to;
	const char *problem = parse_setup_address(address, &to);
	uint8_t key[PROXY_SECRET_BYTES];
	char code[CODE_SIZE], error_id[32], *line = NULL;
	int skip = 0, r;
	ssize_t n;

	if (problem)
		return set_errmsg(joiner->errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "cannot join \"%.100s\": %s", address, problem);
	r = read_join_code(joiner, code);
	if (r < 0)
		return r;
	join_code_derive_key(code, key);
	explicit_bzero(code, sizeof code);
	relay->remote.fd = tunnel_spawn(-1, &to, key, &joiner->tunnel);
	explicit_bzero(key, sizeof key);
	if (relay->remote.fd < 0)
		return set_errmsg(joiner->errmsg, SETUP_ERRMSG_SIZE, relay->remote.fd,
				  "cannot connect: %s", strerror(-relay->remote.fd));
	relay_set_timeout(relay, HELLO_US);
	n = relay_read_line(relay, &relay->remote, '\n', &line);
	if (n == 2) /* The tunnel process sent the line "ok". */
		return 0;
	if (n < 0)
		return set_errmsg(joiner->errmsg, SETUP_ERRMSG_SIZE, (int)n, "cannot connect: %s",
				  strerror((int)-n));
	(void)sscanf(line, "error %31s %n", error_id, &skip);
	return set_errmsg(joiner->errmsg, SETUP_ERRMSG_SIZE, -EACCES, "%s", line + skip);
}

/*
 * Closes the connection and waits until the tunnel process has forwarded our last reply and exited.
 * The tunnel would otherwise be killed when this process exits.
 */
static void close_tunnel(struct joiner *joiner)
{
	cleanup_closep(&joiner->relay.remote.fd);
	while (joiner->tunnel > 0 && waitpid(joiner->tunnel, NULL, 0) < 0 && errno == EINTR)
		;
}

static void report_unknown_outcome(const struct joiner *joiner)
{
	if (joiner->self.witness)
		log_err("it is unknown whether %s was accepted. If 'holdfast node list' on another "
			"node does not show it, run here: holdfast-witness remove %s",
			joiner->self.name, joiner->ticket_id);
	else
		log_err("it is unknown whether %s was accepted. If 'holdfast node list' on another "
			"node does not show it, run here: systemctl disable --now holdfast, and "
			"remove the files in " SETUP_DIRECTORY,
			joiner->self.name);
}

static int join_cluster(struct joiner *joiner)
{
	const char *address = setup_get_option(joiner->options, "address");
	bool witness = setup_get_option(joiner->options, "witness");
	/* A node of one cluster may be the witness of others. */
	int r = machine_inspect_local(!witness, &joiner->self, joiner->errmsg);

	if (r < 0)
		return r;
	joiner->self.witness = witness;
	r = connect_to_first_machine(joiner, address ? address : "");
	if (r < 0)
		return r;
	install_firewall_service(joiner->options, &joiner->self);
	joiner->errmsg[0] = '\0';
	r = serve_setup_requests(joiner);
	/* The cluster may already count on this node's vote, so the daemon keeps running. */
	if (joiner->awaits_commit && !joiner->refused) {
		report_unknown_outcome(joiner);
		return -ECONNRESET;
	}
	if (joiner->started && !joiner->refused)
		return joiner->errmsg[0] ? -EIO : 0;
	remove_added_ticket(joiner);
	if (joiner->started && !witness)
		install_stop_service();
	if (joiner->files)
		install_undo_files(joiner->files);
	if (!joiner->refused)
		log_err("the connection to the first machine was closed (%s). Nothing was changed "
			"on this machine. See the output of 'holdfast setup' on the first machine",
			strerror(-r));
	joiner->errmsg[0] = '\0';
	return -ECANCELED;
}

int join_main(const struct setup_options *options)
{
	struct joiner *joiner = calloc(1, sizeof *joiner);
	int r;

	if (!joiner)
		return EX_OSERR;
	joiner->options = options;
	joiner->relay.remote.fd = -1;
	r = join_cluster(joiner);
	if (r < 0 && joiner->errmsg[0] && !joiner->started)
		log_err("%s", joiner->errmsg);
	if (r >= 0)
		(void)printf("%s is %s of the cluster\n", joiner->self.name,
			     joiner->self.witness ? "the witness" : "a node");
	close_tunnel(joiner);
	json_decref(joiner->files);
	explicit_bzero(joiner, sizeof *joiner);
	free(joiner);
	return r == -EPERM ? EX_NOPERM : r < 0 ? EXIT_FAILURE : EX_OK;
}
