/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The parameters of the IPMI driver, and their translation for libfreeipmi. This file does no I/O.
 */
#include "fence/agents/ipmi.h"

#include "lib/util/parse.h"

#include <freeipmi/freeipmi.h>

#include <ctype.h>
#include <string.h>

/* clang-format off */
const struct fence_param fence_ipmi_params[FENCE_IPMI_PARAMS] = {
	{.name = "ip", .old_name = "ipaddr", .letter = 'a',
	 .text = "IPv4 address, IPv6 address or hostname of the BMC"},
	{.name = "ipport", .letter = 'u', .kind = FENCE_KIND_INTEGER, .default_value = "623",
	 .min = 1, .max = 65535, .text = "UDP port of the BMC"},
	{.name = "username", .old_name = "login", .letter = 'l', .text = "Login name"},
	{.name = "password", .old_name = "passwd", .letter = 'p', .secret = true,
	 .text = "Login password"},
	{.name = "password_file", .text = "File that holds the password; must be readable only "
					  "by root"},
	{.name = "password_script", .old_name = "passwd_script", .letter = 'S',
	 .text = "Program that prints the password; must be writable only by root"},
	{.name = "lanplus", .letter = 'P', .kind = FENCE_KIND_BOOLEAN, .default_value = "1",
	 .text = "Use IPMI 2.0 (RMCP+) instead of the unencrypted IPMI 1.5"},
	{.name = "cipher", .letter = 'C', .default_value = "auto",
	 .text = "IPMI 2.0 cipher suite number, or auto to try suite 17 and then suite 3"},
	{.name = "auth", .letter = 'A', .kind = FENCE_KIND_SELECT, .default_value = "md5",
	 .options = "md5|md2|password|none", .text = "Authentication of IPMI 1.5"},
	{.name = "privlvl", .letter = 'L', .kind = FENCE_KIND_SELECT,
	 .default_value = "operator", .options = "user|operator|administrator",
	 .text = "Privilege level; unless set, administrator is tried if operator may not switch "
		 "power"},
	{.name = "hexadecimal_kg", .secret = true, .text = "K_g key in hexadecimal digits"},
	{.name = "hexadecimal_kg_file",
	 .text = "File that holds the K_g key; must be readable only by root"},
	{.name = "workaround_flags", .letter = 'W',
	 .text = "Workarounds for this BMC, using the FreeIPMI names, comma-separated "
		 "(opensesspriv, supermicro20, intel20, sun20, authcap, ...)"},
	{.name = "inband", .kind = FENCE_KIND_BOOLEAN, .default_value = "0",
	 .text = "Use the local BMC through its kernel driver"},
	{.name = "device", .default_value = "/dev/ipmi0", .text = "Device file for inband"},
	{.name = "sdr_cache", .text = "File in which the action sensors keeps the list of sensors"},
	{.name = "method", .letter = 'm', .kind = FENCE_KIND_SELECT, .default_value = "onoff",
	 .options = "onoff|cycle",
	 .text = "Reboot method: power off and then on, or one power-cycle command"},
};
/* clang-format on */

struct workaround_flag {
	const char *name;
	/* libfreeipmi's flag for each IPMI interface; 0 if it does not apply to that interface */
	unsigned int lan_1_5, lan_2_0, in_band;
};

static const struct workaround_flag flags[] = {
	{"authcap", IPMI_WORKAROUND_FLAGS_OUTOFBAND_AUTHENTICATION_CAPABILITIES,
	 IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_AUTHENTICATION_CAPABILITIES, 0},
	{"nochecksumcheck", IPMI_WORKAROUND_FLAGS_OUTOFBAND_NO_CHECKSUM_CHECK,
	 IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_NO_CHECKSUM_CHECK, 0},
	{"idzero", IPMI_WORKAROUND_FLAGS_OUTOFBAND_ACCEPT_SESSION_ID_ZERO, 0, 0},
	{"unexpectedauth", IPMI_WORKAROUND_FLAGS_OUTOFBAND_CHECK_UNEXPECTED_AUTHCODE, 0, 0},
	{"forcepermsg", IPMI_WORKAROUND_FLAGS_OUTOFBAND_FORCE_PERMSG_AUTHENTICATION, 0, 0},
	{"endianseq", IPMI_WORKAROUND_FLAGS_OUTOFBAND_BIG_ENDIAN_SEQUENCE_NUMBER, 0, 0},
	{"noauthcodecheck", IPMI_WORKAROUND_FLAGS_OUTOFBAND_NO_AUTH_CODE_CHECK, 0, 0},
	{"intel20", 0, IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_INTEL_2_0_SESSION, 0},
	{"supermicro20", 0, IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_SUPERMICRO_2_0_SESSION, 0},
	{"sun20", 0, IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_SUN_2_0_SESSION, 0},
	{"opensesspriv", 0, IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_OPEN_SESSION_PRIVILEGE, 0},
	{"integritycheckvalue", 0,
	 IPMI_WORKAROUND_FLAGS_OUTOFBAND_2_0_NON_EMPTY_INTEGRITY_CHECK_VALUE, 0},
	{"assumeio", 0, 0, IPMI_WORKAROUND_FLAGS_INBAND_ASSUME_IO_BASE_ADDRESS},
	{"spinpoll", 0, 0, IPMI_WORKAROUND_FLAGS_INBAND_SPIN_POLL},
};

