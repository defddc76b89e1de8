/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Asks for a node's BMC settings during setup, detects its protocol and tests access. */
#include "cli/setup/internal.h"

#include "include/proc.h"
#include "lib/util/file.h"
#include "lib/util/secret.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define IPMI_AGENT    "fence_holdfast_ipmi"
#define REDFISH_AGENT "fence_holdfast_redfish"
#define TEST_US	      (20 * USEC_PER_SEC)

/* ---- Settings ---- */

/*
 * Copies a BMC setting to `ret`, or returns -EINVAL if it is empty, too long or contains unsafe
 * characters. The value will be written to a file, either as a whole line or as a quoted string.
 */
static int copy_setting_if_safe(const char *text, const char *field, char *ret, size_t size)
{
	if (!text || !*text || strlen(text) >= size)
		return -EINVAL;
	for (const char *p = text; *p; p++)
		if ((unsigned char)*p < ' ' ||
		    (strcmp(field, "password") != 0 && strchr("\"\\", *p)))
			return -EINVAL;
	memcpy(ret, text, strlen(text) + 1);
	return 0;
}

static int copy_optional_setting(const char *text, char *ret, size_t size)
{
	return text && *text ? copy_setting_if_safe(text, "", ret, size) : 0;
}

/*
 * Reads one BMC setting from its command-line option, or prompts for it if the option was not
 * given.
 */
static int prompt_bmc_field(const struct setup_options *options, const char *option,
			    const char *text, char *ret, size_t size)
{
	const char *value = setup_get_option(options, option);
	char line[SETUP_ANSWER_SIZE] = "";

	if (!value && options->interactive && prompt_read_line(text, false, line) >= 0)
		value = line;
	return copy_setting_if_safe(value, option, ret, size);
}

static int prompt_bmc_password(const struct setup_options *options, struct bmc *bmc,
			       char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *file = setup_get_option(options, "bmc-password");
	char line[SECRET_SIZE] = "";
	int r;

	if (file)
		r = secret_read_file(file, line, errmsg);
	else if (options->interactive)
		r = prompt_read_line("BMC password", true, line);
	else
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"the BMC password is missing. Write it to a file that only root can "
			"read, and use --bmc-password FILE");
	if (r >= 0)
		r = copy_setting_if_safe(line, "password", bmc->password, sizeof bmc->password);
	if (r == -EINVAL && !*errmsg)
		(void)snprintf(errmsg, SETUP_ERRMSG_SIZE, "the BMC password is empty or too long");
	explicit_bzero(line, sizeof line);
	return r;
}

static int parse_protocol_options(const struct setup_options *options, struct bmc *bmc,
				  char errmsg[SETUP_ERRMSG_SIZE])
{
	const char *protocol = setup_get_option(options, "bmc-protocol");

	if (copy_optional_setting(setup_get_option(options, "bmc-pin"), bmc->pin, sizeof bmc->pin) <
	    0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--bmc-pin takes one pin: sha256//BASE64");
	if (copy_optional_setting(setup_get_option(options, "bmc-system"), bmc->system,
				  sizeof bmc->system) < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--bmc-system takes a path such as /redfish/v1/Systems/1");
	if (protocol && strcmp(protocol, "redfish") != 0 && strcmp(protocol, "ipmi") != 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "--bmc-protocol must be redfish or ipmi");
	if (*bmc->pin || *bmc->system) {
		if (protocol && strcmp(protocol, "ipmi") == 0)
			return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
					  "--bmc-pin and --bmc-system apply to Redfish only");
		protocol = "redfish";
	}
	return copy_optional_setting(protocol, bmc->protocol, sizeof bmc->protocol);
}

int bmc_prompt_settings(const struct setup_options *options, struct bmc *ret,
			char errmsg[SETUP_ERRMSG_SIZE])
{
	*ret = (struct bmc){0};
	*errmsg = '\0';
	if (parse_protocol_options(options, ret, errmsg) < 0)
		return -EINVAL;
	if (prompt_bmc_field(options, "bmc", "BMC address of this machine", ret->ip,
			     sizeof ret->ip) < 0)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"this machine's BMC address is missing. Specify it with --bmc ADDRESS");
	if (prompt_bmc_field(options, "bmc-user", "BMC user", ret->username, sizeof ret->username) <
	    0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
				  "the BMC user name is missing. Specify it with --bmc-user NAME");
	return prompt_bmc_password(options, ret, errmsg);
}

