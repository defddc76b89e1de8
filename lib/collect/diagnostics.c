/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the system commands whose output goes into a report. */
#include "lib/collect/internal.h"

#include "include/proc.h"
#include "include/status.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <string.h>

#define COMMAND_TIMEOUT_US (10 * USEC_PER_SEC)
#define OUTPUT_MAX	   (4 * 1024 * 1024)
/*
 * The maximum size of one chunk of output. A chunk fits into one reply even if every byte must be
 * escaped.
 */
#define PART_MAX  (256 * 1024)
#define WORDS_MAX 16
#define JOURNAL	  "journalctl --no-pager --output=short-iso-precise "

/*
 * The diagnostic commands. Do not add commands that show the arguments or environment of processes,
 * because these often contain passwords. Do not add commands that read a shared disk, because they
 * may hang.
 */
static const struct {
	enum diagnostics kind;
	const char *file, *command;
} commands[] = {
	{DIAGNOSTICS_BASIC, "versions.txt", "uname -a"},
	{DIAGNOSTICS_BASIC, "versions.txt", "cat /etc/os-release"},
	{DIAGNOSTICS_BASIC, "versions.txt",
	 "dpkg-query -W holdfast* systemd drbd* lvm2 multipath* postgresql-?? *-agents"},
	{DIAGNOSTICS_BASIC, "versions.txt",
	 "rpm -qa holdfast* systemd *drbd* lvm2 *multipath postgresql* *-agents*"},
	{DIAGNOSTICS_BASIC, "system.txt", "date --iso-8601=ns"},
	{DIAGNOSTICS_BASIC, "system.txt",
	 "grep -r . /proc/uptime /proc/loadavg /proc/pressure /proc/meminfo"},
	{DIAGNOSTICS_BASIC, "system.txt", "systemctl --no-pager list-units --all holdfast*"},
	{DIAGNOSTICS_BASIC, "system.txt", "systemctl --no-pager --failed"},
	{DIAGNOSTICS_BASIC, "network.txt", "ip -details -statistics address"},
	{DIAGNOSTICS_BASIC, "network.txt", "ip route show table all"},
	{DIAGNOSTICS_BASIC, "network.txt", "ip rule"},
	{DIAGNOSTICS_BASIC, "network.txt", "ip -6 rule"},
	{DIAGNOSTICS_BASIC, "network.txt", "ip neighbour"},
	{DIAGNOSTICS_BASIC, "network.txt", "ss --listening --numeric --tcp --udp"},
	{DIAGNOSTICS_BASIC, "storage.txt", "lsblk --output NAME,MAJ:MIN,TYPE,SIZE,RO,STATE"},
	{DIAGNOSTICS_BASIC, "storage.txt",
	 "findmnt --list --output TARGET,FSTYPE,MAJ:MIN,VFS-OPTIONS"},
	{DIAGNOSTICS_BASIC, "storage.txt", "grep -hs . /proc/drbd"},
	/*
	 * Services run in the daemon's unit, but log under other identifiers. The units that are
	 * not listed run the administrator's scripts or the NFS server.
	 */
	{DIAGNOSTICS_BASIC, "journal.txt",
	 JOURNAL "--lines=20000 --unit=holdfast.service --identifier=holdfastd "
		 "--identifier=systemd --identifier=systemd-coredump"},
	{DIAGNOSTICS_BASIC, "journal.txt",
	 JOURNAL "--lines=2000 --unit=holdfast-rest.service --unit=holdfast-reboot.service"},
	{DIAGNOSTICS_SERVICES, REPORT_SERVICES_FILE, JOURNAL "--lines=20000 --unit=holdfast*"},
	{DIAGNOSTICS_KERNEL, "kernel.txt", JOURNAL "--lines=5000 _TRANSPORT=kernel"},
	{DIAGNOSTICS_FIREWALL, "firewall.txt", "nft list ruleset"},
};

void collect_text(const struct collector *c, const char *name, const char *text)
{
	_cleanup_free_ char *filtered = require_memory(redactor_filter_text(c->redactor, text));
	json_t *valid = require_memory(status_string_to_json(filtered));
	const char *at = json_string_value(valid);

	for (size_t left = strlen(at), n; left > 0; at += n, left -= n) {
		n = utf8_prefix_length(at, left, PART_MAX);
		c->emit(require_memory(json_pack("{s:s, s:s%}", "name", name, "text", at, n)),
			c->userdata);
	}
	json_decref(valid);
}

/* Removes the lines in which one of Holdfast's programs quotes the output of another (BK9). */
static void drop_quoted_output(char *text)
{
	static const char label[] = "]: " LOG_OUTPUT_OF;
	char *kept = text;

	for (size_t n; *text; text += n) {
		n = strcspn(text, "\n");
		n += text[n] == '\n';
		if (!memmem(text, n, label, strlen(label)))
			kept = (char *)memmove(kept, text, n) + n;
	}
	*kept = '\0';
}

static void collect_command(const struct collector *c, enum diagnostics kind, const char *file,
			    const char *command)
{
	_cleanup_free_ char *words = require_memory(strdup(command));
	_cleanup_free_ char *data = require_memory(malloc(OUTPUT_MAX + 1)), *text = NULL;
	struct proc_output output = {.data = data, .size = OUTPUT_MAX};
	char *argv[WORDS_MAX + 1] = {0}, *rest = words;
	char *start = data;
	int r;

	for (size_t i = 0; i < WORDS_MAX; i++)
		argv[i] = strsep(&rest, " ");
	r = proc_run_command(&(struct proc_program){.argv = argv, .timeout_us = COMMAND_TIMEOUT_US},
			     &output);
	for (size_t i = 0; i < output.n; i++)
		if (!data[i])
			data[i] = ' ';
	data[output.n] = '\0';
	/*
	 * If the output was truncated, drop the partial first line. It could begin in the middle of
	 * a secret, which would then not be recognized.
	 */
	if (output.total > output.n)
		start = strchrnul(data, '\n');
	if (kind != DIAGNOSTICS_SERVICES)
		drop_quoted_output(start);
	if (asprintf(&text, "$ %s\n%s%s\n", command, start,
		     r == -ENOENT ? "(not installed)\n"
		     : r < 0	  ? "(did not finish)\n"
				  : "") < 0)
		(void)require_memory(NULL);
	collect_text(c, file, text);
}

void collect_diagnostics(const struct collector *c, unsigned int which)
{
	if (which & DIAGNOSTICS_BASIC)
		collect_text(c, "versions.txt", "Holdfast " HOLDFAST_VERSION "\n\n");
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		if (which & commands[i].kind)
			collect_command(c, commands[i].kind, commands[i].file, commands[i].command);
}