static unsigned int get_workaround_bit(const struct workaround_flag *f,
				       enum fence_ipmi_interface interface)
{
	switch (interface) {
	case FENCE_IPMI_LAN_2_0:
		return f->lan_2_0;
	case FENCE_IPMI_LAN_1_5:
		return f->lan_1_5;
	case FENCE_IPMI_IN_BAND:
		return f->in_band;
	}
	return 0;
}

static int parse_workaround_flags(const char *text, struct fence_ipmi_settings *s,
				  struct fence_error *error)
{
	while (*text) {
		size_t n = strcspn(text, ","), i = 0;

		while (i < FENCE_LENGTH(flags) &&
		       (strlen(flags[i].name) != n || strncmp(flags[i].name, text, n) != 0))
			i++;
		if (n == 4 && strncmp(text, "none", n) == 0)
			i = FENCE_LENGTH(flags) + 1;
		if (i == FENCE_LENGTH(flags))
			return fence_set_error(error, true, "workaround_flags: %.*s is not known",
					       (int)(n > 64 ? 64 : n), text);
		if (i < FENCE_LENGTH(flags) && get_workaround_bit(&flags[i], s->interface) == 0)
			return fence_set_error(
				error, true,
				"workaround_flags: %s does not apply to the selected IPMI "
				"interface",
				flags[i].name);
		if (i < FENCE_LENGTH(flags))
			s->workarounds |= get_workaround_bit(&flags[i], s->interface);
		text += n + (text[n] == ',');
	}
	return 0;
}

static int hex_digit_value(char c)
{
	return isdigit((unsigned char)c) ? c - '0' : tolower((unsigned char)c) - 'a' + 10;
}

static int parse_kg_key(const char *text, struct fence_ipmi_settings *s, struct fence_error *error)
{
	size_t n;

	if (text[0] == '0' && (text[1] == 'x' || text[1] == 'X'))
		text += 2;
	n = strlen(text);
	if (n == 0 || n % 2 || n > (size_t)2 * FENCE_IPMI_KG_MAX)
		return fence_set_error(error, true,
				       "hexadecimal_kg must be an even number of hexadecimal "
				       "digits, from 2 to %d",
				       2 * FENCE_IPMI_KG_MAX);
	for (size_t i = 0; i < n; i += 2) {
		if (!isxdigit((unsigned char)text[i]) || !isxdigit((unsigned char)text[i + 1]))
			return fence_set_error(error, true, "hexadecimal_kg has an invalid digit");
		s->kg[i / 2] = (unsigned char)(hex_digit_value(text[i]) * 16 +
					       hex_digit_value(text[i + 1]));
	}
	s->kg_bytes = (unsigned int)n / 2;
	return 0;
}

/*
 * Parses the parameter `cipher`. It accepts the cipher suites that libfreeipmi knows, except suite
 * 0, which needs no password.
 */
static int parse_cipher_suite(const char *text, struct fence_ipmi_settings *s,
			      struct fence_error *error)
{
	static const int known[] = {1, 2, 3, 6, 7, 8, 11, 12, 15, 16, 17};
	uint64_t number;

	s->cipher = -1;
	if (strcmp(text, "auto") == 0)
		return 0;
	if (strcmp(text, "0") == 0)
		return fence_set_error(error, true,
				       "cipher=0 is refused: it disables authentication");
	for (size_t i = 0; i < FENCE_LENGTH(known); i++)
		if (parse_u64(text, (uint64_t)known[i], (uint64_t)known[i], &number) == 0)
			s->cipher = known[i];
	if (s->cipher < 0)
		return fence_set_error(
			error, true,
			"cipher=%.64s must be auto or a supported cipher suite (17, 3, 1, 2, 6, "
			"7, 8, 11, 12, 15, 16)",
			text);
	return 0;
}

static int parse_host(const struct fence_args *args, struct fence_ipmi_settings *s,
		      struct fence_error *error)
{
	const char *ip = fence_args_get_string(args, "ip");
	unsigned int port = (unsigned int)fence_args_get_integer(args, "ipport");
	size_t n;
	bool brackets;

