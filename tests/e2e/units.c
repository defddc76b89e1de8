/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A fake systemd for holdfastd or Pacemaker, with a single unit, app.service.
 *
 * Usage: units SOCKET CGROUP BPF DIR PROGRAM...
 *
 * Starts and stops PROGRAM in CGROUP ("-" for none), after attaching the BPF programs that
 * the unit's drop-in file names. BPF and DIR are the directories that the daemon sees as
 * /sys/fs/bpf and /run/systemd. Every start and stop is printed.
 */
#include <bpf/bpf.h>
#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#define SYSTEMD		 "org.freedesktop.systemd1"
#define UNIT		 "app.service"
#define PEERS		 4096
#define POLL_INTERVAL_US 10000

static const char *cgroup, *bpf_dir, *systemd_dir;
static char **program;
static char filter[2][256]; /* paths of the ingress and the egress BPF program */
static pid_t pid;
static unsigned int jobs;
static sd_bus *peers[PEERS];
static unsigned int n_peers;

/*
 * Reads the paths of the BPF programs from the drop-in file that the daemon has written. The paths
 * are valid only in the daemon's mount namespace.
 */
static void read_unit_dropin(void)
{
	static const char *const keys[2] = {"IPIngressFilterPath=", "IPEgressFilterPath="};
	char path[4096], line[512];
	FILE *in;

	snprintf(path, sizeof path, "%s/system/" UNIT ".d/50-holdfast.conf", systemd_dir);
	in = fopen(path, "re");
	while (in && fgets(line, sizeof line, in)) {
		line[strcspn(line, "\n")] = '\0';
		for (int i = 0; i < 2; i++)
			if (strncmp(line, keys[i], strlen(keys[i])) == 0)
				snprintf(filter[i], sizeof filter[i], "%s", line + strlen(keys[i]));
	}
	if (in)
		fclose(in);
}

static void attach_cgroup_filter(int cgroup_fd, const char *name, enum bpf_attach_type direction)
{
	char path[4096];
	int fd;

	if (!name[0])
		return;
	snprintf(path, sizeof path, "%s%s", bpf_dir, strrchr(name, '/'));
	fd = bpf_obj_get(path);

	if (fd < 0 || bpf_prog_attach(fd, cgroup_fd, direction, BPF_F_ALLOW_MULTI) < 0)
		err(1, "%s", path);
	close(fd);
}

