/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Emulates a watchdog device as a FUSE file system (fuse(4)) with a single file, `watchdog`. It
 * behaves like a driver of the kernel's watchdog core: only one process can open it, opening starts
 * the timer, and closing without a magic 'V' feeds the timer and leaves it running. If the timer
 * expires, the program logs `reset` and the timer stops.
 *
 * Usage: watchdog_device DIRECTORY [nowayout] [step=SECONDS] [most=SECONDS]
 *                        [countdown=SECONDS] [pretimeout=SECONDS] [ipmi]
 *
 * With `pretimeout`, each longer timeout enables a pretimeout, which ends the machine early. With
 * `ipmi`, it is like the IPMI driver: the magic close is not reported, and the timer starts only
 * with the first keepalive.
 * With `countdown`, WDIOC_GETTIMELEFT always returns that number.
 *
 * The program mounts itself on DIRECTORY and prints one line per event: CLOCK_MONOTONIC in
 * microseconds, the event name and a number. It exits at EOF on standard input.
 */
#include <linux/fuse.h>
#include <linux/watchdog.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define WATCHDOG_INODE 2 /* inode 1 is the root directory */
#define REQUEST_MAX    (256 * 1024)

static int fuse = -1;
static bool nowayout, opened, armed, magic_close, like_ipmi;
static int step_s = 1, max_timeout_s = 65535, timeout_s = 60, countdown_s;
static int automatic_pretimeout_s, pretimeout_s;
static uint64_t fed_us;

static uint64_t now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void log_event(const char *event, long number)
{
	printf("%llu %s %ld\n", (unsigned long long)now_us(), event, number);
	fflush(stdout);
}

static void send_fuse_reply(uint64_t unique, int error, const void *data, size_t n)
{
	struct fuse_out_header header = {.unique = unique, .error = -error};
	struct iovec part[2] = {{&header, sizeof header}, {(void *)(uintptr_t)data, error ? 0 : n}};

	header.len = (uint32_t)(sizeof header + part[1].iov_len);
	if (writev(fuse, part, part[1].iov_len ? 2 : 1) < 0 && errno != ENOENT)
		log_event("bad-answer", errno);
}

static struct fuse_attr inode_attributes(uint64_t node)
{
	return (struct fuse_attr){.ino = node,
				  .mode = node == WATCHDOG_INODE ? S_IFREG | 0600 : S_IFDIR | 0700,
				  .nlink = 1,
				  .blksize = 512};
}

static void handle_lookup(uint64_t unique, const char *name)
{
	struct fuse_entry_out entry = {.nodeid = WATCHDOG_INODE,
				       .attr = inode_attributes(WATCHDOG_INODE)};

	send_fuse_reply(unique, strcmp(name, "watchdog") ? ENOENT : 0, &entry, sizeof entry);
}

static void feed_watchdog(const char *event, long number)
{
	fed_us = now_us();
	log_event(event, number);
}

static void handle_open(const struct fuse_in_header *in)
{
	struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO | FOPEN_NONSEEKABLE};

	if (opened) {
		send_fuse_reply(in->unique, EBUSY, NULL, 0);
		log_event("busy", in->pid);
		return;
	}
	log_event("open", in->pid);
	if (!armed)
		fed_us = now_us();
	opened = true;
	armed |= !like_ipmi;
	magic_close = false;
	send_fuse_reply(in->unique, 0, &out, sizeof out);
}

static void disarm_watchdog(void)
{
	armed = nowayout;
}

static void handle_release(void)
{
	opened = false;
	log_event("close", magic_close);
	if (magic_close)
		disarm_watchdog();
	else if (armed)
		fed_us = now_us();
}

static void handle_write(const struct fuse_in_header *in, const struct fuse_write_in *w,
			 const char *data)
{
	struct fuse_write_out out = {.size = w->size};

	magic_close = memchr(data, 'V', w->size) != NULL;
	fed_us = now_us();
	log_event("write", magic_close);
	send_fuse_reply(in->unique, 0, &out, sizeof out);
}

/*
 * Handles a watchdog ioctl. The FUSE reply consists of the result, followed by the ioctl's
 * argument.
 */
