/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "util/port.h"

#include <dirent.h>
#include <errno.h>
#include <netinet/in.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

#define TCP_LISTENING 0x0a

/* ---- sockets ---- */

/* A line of /proc/net/udp and its like. The words of the address are printed as the processor has
 * them in memory. */
struct row {
	uint32_t address[4];
	size_t n; /* words */
	unsigned long port, state, uid, inode;
};

/* "0100007F:1CF2": eight digits a word, then the port. */
static void read_address(const char *text, struct row *row)
{
	const char *colon = strchr(text, ':');
	char word[9] = "";

	for (; colon && row->n < 4 && colon - text >= 8; text += 8) {
		memcpy(word, text, 8);
		row->address[row->n++] = (uint32_t)strtoul(word, NULL, 16);
	}
	row->port = colon ? strtoul(colon + 1, NULL, 16) : 0;
}

/* The line is cut into its words. Of the headline nothing is a number, so its port is 0. */
static struct row read_row(char *line)
{
	enum { LOCAL = 1, STATE = 3, UID = 7, INODE = 9 };
	struct row row = {0};
	char *save = NULL;
	int i = 0;

	for (char *s = strtok_r(line, " ", &save); s; s = strtok_r(NULL, " ", &save), i++)
		if (i == LOCAL)
			read_address(s, &row);
		else if (i == STATE)
			row.state = strtoul(s, NULL, 16);
		else if (i == UID)
			row.uid = strtoul(s, NULL, 10);
		else if (i == INODE)
			row.inode = strtoul(s, NULL, 10);
	return row;
}

/* The row is of the same address, or of all. */
static bool covers(const struct row *row, const struct sockaddr_storage *address)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
	static const uint32_t any[4];

	if (memcmp(row->address, any, 4 * row->n) == 0)
		return true;
	if (address->ss_family == AF_INET)
		return row->n == 1 && row->address[0] == v4->sin_addr.s_addr;
	return row->n == 4 && memcmp(row->address, &v6->sin6_addr, sizeof v6->sin6_addr) == 0;
}

static int find_socket(const char *path, const struct sockaddr_storage *address, bool tcp,
		       struct row *ret)
{
	/* both families have the port at the same place */
	in_port_t port = ntohs(((const struct sockaddr_in *)address)->sin_port);
	FILE *file = fopen(path, "re");
	char line[512];
	int r = -ENOENT;

	if (!file)
		return -errno;
	while (r < 0 && fgets(line, sizeof line, file)) {
		*ret = read_row(line);
		if (ret->port == port && (!tcp || ret->state == TCP_LISTENING) &&
		    covers(ret, address))
			r = 0;
	}
	(void)fclose(file);
	return r;
}

/* ---- processes ---- */

static bool has_socket(const char *pid, unsigned long inode)
{
	char path[300], wanted[40], target[40];
	const struct dirent *entry;
	bool found = false;
	DIR *fds;

	(void)snprintf(path, sizeof path, "/proc/%.20s/fd", pid);
	(void)snprintf(wanted, sizeof wanted, "socket:[%lu]", inode);
	fds = opendir(path);
	while (fds && !found && (entry = readdir(fds))) {
		ssize_t n;

		(void)snprintf(path, sizeof path, "/proc/%.20s/fd/%.20s", pid, entry->d_name);
		n = readlink(path, target, sizeof target - 1);
		target[n > 0 ? n : 0] = '\0';
		found = strcmp(target, wanted) == 0;
	}
	if (fds)
		(void)closedir(fds);
	return found;
}

static void read_name(const char *pid, char *ret, size_t size)
{
	char path[64];
	FILE *file;

	(void)snprintf(path, sizeof path, "/proc/%.20s/comm", pid);
	file = fopen(path, "re");
	if (!file)
		return;
	if (!fgets(ret, (int)size, file))
		ret[0] = '\0';
	(void)fclose(file);
	/* the user of the process chooses this name */
	for (char *s = ret; *s; s++)
		if (*s == '\n')
			*s = '\0';
		else if (*s < ' ' || *s > '~')
			*s = '?';
}

static void find_process(unsigned long inode, struct port_holder *holder)
{
	const struct dirent *entry;
	DIR *proc = opendir("/proc");

	while (proc && (entry = readdir(proc))) {
		if (entry->d_name[0] < '1' || entry->d_name[0] > '9' ||
		    !has_socket(entry->d_name, inode))
			continue;
		holder->pid = (pid_t)strtol(entry->d_name, NULL, 10);
		read_name(entry->d_name, holder->name, sizeof holder->name);
		break;
	}
	if (proc)
		(void)closedir(proc);
}

int port_find_holder(bool tcp, const struct sockaddr_storage *address, struct port_holder *ret)
{
	const char *const files[] = {tcp ? "/proc/net/tcp" : "/proc/net/udp",
				     tcp ? "/proc/net/tcp6" : "/proc/net/udp6"};
	struct port_holder holder = {0};
	struct row row = {0};
	int r = -ENOENT;

	/* A socket for both families holds the port of the other family, too. */
	for (size_t i = 0; i < 2 && r < 0; i++)
		r = find_socket(files[i], address, tcp, &row);
	if (r < 0)
		return r;
	holder.uid = (uid_t)row.uid;
	find_process(row.inode, &holder);
	*ret = holder;
	return 0;
}

void port_describe(const struct port_holder *holder, char ret[PORT_TEXT_SIZE])
{
	const struct passwd *user = getpwuid(holder->uid);
	char name[36], process[40] = "a process";

	(void)snprintf(name, sizeof name, "%u", (unsigned int)holder->uid);
	if (user)
		(void)snprintf(name, sizeof name, "%.32s", user->pw_name);
	if (holder->pid)
		(void)snprintf(process, sizeof process, "process %d (%s)", (int)holder->pid,
			       holder->name);
	(void)snprintf(ret, PORT_TEXT_SIZE, "%s of user %s", process, name);
}

bool port_needs_root(uint16_t port)
{
	FILE *file = fopen("/proc/sys/net/ipv4/ip_unprivileged_port_start", "re");
	char line[16];

	if (!file)
		return false;
	if (!fgets(line, sizeof line, file))
		line[0] = '\0';
	(void)fclose(file);
	return port < strtoul(line, NULL, 10);
}