	if (s->interface == FENCE_IPMI_IN_BAND) {
		if (ip)
			return fence_set_error(error, true, "ip and inband are mutually exclusive");
		ip = fence_args_get_string(args, "device");
		if (ip[0] != '/' || strlen(ip) >= sizeof s->host)
			return fence_set_error(error, true, "device=%.64s is not an absolute path",
					       ip);
		(void)snprintf(s->host, sizeof s->host, "%s", ip);
		return 0;
	}
	if (!ip)
		return fence_set_error(error, true,
				       "ip is missing: specify the address of the BMC");
	n = strlen(ip);
	brackets = ip[0] == '[' && n > 2 && ip[n - 1] == ']';
	for (size_t i = 0; i < n; i++) {
		if (!isalnum((unsigned char)ip[i]) && !strchr(".-_:%[]", ip[i]))
			return fence_set_error(error, true,
					       "ip=%.64s is not an address or hostname", ip);
	}
	if (n > 255)
		return fence_set_error(error, true, "ip is longer than 255 characters");
	(void)snprintf(s->host, sizeof s->host, strchr(ip, ':') && !brackets ? "[%s]:%u" : "%s:%u",
		       ip, port);
	return 0;
}

/*
 * Translates the parameters `privlvl` and `auth` to IPMI's values. The arrays follow the order of
 * the options in the parameter table.
 */
static void parse_privilege_and_auth(const struct fence_args *args, struct fence_ipmi_settings *s)
{
	static const uint8_t levels[] = {IPMI_PRIVILEGE_LEVEL_USER, IPMI_PRIVILEGE_LEVEL_OPERATOR,
					 IPMI_PRIVILEGE_LEVEL_ADMIN};
	static const uint8_t authentications[] = {
		IPMI_AUTHENTICATION_TYPE_MD5, IPMI_AUTHENTICATION_TYPE_MD2,
		IPMI_AUTHENTICATION_TYPE_STRAIGHT_PASSWORD_KEY, IPMI_AUTHENTICATION_TYPE_NONE};

	s->privilege = levels[fence_args_get_choice(args, "privlvl")];
	s->may_raise_privilege = !fence_args_is_set(args, "privlvl");
	s->authentication = authentications[fence_args_get_choice(args, "auth")];
}

static int check_settings_consistent(const struct fence_args *args,
				     const struct fence_ipmi_settings *s, struct fence_error *error)
{
	enum fence_action action = fence_args_get_action(args);
	bool reads = action == FENCE_ACTION_STATUS || action == FENCE_ACTION_MONITOR ||
		     action == FENCE_ACTION_LIST || action == FENCE_ACTION_VALIDATE ||
		     action == FENCE_ACTION_IDENTIFY || action == FENCE_ACTION_SENSORS;
	size_t max = s->interface == FENCE_IPMI_LAN_1_5 ? 16 : 20;

	if (!reads && s->privilege < IPMI_PRIVILEGE_LEVEL_OPERATOR)
		return fence_set_error(error, true, "privlvl=user may not switch power");
	if (s->interface == FENCE_IPMI_IN_BAND && action == FENCE_ACTION_REBOOT &&
	    strcmp(fence_args_get_string(args, "method"), "cycle") != 0)
		return fence_set_error(
			error, true,
			"a node cannot power itself on again: use method=cycle or the reset "
			"action");
	if (s->username && strlen(s->username) > 16)
		return fence_set_error(error, true, "username is longer than 16 bytes");
	if (s->password && strlen(s->password) > max)
		return fence_set_error(error, true, "password is longer than %zu bytes", max);
	if (s->interface != FENCE_IPMI_LAN_2_0 && s->kg_bytes > 0)
		return fence_set_error(error, true, "hexadecimal_kg requires IPMI 2.0");
	return 0;
}

int fence_ipmi_parse_settings(const struct fence_args *args, struct fence_ipmi_settings *ret,
			      struct fence_error *error)
{
	struct fence_ipmi_settings s = {.interface = FENCE_IPMI_LAN_2_0};
	const char *text;
	int r;

	if (fence_args_get_bool(args, "inband"))
		s.interface = FENCE_IPMI_IN_BAND;
	else if (!fence_args_get_bool(args, "lanplus"))
		s.interface = FENCE_IPMI_LAN_1_5;
	s.username = fence_args_get_string(args, "username");
	s.password = fence_args_get_string(args, "password");
	s.sdr_cache = fence_args_get_string(args, "sdr_cache");
	s.login_us = fence_args_get_duration_us(args, "login_timeout");
	parse_privilege_and_auth(args, &s);
	r = parse_host(args, &s, error);
	if (r >= 0)
		r = parse_cipher_suite(fence_args_get_string(args, "cipher"), &s, error);
	text = fence_args_get_string(args, "workaround_flags");
	if (r >= 0 && text)
		r = parse_workaround_flags(text, &s, error);
	text = fence_args_get_string(args, "hexadecimal_kg");
	if (r >= 0 && text && text[0])
		r = parse_kg_key(text, &s, error);
	if (r >= 0)
		r = check_settings_consistent(args, &s, error);
	if (r >= 0)
		*ret = s;
	explicit_bzero(s.kg, sizeof s.kg);
	return r;
}
