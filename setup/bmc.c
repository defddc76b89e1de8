/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "setup/internal.h"

#include "include/proc.h"
#include "util/file.h"
#include "util/secret.h"
#include "util/why.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define IPMI_AGENT    "fence_holdfast_ipmi"
#define REDFISH_AGENT "fence_holdfast_redfish"
#define TEST_US	      (20 * USEC_PER_SEC)

/* ---- which it is ---- */

/* It becomes a line of a file, or a string there. */
static int take(const char *text, const char *what, char *ret, size_t size)
{
	if (!text || !*text || strlen(text) >= size)
		return -EINVAL;
	for (const char *p = text; *p; p++)
		if ((unsigned char)*p < ' ' ||
		    (strcmp(what, "password") != 0 && strchr("\"\\", *p)))
			return -EINVAL;
	memcpy(ret, text, strlen(text) + 1);
	return 0;
}

static int take_optional(const char *text, char *ret, size_t size)
{
	return text && *text ? take(text, "", ret, size) : 0;
}

/* By the option, or a person. */
static int ask_part(const struct options *options, const char *option, const char *text, char *ret,
		    size_t size)
{
	const char *given = options_value(options, option);
	char line[SETUP_ANSWER_SIZE] = "";

	if (!given && options->asks && ask_line(text, false, line) >= 0)
		given = line;
	return take(given, option, ret, size);
}

static int ask_password(const struct options *options, struct bmc *bmc, char why[SETUP_WHY])
{
	const char *file = options_value(options, "bmc-password");
	char line[SECRET_SIZE] = "";
	int r;

	if (file)
		r = secret_read(file, line, why);
	else if (options->asks)
		r = ask_line("Its password", true, line);
	else
		return say_why(why, SETUP_WHY, -EINVAL,
			       "the password of the BMC is missing. Write it to a file that only "
			       "root can read: --bmc-password FILE");
	if (r >= 0)
		r = take(line, "password", bmc->password, sizeof bmc->password);
	if (r == -EINVAL && !*why)
		(void)snprintf(why, SETUP_WHY, "the password of the BMC is empty or too long");
	explicit_bzero(line, sizeof line);
	return r;
}

static int take_protocol(const struct options *options, struct bmc *bmc, char why[SETUP_WHY])
{
	const char *protocol = options_value(options, "bmc-protocol");

	if (take_optional(options_value(options, "bmc-pin"), bmc->pin, sizeof bmc->pin) < 0)
		return say_why(why, SETUP_WHY, -EINVAL, "--bmc-pin takes one pin: sha256//BASE64");
	if (take_optional(options_value(options, "bmc-system"), bmc->system, sizeof bmc->system) <
	    0)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "--bmc-system takes a path such as /redfish/v1/Systems/1");
	if (protocol && strcmp(protocol, "redfish") != 0 && strcmp(protocol, "ipmi") != 0)
		return say_why(why, SETUP_WHY, -EINVAL, "--bmc-protocol is redfish or ipmi");
	if (*bmc->pin || *bmc->system) {
		if (protocol && strcmp(protocol, "ipmi") == 0)
			return say_why(why, SETUP_WHY, -EINVAL,
				       "--bmc-pin and --bmc-system apply to Redfish only");
		protocol = "redfish";
	}
	return take_optional(protocol, bmc->protocol, sizeof bmc->protocol);
}

int bmc_ask(const struct options *options, struct bmc *ret, char why[SETUP_WHY])
{
	*ret = (struct bmc){0};
	*why = '\0';
	if (take_protocol(options, ret, why) < 0)
		return -EINVAL;
	if (ask_part(options, "bmc", "Address of the BMC of this machine", ret->ip,
		     sizeof ret->ip) < 0)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "the address of the BMC of this machine is missing: --bmc ADDRESS");
	if (ask_part(options, "bmc-user", "Its user", ret->username, sizeof ret->username) < 0)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "the user of the BMC is missing: --bmc-user NAME");
	return ask_password(options, ret, why);
}

/* ---- whether it works ---- */

bool bmc_is_redfish(const struct bmc *bmc)
{
	return strcmp(bmc->protocol, "redfish") == 0;
}

const char *bmc_agent(const struct bmc *bmc)
{
	return bmc_is_redfish(bmc) ? REDFISH_AGENT : IPMI_AGENT;
}

/* Returns the exit status of a fence agent, or -errno. `said` gets its output, or the reason. */
static int run_agent(const char *agent, const char *input, char said[SETUP_WHY])
{
	char *argv[] = {(char *)agent, NULL};
	_cleanup_close_ int fd = file_in_memory("bmc", input, strlen(input));
	struct proc_program program = {
		.name = agent, .argv = argv, .input = fd, .limit_us = TEST_US};
	struct proc_output output = {.data = said, .size = SETUP_WHY - 1};
	int r = fd < 0 ? fd : proc_run(&program, &output);

	said[output.n] = '\0';
	if (r < 0)
		(void)snprintf(said, SETUP_WHY, "%s: %s", agent,
			       r == -ENOENT  ? "not installed"
			       : r == -ETIME ? "no answer in time"
					     : strerror(-r));
	else if (r != 0)
		said[strcspn(said, "\n")] = '\0';
	return r;
}

