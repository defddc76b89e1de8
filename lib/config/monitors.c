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

/* clang-format off */
static const struct config_key fip_keys[] = {
	{KEY("resource", watched), .required = true,
	 .help = "name of the floating IP resource to check"},
	{KEY("check_link", bool), AT(monitor_config, check_link), .default_value = "true"},
	{.name = NULL},
};

static const struct config_key ping_keys[] = {
	{KEY("addresses", addresses), AT(monitor_config, addresses), .min = 1,
	 .max = CONFIG_ADDRESSES_MAX, .required = true,
	 .help = "addresses to ping; at least one must answer"},
	{.name = NULL},
};

static const struct config_key link_keys[] = {
	{KEY("interface", interface), AT(monitor_config, interface), .required = true,
	 .help = "network interface whose link must be up"},
	{.name = NULL},
};

static const struct config_key script_keys[] = {
	{KEY("command", command), AT(monitor_config, command), AUX_AT(monitor_config, user),
	 .min = 1, .max = CONFIG_ARGV_MAX,
	 .required = true,
	 .help = "health check program, with arguments; exit code 0 means healthy"},
	{KEY("user", account), AT(monitor_config, user)},
	{.name = NULL},
};

static const struct config_key pid_keys[] = {
	{KEY("pid_file", path), AT(monitor_config, pid_file), .required = true,
	 .help = "file with the PID of a process that must be running"},
	{.name = NULL},
};

static const struct config_key process_keys[] = {
	{KEY("process", process), AT(monitor_config, process), .required = true,
	 .help = "name of the program, or its full path"},
	{KEY("minimum", number32), AT(monitor_config, minimum), .min = 1, .max = 100000,
	 .default_value = "1"},
	{.name = NULL},
};

static const struct config_key userspace_keys[] = {
	{KEY("watchdog", path), AT(monitor_config, watchdog)},
	{.name = NULL},
};

static const struct config_key systemd_keys[] = {
	{KEY("unit", unit_watched), AT(monitor_config, unit), .required = true,
	 .help = "unit that must be active, such as nginx.service"},
	{.name = NULL},
};

#define DIALOG_KEYS \
	{KEY("protocol", protocol), AT(monitor_config, protocol)}, \
	{KEY("send", request), AT(monitor_config, send)}, \
	{KEY("expect", pattern), AT(monitor_config, expect)}

static const struct config_key tcp_keys[] = {
	{KEY("address", address), AT(monitor_config, address), .required = true,
	 .help = "IP address that must accept connections"},
	{KEY("port", number16), AT(monitor_config, port), .min = 1, .max = 65535, .required = true,
	 .help = "TCP port"},
	DIALOG_KEYS,
	{KEY("quit", request), AT(monitor_config, quit)},
	{.name = NULL},
};

static const struct config_key udp_keys[] = {
	{KEY("address", address), AT(monitor_config, address), .required = true,
	 .help = "IP address that must answer"},
	{KEY("port", number16), AT(monitor_config, port), .min = 1, .max = 65535, .required = true,
	 .help = "UDP port"},
	DIALOG_KEYS,
	{.name = NULL},
};

static const struct config_key http_keys[] = {
	{KEY("url", url), AT(monitor_config, url), .required = true,
	 .help = "URL to request, such as http://10.0.0.9:8080/health"},
	{KEY("host", host_name), AT(monitor_config, http_host)},
	{KEY("status", number16), AT(monitor_config, http_status), .max = 599,
	 .default_value = "0"},
	{.name = NULL},
};

static const struct config_key disk_keys[] = {
	{KEY("path", path), AT(monitor_config, path), .required = true,
	 .help = "mount point, file or block device"},
	{KEY("method", method), AT(monitor_config, method), .default_value = "space"},
	{KEY("limit", percent8), AT(monitor_config, limit_percent), .min = 1, .max = 100,
	 .default_value = "90%"},
	{.name = NULL},
};
/* clang-format on */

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
