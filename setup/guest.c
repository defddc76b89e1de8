/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast join`: answers what the first machine asks, and does what it says, until it has
 * started. */
#include "ctl/channel/internal.h"
#include "setup/internal.h"

#include "include/config.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/parse.h"
#include "util/secret.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>

#define PATIENCE_US (3600 * USEC_PER_SEC) /* while others join */
#define HELLO_US    (30 * USEC_PER_SEC)

struct guest {
	const struct options *options;
	struct relay relay; /* its far end: the process that speaks TLS, */
	pid_t tunnel;	    /* this one; 0: none */
	struct machine self;
	json_t *files; /* written, and not in use yet */
	bool started, refused;
	char why[SETUP_WHY];
};

/* ---- what the first machine may ask for; NULL: it cannot be, and why is in guest->why ---- */

typedef json_t *guest_method(struct guest *guest, const json_t *parameters);

static json_t *describe(struct guest *guest, const json_t *parameters)
{
	const char *cluster = json_string_value(json_object_get(parameters, "cluster"));

	(void)printf("joining the cluster %.31s\n", cluster ? cluster : "?");
	if (json_is_true(json_object_get(parameters, "fence")) &&
	    bmc_ask(guest->options, &guest->self.bmc, guest->why) < 0)
		return NULL;
	return json_pack("{s:s, s:I, s:o}", "version", HOLDFAST_VERSION, "now_us",
			 (json_int_t)clock_wall_us(), "machine", machine_print(&guest->self));
}

static json_t *probe(struct guest *, const json_t *parameters)
{
	const json_t *links = json_object_get(parameters, "links");
	json_int_t cookie = json_integer_value(json_object_get(parameters, "cookie"));
	struct trial probe[LINKS_MAX] = {0};
	size_t n = json_array_size(links);
	json_t *heard;

	n = n < LINKS_MAX ? n : LINKS_MAX;
	for (size_t i = 0; i < n; i++) {
		const json_t *link = json_array_get(links, i);
		const char *here = json_string_value(json_object_get(link, "here"));
		const char *there = json_string_value(json_object_get(link, "there"));

		(void)snprintf(probe[i].here, sizeof probe[i].here, "%s", here ? here : "");
		(void)snprintf(probe[i].there, sizeof probe[i].there, "%s", there ? there : "");
	}
	network_probe(probe, (uint8_t)n, (uint64_t)cookie);
	heard = json_array();
	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(heard, json_boolean(probe[i].heard));
	return json_pack("{s:o}", "heard", heard);
}

static json_t *examine_bmc(struct guest *guest, const json_t *parameters, bmc_step_fn *step)
{
	struct bmc bmc;

	if (bmc_parse(json_object_get(parameters, "bmc"), &bmc) < 0) {
		(void)snprintf(guest->why, sizeof guest->why, "the BMC is not understood");
		return NULL;
	}
	return step(&bmc, guest->why) < 0 ? NULL : json_pack("{s:o}", "bmc", bmc_print(&bmc));
}

static json_t *detect_bmc(struct guest *guest, const json_t *parameters)
{
	return examine_bmc(guest, parameters, bmc_detect);
}

static json_t *test_bmc(struct guest *guest, const json_t *parameters)
{
	return examine_bmc(guest, parameters, bmc_test);
}

static json_t *write_files(struct guest *guest, const json_t *parameters)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	json_t *files = json_object_get(parameters, "files");
	const char *text = json_string_value(json_object_get(files, SETUP_CONFIG));
	struct config *config = NULL;
	int r = text && report ? config_load_text(SETUP_CONFIG, text, &config, report) : -EINVAL;

	if (r >= 0 && config_find_node(config, guest->self.name) < 0)
		r = -EINVAL;
	(void)config_free(config);
	if (r < 0) {
		(void)snprintf(guest->why, sizeof guest->why,
			       "the configuration is not accepted here");
		return NULL;
	}
	if (install_files(files, guest->why) < 0)
		return NULL;
	guest->files = json_incref(files);
	return json_object();
}

/* What was written stays, whether or not the service starts at once. */
static json_t *start(struct guest *guest, const json_t *)
{
	guest->started = true;
	return install_start(guest->why) < 0 ? NULL : json_object();
}

static json_t *refuse(struct guest *guest, const json_t *parameters)
{
	const char *why = json_string_value(json_object_get(parameters, "why"));

	log_err("not joined: %.600s", why ? why : "the first machine has ended the setup");
	guest->refused = true;
	return json_object();
}

static const struct {
	const char *name;
	guest_method *method;
} methods[] = {
	{SETUP_INTERFACE "Describe", describe},	   {SETUP_INTERFACE "Probe", probe},
	{SETUP_INTERFACE "TestBmc", test_bmc},	   {SETUP_INTERFACE "Write", write_files},
	{SETUP_INTERFACE "Start", start},	   {SETUP_INTERFACE "Refuse", refuse},
	{SETUP_INTERFACE "DetectBmc", detect_bmc},
};

/* ---- the conversation ---- */

static json_t *answer(struct guest *guest, const json_t *request)
{
	const char *name = json_string_value(json_object_get(request, "method"));
	json_t *parameters = NULL;

	guest->why[0] = '\0';
	for (size_t i = 0; name && i < sizeof methods / sizeof *methods; i++)
		if (strcmp(name, methods[i].name) == 0)
			parameters =
				methods[i].method(guest, json_object_get(request, "parameters"));
	if (parameters)
		return json_pack("{s:o}", "parameters", parameters);
	if (!guest->why[0])
		(void)snprintf(guest->why, sizeof guest->why, "it has another version of Holdfast");
	log_err("%s", guest->why);
	return json_pack("{s:s, s:{s:s}}", "error", SETUP_INTERFACE "Failed", "parameters", "why",
			 guest->why);
}

static int serve(struct guest *guest)
{
	struct relay *relay = &guest->relay;
	int r = 0;

	while (r >= 0 && !guest->started && !guest->refused) {
		json_auto_t *request = NULL;
		json_t *reply;

		relay_limit(relay, PATIENCE_US);
		r = relay_read(relay, &relay->far, &request);
		if (r < 0)
			return r;
		reply = answer(guest, request);
		relay_limit(relay, HELLO_US);
		r = relay_write(relay, &relay->far, reply);
	}
	return r;
}

/* ---- the way there ---- */

/* "10.0.0.1", or "10.0.0.1/7413" where a cluster runs that has the usual port. */
static int read_address(const char *text, struct sockaddr_storage *ret)
{
	char address[INET6_ADDRSTRLEN] = "";
	uint64_t port = SETUP_PORT;
	size_t n = strcspn(text, "/");

	if (n >= sizeof address || (text[n] && parse_u64(text + n + 1, 1, UINT16_MAX, &port) < 0))
		return -EINVAL;
	memcpy(address, text, n);
	if (address_parse(address, ret) < 0)
		return -EINVAL;
	address_set_port(ret, (uint16_t)port);
	return 0;
}

/* Typed, or in a file: each user of this machine can read the arguments of programs. */
static int ask_code(struct guest *guest, char ret[CODE_SIZE])
{
	const char *path = options_value(guest->options, "code");
	char line[SECRET_SIZE] = "";
	int r = path ? secret_read(path, line, guest->why) : ask_line("Code", false, line);

	if (path && r < 0)
		return r;
	r = code_read(line, ret);
	if (r < 0)
		(void)say_why(guest->why, SETUP_WHY, r,
			      "\"%.40s\" is not a code, which has 12 letters and digits, such as "
			      "k7qm-x2vd-9ahr. 'holdfast setup' shows it on the first machine",
			      line);
	explicit_bzero(line, sizeof line);
	return r;
}

static int connect_first(struct guest *guest, const char *address)
{
	struct relay *relay = &guest->relay;
	struct sockaddr_storage to;
	uint8_t key[CHANNEL_SECRET_BYTES];
	char code[CODE_SIZE], word[32], *line = NULL;
	int skip = 0, r;
	ssize_t n;

	if (read_address(address, &to) < 0)
		return say_why(guest->why, SETUP_WHY, -EINVAL, "\"%.100s\" is not an address",
			       address);
	r = ask_code(guest, code);
	if (r < 0)
		return r;
	code_key(code, key);
	explicit_bzero(code, sizeof code);
	relay->far.fd = tunnel_open(-1, &to, key, &guest->tunnel);
	explicit_bzero(key, sizeof key);
	if (relay->far.fd < 0)
		return say_why(guest->why, SETUP_WHY, relay->far.fd, "cannot connect: %s",
			       strerror(-relay->far.fd));
	relay_limit(relay, HELLO_US);
	n = relay_line(relay, &relay->far, '\n', &line);
	if (n == 2) /* "ok" */
		return 0;
	if (n < 0)
		return say_why(guest->why, SETUP_WHY, (int)n, "cannot connect: %s",
			       strerror((int)-n));
	(void)sscanf(line, "error %31s %n", word, &skip);
	return say_why(guest->why, SETUP_WHY, -EACCES, "%s", line + skip);
}

/* The channel ends with us, so it first has to hand over what was said last. */
static void hang_up(struct guest *guest)
{
	cleanup_closep(&guest->relay.far.fd);
	while (guest->tunnel > 0 && waitpid(guest->tunnel, NULL, 0) < 0 && errno == EINTR)
		;
}

static int run(struct guest *guest)
{
	const char *address = options_value(guest->options, "address");
	int r = machine_look(true, &guest->self, guest->why);

	if (r < 0)
		return r;
	r = connect_first(guest, address ? address : "");
	if (r < 0)
		return r;
	install_firewall(guest->options);
	guest->why[0] = '\0';
	r = serve(guest);
	if (guest->started)
		return guest->why[0] ? -EIO : 0;
	if (guest->files)
		install_undo(guest->files);
	if (!guest->refused)
		log_err("the connection to the first machine has ended, and nothing was changed "
			"here. See what 'holdfast setup' says there: %s",
			strerror(-r));
	guest->why[0] = '\0';
	return -ECANCELED;
}

int join_main(const struct options *options)
{
	struct guest *guest = calloc(1, sizeof *guest);
	int r;

	if (!guest)
		return EX_OSERR;
	guest->options = options;
	guest->relay.far.fd = -1;
	r = run(guest);
	if (r < 0 && guest->why[0] && !guest->started)
		log_err("%s", guest->why);
	if (r >= 0)
		(void)printf("%s is a node of the cluster\n", guest->self.name);
	hang_up(guest);
	json_decref(guest->files);
	explicit_bzero(guest, sizeof *guest);
	free(guest);
	return r == -EPERM ? EX_NOPERM : r < 0 ? EXIT_FAILURE : EX_OK;
}