static void handle_ioctl(const struct fuse_in_header *in, const struct fuse_ioctl_in *c, int value)
{
	struct {
		struct fuse_ioctl_out out;
		union {
			struct watchdog_info info;
			int value;
		} u;
	} a = {0};
	size_t n = sizeof a.out + sizeof a.u.value;

	switch (c->cmd) {
	case WDIOC_GETSUPPORT:
		a.u.info.options = WDIOF_MAGICCLOSE | WDIOF_SETTIMEOUT | WDIOF_KEEPALIVEPING;
		strcpy((char *)a.u.info.identity, like_ipmi ? "IPMI" : "stand-in");
		if (like_ipmi)
			a.u.info.options = 0;
		n = sizeof a.out + sizeof a.u.info;
		break;
	case WDIOC_SETTIMEOUT:
		timeout_s = value > max_timeout_s ? max_timeout_s
						  : (value + step_s - 1) / step_s * step_s;
		feed_watchdog("timeout", timeout_s);
		pretimeout_s = timeout_s > automatic_pretimeout_s ? automatic_pretimeout_s : 0;
		a.u.value = timeout_s;
		break;
	case WDIOC_SETPRETIMEOUT:
		pretimeout_s = value;
		log_event("pretimeout", value);
		break;
	case WDIOC_GETPRETIMEOUT:
		a.u.value = pretimeout_s;
		break;
	case WDIOC_GETTIMEOUT:
		a.u.value = timeout_s;
		break;
	case WDIOC_GETTIMELEFT:
		a.u.value = countdown_s;
		send_fuse_reply(in->unique, countdown_s ? 0 : EOPNOTSUPP, &a, n);
		return;
	case WDIOC_KEEPALIVE:
		armed = true;
		feed_watchdog("feed", 0);
		break;
	case WDIOC_SETOPTIONS: /* FUSE omits the argument; assume "disable" */
		log_event("disable", nowayout);
		disarm_watchdog();
		break;
	default:
		send_fuse_reply(in->unique, ENOTTY, NULL, 0);
		return;
	}
	send_fuse_reply(in->unique, 0, &a, n);
}

static void handle_init(const struct fuse_in_header *in, const struct fuse_init_in *init)
{
	struct fuse_init_out out = {.major = FUSE_KERNEL_VERSION,
				    .minor = FUSE_KERNEL_MINOR_VERSION,
				    .max_readahead = init->max_readahead,
				    .max_write = 4096};

	send_fuse_reply(in->unique, 0, &out, sizeof out);
}

static void dispatch_fuse_request(const struct fuse_in_header *in, const char *body)
{
	struct fuse_attr_out attr = {.attr = inode_attributes(in->nodeid)};

	switch (in->opcode) {
	case FUSE_INIT:
		handle_init(in, (const void *)body);
		break;
	case FUSE_LOOKUP:
		handle_lookup(in->unique, body);
		break;
	case FUSE_GETATTR:
		send_fuse_reply(in->unique, 0, &attr, sizeof attr);
		break;
	case FUSE_OPEN:
		handle_open(in);
		break;
	case FUSE_RELEASE:
		handle_release();
		send_fuse_reply(in->unique, 0, NULL, 0);
		break;
	case FUSE_WRITE:
		handle_write(in, (const void *)body, body + sizeof(struct fuse_write_in));
		break;
	case FUSE_IOCTL: {
		const struct fuse_ioctl_in *c = (const void *)body;
		int value = 0;

		if (c->in_size >= sizeof value)
			memcpy(&value, body + sizeof *c, sizeof value);
		handle_ioctl(in, c, value);
		break;
	}
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
	case FUSE_INTERRUPT:
		break; /* these requests have no reply */
	default:
		send_fuse_reply(in->unique, ENOSYS, NULL, 0);
		break;
	}
}

static int ms_until_expiry(void)
{
	uint64_t at = fed_us + (uint64_t)(timeout_s - pretimeout_s) * 1000000, now = now_us();

	return !armed ? -1 : now >= at ? 0 : (int)((at - now) / 1000 + 1);
}

static void run_fuse_loop(void)
{
	static char request[REQUEST_MAX] __attribute__((aligned(8)));

	for (;;) {
		struct pollfd fds[] = {{.fd = fuse, .events = POLLIN}, {.fd = 0, .events = POLLIN}};
		int n = poll(fds, 2, ms_until_expiry());

		if (armed && ms_until_expiry() == 0) {
			log_event("reset", (long)((now_us() - fed_us) / 1000));
			armed = false; /* a real machine would have rebooted */
		}
		if (n <= 0)
			continue;
		if (fds[1].revents)
			return;
		if (read(fuse, request, sizeof request) >= (ssize_t)sizeof(struct fuse_in_header))
			dispatch_fuse_request((const void *)request,
					      request + sizeof(struct fuse_in_header));
		else if (errno == ENODEV)
			return; /* the file system has been unmounted */
	}
}

int main(int argc, char **argv)
{
	char options[64];

	for (int i = 2; i < argc; i++) {
		nowayout |= strcmp(argv[i], "nowayout") == 0;
		like_ipmi |= strcmp(argv[i], "ipmi") == 0;
		if (strncmp(argv[i], "pretimeout=", 11) == 0)
			automatic_pretimeout_s = atoi(argv[i] + 11);
		if (strncmp(argv[i], "step=", 5) == 0)
			step_s = atoi(argv[i] + 5);
		if (strncmp(argv[i], "most=", 5) == 0)
			max_timeout_s = atoi(argv[i] + 5);
		if (strncmp(argv[i], "countdown=", 10) == 0)
			countdown_s = atoi(argv[i] + 10);
	}
	fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0", fuse);
	if (argc < 2 || fuse < 0 ||
	    mount("watchdog", argv[1], "fuse", MS_NOSUID | MS_NODEV, options)) {
		perror("watchdog_device");
		return 1;
	}
	log_event("mounted", getpid());
	run_fuse_loop();
	umount2(argv[1], MNT_DETACH);
	return 0;
}
