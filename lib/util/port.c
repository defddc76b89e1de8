/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Identifies the process that occupies a port. */
#include "lib/util/port.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <netinet/in.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

#define TCP_LISTENING	0x0a
#define UDP_UNCONNECTED 0x07

/* ---- sockets ---- */

/*
 * One line of /proc/net/udp or a similar file. The address is printed as 32-bit words in host byte
 * order.
 */
struct socket_entry {
	uint32_t address[4];
	size_t n; /* Number of words in `address`. */
	unsigned long port, state, uid, inode;
};

/* Parses text such as "0100007F:1CF2": eight digits per word, then the port. */
static void parse_proc_address(const char *text, struct socket_entry *entry)
{
	const char *colon = strchr(text, ':');
	char word[9] = "";

	for (; colon && entry->n < 4 && colon - text >= 8; text += 8) {
		memcpy(word, text, 8);
		entry->address[entry->n++] = (uint32_t)strtoul(word, NULL, 16);
	}
	entry->port = colon ? strtoul(colon + 1, NULL, 16) : 0;
}

/*
 * Parses one line of /proc/net/udp or a similar file, modifying `line` in the process. The file's
 * header line yields port 0.
 */
static struct socket_entry parse_socket_entry(char *line)
{
	enum { LOCAL = 1, STATE = 3, UID = 7, INODE = 9 };
	struct socket_entry entry = {0};
	char *save = NULL;
	int i = 0;

	for (char *s = strtok_r(line, " ", &save); s; s = strtok_r(NULL, " ", &save), i++)
		if (i == LOCAL)
			parse_proc_address(s, &entry);
		else if (i == STATE)
			entry.state = strtoul(s, NULL, 16);
		else if (i == UID)
			entry.uid = strtoul(s, NULL, 10);
		else if (i == INODE)
			entry.inode = strtoul(s, NULL, 10);
	return entry;
}

/* Returns true if the socket is bound to this address or to the wildcard address. */
static bool entry_covers_address(const struct socket_entry *entry,
				 const struct sockaddr_storage *address)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
	static const uint32_t any[4];

	if (memcmp(entry->address, any, 4 * entry->n) == 0)
		return true;
	if (address->ss_family == AF_INET)
		return entry->n == 1 && entry->address[0] == v4->sin_addr.s_addr;
	return entry->n == 4 && memcmp(entry->address, &v6->sin6_addr, sizeof v6->sin6_addr) == 0;
}

/* A TCP socket cannot listen on the wildcard address beside one on any address of its family. */
static bool is_wildcard_for(const struct sockaddr_storage *address,
			    const struct socket_entry *entry)
{
	if (address->ss_family == AF_INET)
		return entry->n == 1 && !((const struct sockaddr_in *)address)->sin_addr.s_addr;
	return entry->n == 4 &&
	       IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)address)->sin6_addr);
}

static int find_bound_socket(const char *path, const struct sockaddr_storage *address, bool tcp,
			     struct socket_entry *ret)
{
	/* The port has the same offset in both address families. */
	in_port_t port = ntohs(((const struct sockaddr_in *)address)->sin_port);
	FILE *file = fopen(path, "re");
	char line[512];
	int r = -ENOENT;

	if (!file)
		return -errno;
	while (r < 0 && fgets(line, sizeof line, file)) {
		*ret = parse_socket_entry(line);
		if (ret->port == port && (!tcp || ret->state == TCP_LISTENING) &&
		    (entry_covers_address(ret, address) || (tcp && is_wildcard_for(address, ret))))
			r = 0;
	}
	(void)fclose(file);
	return r;
}

static struct sockaddr_storage get_bound_address(const struct socket_entry *entry)
{
	struct sockaddr_storage address = {.ss_family = AF_INET};

	if (entry->n == 1 || IN6_IS_ADDR_V4MAPPED(entry->address)) {
		((struct sockaddr_in *)&address)->sin_addr.s_addr = entry->address[entry->n - 1];
	} else {
		address.ss_family = AF_INET6;
		memcpy(&((struct sockaddr_in6 *)&address)->sin6_addr, entry->address,
		       sizeof entry->address);
	}
	return address;
}

void port_for_each_listener(void (*fn)(const struct port_socket *, void *), void *userdata)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6", "/proc/net/udp",
					     "/proc/net/udp6"};

	for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
		FILE *file = fopen(tables[i], "re");
		bool udp = strstr(tables[i], "udp");
		char line[512];

		if (!file)
			continue;
		while (fgets(line, sizeof line, file)) {
			const struct socket_entry entry = parse_socket_entry(line);

			if (entry.n && entry.state == (udp ? UDP_UNCONNECTED : TCP_LISTENING))
				fn(&(struct port_socket){get_bound_address(&entry),
							 (uint16_t)entry.port, udp, entry.inode},
				   userdata);
		}
		(void)fclose(file);
	}
}

/* ---- processes ---- */

static bool is_link_to_socket(const char *target, int, const char *, const void *inode)
{
	char expected[40];

	(void)snprintf(expected, sizeof expected, "socket:[%lu]", *(const unsigned long *)inode);
	return strcmp(target, expected) == 0;
}

int port_find_holder(bool tcp, const struct sockaddr_storage *address, struct port_holder *ret)
{
	const char *const files[] = {tcp ? "/proc/net/tcp" : "/proc/net/udp",
				     tcp ? "/proc/net/tcp6" : "/proc/net/udp6"};
	struct port_holder holder = {0};
	struct socket_entry entry = {0};
	int r = -ENOENT;

	/*
	 * Search both files, because a dual-stack socket also occupies the port of the other
	 * family.
	 */
	for (size_t i = 0; i < 2 && r < 0; i++)
		r = find_bound_socket(files[i], address, tcp, &entry);
	if (r < 0)
		return r;
	holder.uid = (uid_t)entry.uid;
	holder.pid = program_find_file_holder(is_link_to_socket, &entry.inode, holder.name);
	*ret = holder;
	return 0;
}

void port_describe_holder(const struct port_holder *holder, char ret[PORT_TEXT_SIZE])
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
	char line[16];

	return file_read_line("/proc/sys/net/ipv4/ip_unprivileged_port_start", line, sizeof line) &&
	       port < strtoul(line, NULL, 10);
}
