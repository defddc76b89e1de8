/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The types of the keys that name the recipients of alerts. */
#include "lib/config/internal.h"

#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#define LOCAL_PART "[[:alnum:]_]*([[:alnum:]._%+=\\'-])"
#define HOST	   "[[:alnum:]]*([[:alnum:]._-])"
#define PORT	   "[1-9]?([0-9])?([0-9])?([0-9])?([0-9])"

static bool matches(const char *pattern, const char *text)
{
	return strlen(text) < 256 && fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

static int parse_mail_address(const struct config_slot *slot, const char *text,
			      struct config_errmsg *errmsg)
{
	if (!matches(LOCAL_PART "?(@" HOST ")", text))
		return config_set_errmsg(
			errmsg, "\"%.60s\" is not a plain mail address, such as ops@example.com",
			text);
	return config_append_string(slot, text);
}

static int parse_receiver(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	if (!matches("@(" HOST "|\\[+([[:xdigit:]:.])\\])?(:" PORT ")", text))
		return config_set_errmsg(errmsg,
					 "\"%.60s\" is not HOST or HOST:PORT. Put an IPv6 address "
					 "in square brackets",
					 text);
	return config_append_string(slot, text);
}

static int parse_community(const struct config_slot *slot, const char *text,
			   struct config_errmsg *errmsg)
{
	if (!matches("+([[:graph:]])", text) || strpbrk(text, "\"'\\") || *text == '#')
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
