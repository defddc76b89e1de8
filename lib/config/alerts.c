/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The types of the keys that name the recipients of alerts. */
#include "lib/config/internal.h"

#include <regex.h>
#include <string.h>
#include <unistd.h>

#define LOCAL_PART "[[:alnum:]_][[:alnum:]._%+='-]*"
#define HOST	   "[[:alnum:]][[:alnum:]._-]*"

static bool matches(const char *pattern, const char *text)
{
	regex_t regex;

	if (strlen(text) > 255 || regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB) != 0)
		return false;
	bool found = regexec(&regex, text, 0, NULL, 0) == 0;

	regfree(&regex);
	return found;
}

static int parse_mail_address(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	if (!matches("^" LOCAL_PART "(@" HOST ")?$", text))
		return config_set_errmsg(errmsg,
					 "must be a plain mail address, such as ops@example.com");
	return config_append_string(slot, text);
}

static int parse_receiver(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	if (!matches("^(" HOST "|\\[[[:xdigit:]:.]+])(:[1-9][0-9]{0,4})?$", text))
		return config_set_errmsg(
			errmsg,
			"must be HOST or HOST:PORT. Put an IPv6 address in square brackets");
	return config_append_string(slot, text);
}

static int parse_community(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	if (!matches("^[[:graph:]]+$", text) || strpbrk(text, "\"'\\") || *text == '#')
		return config_set_errmsg(errmsg, "must be one word without quotes or backslashes");
	return config_set_text(slot, text);
}

static void require_program(const struct config_slot *slot, const char *path, const char *package,
			    struct config_report *report)
{
	if (*(char ***)slot->field && access(path, X_OK) < 0)
		config_warning(report, slot->section, slot->object,
			       "%s needs %s on each node. Install %s", slot->key->name, path,
			       package);
}

static void check_mailer(const struct config_slot *slot, struct config_report *report)
{
	require_program(slot, "/usr/bin/python3", "python3", report);
	require_program(slot, "/usr/sbin/sendmail", "a mail server, such as postfix", report);
}

static void check_snmp_tools(const struct config_slot *slot, struct config_report *report)
{
	require_program(slot, "/usr/bin/python3", "python3", report);
	require_program(slot, "/usr/bin/snmptrap", "the package snmp, or net-snmp-utils on RHEL",
			report);
}

TYPE(mail_addresses, STRINGS("a list of mail addresses in quotes"), .parse = parse_mail_address,
     STRING_VECTOR, .check_local = check_mailer);
TYPE(snmp_receivers, STRINGS("a list of hosts in quotes"), .parse = parse_receiver, STRING_VECTOR,
     .check_local = check_snmp_tools);
TYPE(snmp_community, STRING("a word in quotes"), .hidden = true, .parse = parse_community,
     .print = config_print_secret_text, .free = config_free_text);
