/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The names and configuration keys of the monitor types. */
#include "lib/config/internal.h"

#include "lib/util/dialog.h"

#include <stdio.h>
#include <string.h>

static int parse_dialog_text(const struct config_slot *slot, const char *text,
			     struct config_errmsg *errmsg)
{
	if (!*text || !dialog_is_valid_text(text))
		return config_set_errmsg(
			errmsg,
			"must have 1 to %d bytes, and two hexadecimal digits after "
			"each %%, as in \"QUIT%%0D%%0A\"",
			DIALOG_TEXT_MAX);
	return config_set_text(slot, text);
}

static int parse_protocol(const struct config_slot *slot, const char *text,
			  struct config_errmsg *errmsg)
{
	char list[128] = "";

	if (dialog_find_protocol(text))
		return config_set_text(slot, text);
	for (const struct dialog_protocol *p = dialog_protocols; p->name; p++)
		(void)snprintf(list + strlen(list), sizeof list - strlen(list), "%s%s",
			       *list ? ", " : "", p->name);
	return config_set_errmsg(errmsg, "must be one of %s", list);
}

static TYPE(protocol, STRING("a word in quotes"), .parse = parse_protocol, TEXT);
static TYPE(pattern, STRING("a string in quotes"), .parse = parse_dialog_text, TEXT);
/* A request may contain a password. */
static TYPE(request, STRING("a string in quotes"), .hidden = true, .parse = parse_dialog_text,
	    .print = config_print_secret_text, .free = config_free_text);

#include "include/schema/as_table.h"
#include "include/schema/monitor_types.h"

/*
 * The default delay before the first check, for monitors of services that do not respond
 * immediately after they have started.
 */
#define FIRST_WAIT SECONDS(10)

const struct config_monitor_type config_monitor_types[MONITOR_TYPE_COUNT_ + 1] = {
	[MONITOR_FIP] = {"fip", fip_keys},
	[MONITOR_PING] = {"ping", ping_keys},
	[MONITOR_LINK] = {"link", link_keys},
	[MONITOR_SCRIPT] = {"script", script_keys, FIRST_WAIT},
	[MONITOR_PID] = {"pid", pid_keys, FIRST_WAIT},
	[MONITOR_PROCESS] = {"process", process_keys, FIRST_WAIT},
	[MONITOR_USERSPACE] = {"userspace", userspace_keys},
	[MONITOR_SYSTEMD] = {"systemd", systemd_keys},
	[MONITOR_TCP] = {"tcp", tcp_keys, FIRST_WAIT},
	[MONITOR_HTTP] = {"http", http_keys, FIRST_WAIT},
	[MONITOR_DISK] = {"disk", disk_keys},
	[MONITOR_UDP] = {"udp", udp_keys, FIRST_WAIT},
};

const char *config_monitor_type_to_string(enum monitor_type type)
{
	return type < MONITOR_TYPE_COUNT_ ? config_monitor_types[type].name : "?";
}

void config_check_monitor_dialog(const struct monitor_config *m, struct config_report *report)
{
	const struct dialog_protocol *protocol = dialog_find_protocol(m->protocol);
	bool udp = m->type == MONITOR_UDP;

	if (protocol && (m->send || m->expect || m->quit))
		config_error(report, CONFIG_MONITOR, m,
			     "protocol cannot be combined with send, expect or quit");
	else if (protocol && protocol->udp != udp)
		config_error(report, CONFIG_MONITOR, m, "protocol = \"%s\" needs type = \"%s\"",
			     protocol->name, protocol->udp ? "udp" : "tcp");
	else if (!protocol && udp && (!m->send || !m->expect))
		config_error(report, CONFIG_MONITOR, m,
			     "a monitor of type udp needs protocol, or both send and expect");
	else if ((m->send || m->quit) && !m->expect)
		config_error(report, CONFIG_MONITOR, m,
			     "send and quit need expect. To accept any answer, set expect = \"?\"");
}
