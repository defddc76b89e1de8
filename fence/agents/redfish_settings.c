/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The parameters of the Redfish driver. This file does no I/O. */
#include "fence/agents/redfish.h"

#include <string.h>

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

/* Parameters that also exist in fence_redfish have the same names. */
/* clang-format off */
const struct fence_param fence_redfish_params[FENCE_REDFISH_PARAMS] = {
	{.name = "ip", .old_name = "ipaddr", .letter = 'a',
	 .text = "IPv4 address, IPv6 address or hostname of the BMC"},
	{.name = "ipport", .letter = 'u', .kind = FENCE_KIND_INTEGER, .default_value = "443",
	 .min = 1, .max = 65535, .text = "HTTPS port of the BMC"},
	{.name = "username", .old_name = "login", .letter = 'l', .text = "Login name"},
	{.name = "password", .old_name = "passwd", .letter = 'p', .secret = true,
	 .text = "Login password"},
	{.name = "password_file", .text = "File that holds the password; must be readable only "
					  "by root"},
	{.name = "password_script", .old_name = "passwd_script", .letter = 'S',
	 .text = "Program that prints the password; must be writable only by root"},
	{.name = "systems_uri",
	 .text = "Path of the computer system, such as /redfish/v1/Systems/1; required if the BMC "
		 "manages more than one system"},
	{.name = "redfish_uri", .default_value = "/redfish/v1", .text = "Path of the Redfish "
						"service root"},
	{.name = "ssl_pin",
	 .text = "Hash of the BMC's public key (sha256//BASE64), as printed by -o certificate; "
		 "separate multiple hashes with semicolons"},
	{.name = "ssl_ca_file",
	 .text = "PEM file of the CA that signed the certificate of the BMC"},
	{.name = "ssl_insecure", .kind = FENCE_KIND_BOOLEAN,
	 .text =
		 "Do not verify the certificate; an attacker could then fake a successful "
		 "power-off"},
	{.name = "auth", .kind = FENCE_KIND_SELECT, .default_value = "auto",
	 .options = "auto|basic|session",
	 .text = "Authentication method; auto opens a session only if the BMC rejects HTTP Basic"},
	{.name = "method", .letter = 'm', .kind = FENCE_KIND_SELECT, .default_value = "onoff",
	 .options = "onoff|cycle", .text = "Reboot method: power off and then on, or one "
					   "power-cycle command"},
	/*
	 * The next two parameters override common defaults, because Redfish replies are slower than
	 * IPMI's, and polling the power state needs no new login.
	 */
	{.name = "shell_timeout", .kind = FENCE_KIND_SECOND, .default_value = "10",
	 .text = "Wait up to X seconds for the reply to a request"},
	{.name = "stonith_status_sleep", .kind = FENCE_KIND_SECOND, .default_value = "0.05",
	 .text = "Wait X seconds between readings of the power state"},
};
/* clang-format on */

static int parse_host(const struct fence_args *args, char ret[HTTPS_HOST_SIZE],
		      struct fence_error *error)
{
	const char *ip = fence_args_get_string(args, "ip");
	unsigned int port = (unsigned int)fence_args_get_integer(args, "ipport");

	if (!ip)
		return fence_set_error(error, true,
				       "ip is missing: specify the address of the BMC");
	return https_format_host(ip, port, ret, error);
}

static int parse_uri_parameter(const struct fence_args *args, const char *name,
			       char ret[REDFISH_PATH_SIZE], struct fence_error *error)
{
	const char *text = fence_args_get_string(args, name);
	size_t n;

	if (!text)
		return 0;
	if (text[0] != '/' || !text[1] || strchr(text, '?') ||
	    redfish_link_to_path("", text, ret) < 0)
		return fence_set_error(error, true, "%s=%.100s is not a path such as /redfish/v1%s",
				       name, text,
				       strcmp(name, "systems_uri") == 0 ? "/Systems/1" : "");
	n = strlen(ret);
	if (ret[n - 1] == '/')
		ret[n - 1] = '\0';
	return 0;
}

/*
 * Returns whether the text is a list of public key pins of the form sha256//BASE64. libcurl would
 * interpret any other text as a file name.
 */
static bool is_pin_list(const char *text)
{
	static const char prefix[] = "sha256//";
	enum { DIGITS = 43 }; /* 256 bits in base64, before the padding */

	for (;;) {
		if (strncmp(text, prefix, strlen(prefix)) != 0)
			return false;
		text += strlen(prefix);
		if (strspn(text, ALPHANUMERIC "+/") != DIGITS || text[DIGITS] != '=')
			return false;
		text += DIGITS + 1;
		if (*text != ';')
			return *text == '\0';
		text++;
	}
}

static int check_settings_consistent(const struct fence_args *args,
				     const struct redfish_settings *s, struct fence_error *error)
{
	if (s->pin && !is_pin_list(s->pin))
		return fence_set_error(
			error, true,
			"ssl_pin=%.64s is not of the form sha256//BASE64. To show the pin of a "
			"BMC, run the fence agent with -o certificate",
			s->pin);
	if (s->insecure && (s->pin || s->ca_file))
		return fence_set_error(
			error, true,
			"ssl_insecure cannot be used together with %s; remove one of them",
			s->pin ? "ssl_pin" : "ssl_ca_file");
	if (fence_args_get_action(args) == FENCE_ACTION_CERTIFICATE)
		return 0;
	if (!s->username || !s->password)
		return fence_set_error(error, true, "%s is missing for BMC %.100s",
				       s->username ? "password" : "username", s->host);
	if (strchr(s->username, ':') && s->auth != REDFISH_AUTH_SESSION)
		return fence_set_error(error, true,
				       "a username that contains a colon requires "
				       "auth=session");
	return 0;
}

int redfish_parse_settings(const struct fence_args *args, struct redfish_settings *ret,
			   struct fence_error *error)
{
	struct redfish_settings s = {
		.username = fence_args_get_string(args, "username"),
		.password = fence_args_get_string(args, "password"),
		.ca_file = fence_args_get_string(args, "ssl_ca_file"),
		.pin = fence_args_get_string(args, "ssl_pin"),
		.insecure = fence_args_get_bool(args, "ssl_insecure"),
		.auth = (enum redfish_auth)fence_args_get_choice(args, "auth"),
		.connect_us = fence_args_get_duration_us(args, "login_timeout"),
		.reply_us = fence_args_get_duration_us(args, "shell_timeout"),
	};
	int r = parse_host(args, s.host, error);

	if (r >= 0)
		r = parse_uri_parameter(args, "redfish_uri", s.root, error);
	if (r >= 0)
		r = parse_uri_parameter(args, "systems_uri", s.system, error);
	if (r >= 0)
		r = check_settings_consistent(args, &s, error);
	if (r >= 0)
		*ret = s;
	return r;
}