/* ---- Testing the BMC ---- */

bool bmc_is_redfish(const struct bmc *bmc)
{
	return strcmp(bmc->protocol, "redfish") == 0;
}

const char *bmc_fence_agent_name(const struct bmc *bmc)
{
	return bmc_is_redfish(bmc) ? REDFISH_AGENT : IPMI_AGENT;
}

/*
 * Runs a fence agent with `input` on its standard input, and returns its exit status or -errno.
 * `captured` receives its output or an error message.
 */
static int run_fence_agent(const char *agent, const char *input, char captured[SETUP_ERRMSG_SIZE])
{
	char *argv[] = {(char *)agent, NULL};
	_cleanup_close_ int fd = file_create_memfd("bmc", input, strlen(input));
	struct proc_program program = {
		.name = agent, .argv = argv, .input = fd, .timeout_us = TEST_US};
	struct proc_output output = {.data = captured, .size = SETUP_ERRMSG_SIZE - 1};
	int r = fd < 0 ? fd : proc_run_command(&program, &output);

	captured[output.n] = '\0';
	if (r < 0)
		(void)snprintf(captured, SETUP_ERRMSG_SIZE, "%s: %s", agent,
			       r == -ENOENT  ? "not installed"
			       : r == -ETIME ? "timed out"
					     : strerror(-r));
	else if (r != 0)
		captured[strcspn(captured, "\n")] = '\0';
	return r;
}

int bmc_detect_protocol(struct bmc *bmc, char errmsg[SETUP_ERRMSG_SIZE])
{
	char input[128], captured[SETUP_ERRMSG_SIZE];

	if (*bmc->pin || strcmp(bmc->protocol, "ipmi") == 0)
		return 0;
	(void)snprintf(input, sizeof input, "action=certificate\nip=%s\n", bmc->ip);
	if (run_fence_agent(REDFISH_AGENT, input, captured) == 0 &&
	    sscanf(captured, "ssl_pin=%63s fingerprint=%99s", bmc->pin, bmc->fingerprint) == 2) {
		(void)snprintf(bmc->protocol, sizeof bmc->protocol, "redfish");
		return 0;
	}
	if (bmc_is_redfish(bmc))
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -EIO,
				  "the BMC at %s cannot be used with Redfish: %.400s", bmc->ip,
				  captured);
	(void)snprintf(bmc->protocol, sizeof bmc->protocol, "ipmi");
	return 0;
}

int bmc_confirm_certificate(const struct setup_options *options, const struct bmc *bmc,
			    const char *node, char errmsg[SETUP_ERRMSG_SIZE])
{
	char answer[SETUP_ANSWER_SIZE] = "";

	if (!*bmc->fingerprint)
		return 0;
	(void)printf("BMC of %s at %s offers Redfish with this certificate:\n"
		     "  SHA-256 fingerprint: %s\n"
		     "  public key to pin:   %s\n",
		     node, bmc->ip, bmc->fingerprint, bmc->pin);
	(void)fflush(stdout);
	if (!options->interactive ||
	    (prompt_read_line("Compare the fingerprint with the one that the BMC shows. Trust this "
			      "certificate? [y/N]",
			      false, answer) >= 0 &&
	     (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)))
		return 0;
	return set_errmsg(
		errmsg, SETUP_ERRMSG_SIZE, -ECANCELED,
		"the certificate of the BMC of %s was not accepted. The BMC password was not sent "
		"to %s, and nothing was changed",
		node, bmc->ip);
}

static int query_bmc(const struct bmc *bmc, const char *action, char captured[SETUP_ERRMSG_SIZE])
{
	char input[1024];
	int n = snprintf(input, sizeof input, "action=%s\nip=%s\nusername=%s\npassword=%s\n",
			 action, bmc->ip, bmc->username, bmc->password);
	int r;

	if (bmc_is_redfish(bmc))
		(void)snprintf(input + n, sizeof input - (size_t)n, "ssl_pin=%s\nsystems_uri=%s\n",
			       bmc->pin, bmc->system);
	else
		(void)snprintf(input + n, sizeof input - (size_t)n, "workaround_flags=%s\n",
			       bmc->flags);
	r = run_fence_agent(bmc_fence_agent_name(bmc), input, captured);
	explicit_bzero(input, sizeof input);
	return r;
}