int bmc_detect(struct bmc *bmc, char why[SETUP_WHY])
{
	char input[128], said[SETUP_WHY];

	if (*bmc->pin || strcmp(bmc->protocol, "ipmi") == 0)
		return 0;
	(void)snprintf(input, sizeof input, "action=certificate\nip=%s\n", bmc->ip);
	if (run_agent(REDFISH_AGENT, input, said) == 0 &&
	    sscanf(said, "ssl_pin=%63s fingerprint=%99s", bmc->pin, bmc->fingerprint) == 2) {
		(void)snprintf(bmc->protocol, sizeof bmc->protocol, "redfish");
		return 0;
	}
	if (bmc_is_redfish(bmc))
		return say_why(why, SETUP_WHY, -EIO,
			       "the BMC at %s cannot be used with Redfish: %.400s", bmc->ip, said);
	(void)snprintf(bmc->protocol, sizeof bmc->protocol, "ipmi");
	return 0;
}

int bmc_trust(const struct options *options, const struct bmc *bmc, const char *node,
	      char why[SETUP_WHY])
{
	char answer[SETUP_ANSWER_SIZE] = "";

	if (!*bmc->fingerprint)
		return 0;
	(void)printf("BMC of %s at %s offers Redfish with this certificate:\n"
		     "  SHA-256 fingerprint: %s\n"
		     "  public key to pin:   %s\n",
		     node, bmc->ip, bmc->fingerprint, bmc->pin);
	(void)fflush(stdout);
	if (!options->asks ||
	    (ask_line("Compare it with the one that the BMC shows. Trust it? [y/N]", false,
		      answer) >= 0 &&
	     (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)))
		return 0;
	return say_why(why, SETUP_WHY, -ECANCELED,
		       "the certificate of the BMC of %s was not accepted. Its password was not "
		       "sent to %s, and nothing was changed",
		       node, bmc->ip);
}

static int ask_state(const struct bmc *bmc, char said[SETUP_WHY])
{
	char input[1024];
	int n = snprintf(input, sizeof input, "action=status\nip=%s\nusername=%s\npassword=%s\n",
			 bmc->ip, bmc->username, bmc->password);
	int r;

	if (bmc_is_redfish(bmc))
		(void)snprintf(input + n, sizeof input - (size_t)n, "ssl_pin=%s\nsystems_uri=%s\n",
			       bmc->pin, bmc->system);
	else
		(void)snprintf(input + n, sizeof input - (size_t)n, "workaround_flags=%s\n",
			       bmc->flags);
	r = run_agent(bmc_agent(bmc), input, said);
	explicit_bzero(input, sizeof input);
	return r;
}

int bmc_test(struct bmc *bmc, char why[SETUP_WHY])
{
	enum { IS_ON = 0, IS_OFF = 2 };
	char said[SETUP_WHY];
	int r = ask_state(bmc, said);

	if (r != IS_ON && r != IS_OFF && !bmc_is_redfish(bmc)) {
		(void)snprintf(bmc->flags, sizeof bmc->flags, "opensesspriv"); /* many need it */
		r = ask_state(bmc, said);
	}
	if (r == IS_ON)
		return 0;
	if (r == IS_OFF)
		return say_why(why, SETUP_WHY, -EIO,
			       "the BMC at %s reports power off, but its node is running. It must "
			       "belong to another machine; check --bmc%s",
			       bmc->ip, bmc_is_redfish(bmc) ? " and --bmc-system" : "");
	return say_why(
		why, SETUP_WHY, -EIO, "the BMC at %s cannot be used: %.300s. %s", bmc->ip, said,
		bmc_is_redfish(bmc)
			? "The option --bmc-system sets systems_uri, --bmc-pin sets ssl_pin, "
			  "and --bmc-protocol ipmi selects IPMI instead"
			: "Check its address, user and password, and that Redfish or IPMI "
			  "over LAN is on and reaches the other node");
}

/* ---- told to the other one ---- */

json_t *bmc_print(const struct bmc *bmc)
{
	if (!*bmc->ip)
		return json_null();
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "ip", bmc->ip, "username",
			 bmc->username, "password", bmc->password, "flags", bmc->flags, "protocol",
			 bmc->protocol, "system", bmc->system, "pin", bmc->pin, "fingerprint",
			 bmc->fingerprint);
}

static int take_member(const json_t *json, const char *name, char *ret, size_t size)
{
	return take_optional(json_string_value(json_object_get(json, name)), ret, size);
}

int bmc_parse(const json_t *json, struct bmc *ret)
{
	const char *ip, *username, *password;

	*ret = (struct bmc){0};
	if (json_is_null(json))
		return 0;
	if (json_unpack((json_t *)json, "{s:s, s:s, s:s}", "ip", &ip, "username", &username,
			"password", &password) < 0 ||
	    take(ip, "ip", ret->ip, sizeof ret->ip) < 0 ||
	    take(username, "username", ret->username, sizeof ret->username) < 0 ||
	    take(password, "password", ret->password, sizeof ret->password) < 0 ||
	    take_member(json, "flags", ret->flags, sizeof ret->flags) < 0 ||
	    take_member(json, "protocol", ret->protocol, sizeof ret->protocol) < 0 ||
	    take_member(json, "system", ret->system, sizeof ret->system) < 0 ||
	    take_member(json, "pin", ret->pin, sizeof ret->pin) < 0 ||
	    take_member(json, "fingerprint", ret->fingerprint, sizeof ret->fingerprint) < 0)
		return -EINVAL;
	return 0;
}