/* Creates the cgroup and returns its descriptor, or -1 if the unit runs without one. */
static int make_cgroup(void)
{
	int cgroup_fd;

	if (strcmp(cgroup, "-") == 0)
		return -1;
	if (mkdir(cgroup, 0755) < 0 ||
	    (cgroup_fd = open(cgroup, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
		err(1, "%s", cgroup);
	attach_cgroup_filter(cgroup_fd, filter[0], BPF_CGROUP_INET_INGRESS);
	attach_cgroup_filter(cgroup_fd, filter[1], BPF_CGROUP_INET_EGRESS);
	return cgroup_fd;
}

static void start_unit(void)
{
	int cgroup_fd;

	if (pid)
		return;
	cgroup_fd = make_cgroup();
	pid = fork();
	if (pid == 0) {
		int fd = cgroup_fd < 0 ? -1 : openat(cgroup_fd, "cgroup.procs", O_WRONLY);

		if (cgroup_fd >= 0 && (fd < 0 || write(fd, "0", 1) != 1))
			err(1, "%s", cgroup);
		execvp(program[0], program);
		err(1, "%s", program[0]);
	}
	if (cgroup_fd >= 0)
		close(cgroup_fd);
	puts("started");
}

static void stop_unit(void)
{
	if (!pid)
		return;
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
	pid = 0;
	if (strcmp(cgroup, "-") != 0 && rmdir(cgroup) < 0)
		warn("%s", cgroup);
	puts("stopped");
}

static int complete_job(sd_bus_message *m, int (*reply)(sd_bus_message *, const char *, ...))
{
	sd_bus *bus = sd_bus_message_get_bus(m);
	sd_bus_message *signal = NULL;
	const char *unit, *mode;
	char path[64];

	if (sd_bus_message_read(m, "ss", &unit, &mode) < 0)
		return -1;
	snprintf(path, sizeof path, "/org/freedesktop/systemd1/job/%u", ++jobs);
	if (reply(m, "o", path) < 0 ||
	    sd_bus_message_new_signal(bus, &signal, "/org/freedesktop/systemd1", SYSTEMD ".Manager",
				      "JobRemoved") < 0 ||
	    sd_bus_message_append(signal, "uoss", jobs, path, unit, "done") < 0 ||
	    sd_bus_message_set_sender(signal, ":1.0") < 0 || sd_bus_send(bus, signal, NULL) < 0)
		errx(1, "cannot answer");
	sd_bus_message_unref(signal);
	return 0;
}

static int reply_control_group(sd_bus_message *m)
{
	char path[32], line[512], found[512] = "";
	FILE *in;

	snprintf(path, sizeof path, "/proc/%d/cgroup", (int)pid);
	in = fopen(path, "re");
	while (in && fgets(line, sizeof line, in))
		sscanf(line, "0::%511s", found);
	if (in)
		fclose(in);
	return sd_bus_reply_method_return(m, "v", "s", found);
}

static int reply_get_property(sd_bus_message *m)
{
	const char *interface, *name;

	if (sd_bus_message_read(m, "ss", &interface, &name) < 0)
		return -1;
	if (strcmp(name, "MainPID") == 0)
		return sd_bus_reply_method_return(m, "v", "u", (unsigned int)pid);
	if (strcmp(name, "ControlGroup") == 0)
		return reply_control_group(m);
	if (strcmp(name, "TriggeredBy") == 0 || strcmp(name, "ConsistsOf") == 0)
		return sd_bus_reply_method_return(m, "v", "as", 0);
	if (strcmp(name, "IPEgressFilterPath") == 0)
		return sd_bus_reply_method_return(m, "v", "as", !!filter[1][0], filter[1]);
	return sd_bus_reply_method_return(m, "v", "s", pid ? "active" : "inactive");
}

static int on_method_call(sd_bus_message *m, void *, sd_bus_error *)
{
	const char *member = sd_bus_message_get_member(m);

	if (!member || !sd_bus_message_is_method_call(m, NULL, NULL))
		return 0;
	if (strcmp(member, "Hello") == 0)
		return sd_bus_reply_method_return(m, "s", ":1.1");
	if (strcmp(member, "Get") == 0)
		return reply_get_property(m);
	if (strcmp(member, "LoadUnit") == 0)
		return sd_bus_reply_method_return(m, "o", "/org/freedesktop/systemd1/unit/app");
	if (strcmp(member, "StartUnit") == 0) {
		start_unit();
		return complete_job(m, sd_bus_reply_method_return);
	}
	if (strcmp(member, "StopUnit") == 0) {
		stop_unit();
		return complete_job(m, sd_bus_reply_method_return);
	}
	if (strcmp(member, "Reload") == 0)
		read_unit_dropin();
	return sd_bus_reply_method_return(m, NULL);
}

static int on_connect(sd_event_source *source, int fd, uint32_t, void *)
{
	int peer = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	sd_bus *bus;

	if (peer < 0 || sd_bus_new(&bus) < 0 || sd_bus_set_fd(bus, peer, peer) < 0 ||
	    sd_bus_set_server(bus, 1,
			      SD_ID128_MAKE(00, 11, 22, 33, 44, 55, 66, 77, 88, 99, aa, bb, cc, dd,
					    ee, ff)) < 0 ||
	    sd_bus_set_trusted(bus, 1) < 0 ||
	    sd_bus_add_filter(bus, NULL, on_method_call, NULL) < 0 || sd_bus_start(bus) < 0 ||
	    sd_bus_attach_event(bus, sd_event_source_get_event(source), 0) < 0)
		errx(1, "cannot serve a connection");
	if (n_peers == PEERS)
		errx(1, "too many connections");
	peers[n_peers++] = bus; /* kept until this process exits */
	return 0;
}

/*
 * Polls all connections periodically, to avoid a hang. libdbus sends its first message together
 * with the end of the authentication. sd-bus has then already buffered that message, but waits for
 * more input before it processes it.
 */
static int on_poll_timer(sd_event_source *timer, uint64_t now, void *)
{
	for (unsigned int i = 0; i < n_peers; i++)
		while (sd_bus_process(peers[i], NULL) > 0)
			;
	(void)sd_event_source_set_time(timer, now + POLL_INTERVAL_US);
	return sd_event_source_set_enabled(timer, SD_EVENT_ONESHOT);
}

static int on_sigterm(sd_event_source *source, const struct signalfd_siginfo *, void *)
{
	stop_unit();
	return sd_event_exit(sd_event_source_get_event(source), 0);
}

int main(int argc, char **argv)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	sd_event *event;
	sigset_t end;

	if (argc < 6)
		errx(64, "usage: units SOCKET CGROUP BPF DIR PROGRAM...");
	cgroup = argv[2];
	bpf_dir = argv[3];
	systemd_dir = argv[4];
	program = argv + 5;
	setlinebuf(stdout);
	snprintf(at.sun_path, sizeof at.sun_path, "%s", argv[1]);
	sigemptyset(&end);
	sigaddset(&end, SIGTERM);
	if (bind(fd, (struct sockaddr *)&at, sizeof at) < 0 || listen(fd, 8) < 0 ||
	    sigprocmask(SIG_BLOCK, &end, NULL) < 0 || sd_event_new(&event) < 0 ||
	    sd_event_add_io(event, NULL, fd, 1 /* EPOLLIN */, on_connect, NULL) < 0 ||
	    sd_event_add_time(event, NULL, CLOCK_MONOTONIC, 0, 0, on_poll_timer, NULL) < 0 ||
	    sd_event_add_signal(event, NULL, SIGTERM, on_sigterm, NULL) < 0)
		err(1, "%s", argv[1]);
	return sd_event_loop(event) < 0;
}