/* An identifier that cannot be passed on stays unknown. */
static int read_identity(struct bmc *bmc, char captured[SETUP_ERRMSG_SIZE])
{
	int r = query_bmc(bmc, "identify", captured);

	for (char *rest = captured, *line; r == 0 && (line = strsep(&rest, "\n"));) {
		const char *key = strsep(&line, "=");

		if (strcmp(key, "uuid") == 0)
			(void)copy_optional_setting(line, bmc->uuid, sizeof bmc->uuid);
		else if (strcmp(key, "serial") == 0)
			(void)copy_optional_setting(line, bmc->serial, sizeof bmc->serial);
	}
	return r;
}

int bmc_test_access(struct bmc *bmc, char errmsg[SETUP_ERRMSG_SIZE])
{
	enum { IS_ON = 0, IS_OFF = 2 };
	char captured[SETUP_ERRMSG_SIZE];
	int r = query_bmc(bmc, "status", captured);

	if (r != IS_ON && r != IS_OFF && !bmc_is_redfish(bmc)) {
		/* Retry with an IPMI workaround flag that many BMCs need. */
		(void)snprintf(bmc->flags, sizeof bmc->flags, "opensesspriv");
		r = query_bmc(bmc, "status", captured);
	}
	if (r == IS_ON && read_identity(bmc, captured) == 0)
		return 0;
	if (r == IS_OFF)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EIO,
			"the BMC at %s reports power off, but its node is running. The BMC "
			"probably controls another machine; check --bmc%s",
			bmc->ip, bmc_is_redfish(bmc) ? " and --bmc-system" : "");
	return set_errmsg(
		errmsg, SETUP_ERRMSG_SIZE, -EIO, "the BMC at %s cannot be used: %.300s. %s",
		bmc->ip, captured,
		bmc_is_redfish(bmc)
			? "To set systems_uri or ssl_pin, use --bmc-system or --bmc-pin. To use "
			  "IPMI instead of Redfish, use --bmc-protocol ipmi"
			: "Check its address, user and password, and that Redfish or IPMI over "
			  "LAN is enabled and reachable from the other node");
}

/* ---- JSON for the other machine ---- */

json_t *bmc_to_json(const struct bmc *bmc)
{
	if (!*bmc->ip)
		return json_null();
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "ip", bmc->ip,
			 "username", bmc->username, "password", bmc->password, "flags", bmc->flags,
			 "protocol", bmc->protocol, "system", bmc->system, "pin", bmc->pin,
			 "fingerprint", bmc->fingerprint, "uuid", bmc->uuid, "serial", bmc->serial);
}

static int copy_optional_field(const json_t *json, const char *name, char *ret, size_t size)
{
	return copy_optional_setting(json_string_value(json_object_get(json, name)), ret, size);
}

int bmc_from_json(const json_t *json, struct bmc *ret)
{
	const char *ip, *username, *password;

	*ret = (struct bmc){0};
	if (json_is_null(json))
		return 0;
	if (json_unpack((json_t *)json, "{s:s, s:s, s:s}", "ip", &ip, "username", &username,
			"password", &password) < 0 ||
	    copy_setting_if_safe(ip, "ip", ret->ip, sizeof ret->ip) < 0 ||
	    copy_setting_if_safe(username, "username", ret->username, sizeof ret->username) < 0 ||
	    copy_setting_if_safe(password, "password", ret->password, sizeof ret->password) < 0 ||
	    copy_optional_field(json, "flags", ret->flags, sizeof ret->flags) < 0 ||
	    copy_optional_field(json, "protocol", ret->protocol, sizeof ret->protocol) < 0 ||
	    copy_optional_field(json, "system", ret->system, sizeof ret->system) < 0 ||
	    copy_optional_field(json, "uuid", ret->uuid, sizeof ret->uuid) < 0 ||
	    copy_optional_field(json, "serial", ret->serial, sizeof ret->serial) < 0 ||
	    copy_optional_field(json, "pin", ret->pin, sizeof ret->pin) < 0 ||
	    copy_optional_field(json, "fingerprint", ret->fingerprint, sizeof ret->fingerprint) < 0)
		return -EINVAL;
	return 0;
}
