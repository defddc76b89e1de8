/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The event loop of the witness service. */
#include "witness/service.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/notify.h"
#include "witness/control.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <time.h>

/*
 * Rounds begin at least this far apart, and each reads a limited number of datagrams from each
 * socket. A flood thus overflows its own queue instead of taking the processor.
 */
#define ROUND_MIN_US		 1000
#define SHARED_BATCHES_PER_ROUND 8
#define EVENTS_PER_ROUND	 512

#define HOUSEKEEPING_US USEC_PER_SEC
#define OFFER_IDLE_US	(3 * USEC_PER_SEC)
#define STOP_SLACK_US	USEC_PER_SEC

/* ---- events ---- */

/* Decodes into the scratch space, and returns the cluster whose key has signed the datagram. */
static struct witness_cluster *authenticate_datagram(struct witness_service *service,
						     const struct witness_datagram *datagram)
{
	const struct hb_datagram bytes = {datagram->data, datagram->n};
	uint32_t key_id = hb_wire_peek_key_id(&bytes);

	/* Two clusters may have the same name, and even the same key id. */
	for (unsigned int i = 0; i < service->n_clusters; i++) {
		struct witness_cluster *cluster = service->clusters[i];

		if (cluster->key.id[0] != key_id || !witness_cluster_is_running(cluster))
			continue;
		if (hb_wire_decode(&bytes, &cluster->limits, &cluster->key,
				   &service->scratch->records, &service->scratch->decoded) == HB_OK)
			return cluster;
	}
	return NULL;
}

static void dispatch_datagram(struct witness_service *service,
			      const struct witness_datagram *datagram)
{
	struct witness_cluster *cluster = authenticate_datagram(service, datagram);
	const struct hb_decoded *decoded = &service->scratch->decoded;
	const struct witness_node *sender;

	if (!cluster) {
		service->n_rejected++;
		return;
	}
	sender = &cluster->ticket.settings.nodes[decoded->from];
	if (sender->keyless) /* Our own datagram has been reflected. */
		return;
	if (decoded->type == HB_MESSAGE_HEARTBEAT)
		witness_heartbeats_receive(cluster, decoded, datagram);
	else if (decoded->type == HB_MESSAGE_OFFER)
		witness_snapshots_receive_offer(cluster, decoded, &datagram->route);
	else if (decoded->type == HB_MESSAGE_FETCH)
		witness_snapshots_answer_fetch(cluster, decoded->from, &datagram->route);
	else if (decoded->type == HB_MESSAGE_CONFIG_PUT)
		witness_copies_receive(cluster, decoded, &datagram->route);
	else if (decoded->type == HB_MESSAGE_CONFIG_QUERY)
		witness_copies_answer_query(cluster, decoded, &datagram->route);
}

/* A connected socket can hold datagrams of any sender, which arrived before connect(). */
static void read_socket(struct witness_service *service, int fd)
{
	struct witness_datagram *datagrams = service->scratch->datagrams;
	unsigned int batches = fd == service->shared_fd ? SHARED_BATCHES_PER_ROUND : 1;

	for (; batches > 0; batches--) {
		unsigned int n = witness_socket_receive(fd, datagrams);

		/* A grant expires a lease after `now`, which must not precede the arrival (L2). */
		service->now = clock_boottime();
		for (unsigned int i = 0; i < n; i++)
			dispatch_datagram(service, &datagrams[i]);
		if (n < WITNESS_RECEIVE_BATCH)
			return;
	}
}

static void collect_finished_writes(struct witness_service *service)
{
	struct witness_write *job;

	while ((job = witness_writer_take_finished(service->writer))) {
		struct witness_cluster *cluster = job->userdata;

		if (cluster->is_removed)
			witness_service_delete_cluster(service, cluster);
		else
			witness_cluster_finish_write(cluster, job);
		free(job);
	}
}

/*
 * Returns how long the slowest cluster may need the vote of this witness: until its voters have
 * changed (V13), and its nodes have acknowledged the departure (S3).
 */
static uint64_t compute_stop_wait_us(const struct witness_service *service)
{
	uint64_t longest_us = 0;

	for (unsigned int i = 0; i < service->n_clusters; i++) {
		const struct core_timing *t = &service->clusters[i]->ticket.settings.timing;
		uint64_t us = core_voter_wait_us(t) + 2 * t->timeout_us;

		longest_us = us > longest_us ? us : longest_us;
	}
	return longest_us + STOP_SLACK_US;
}

static void begin_stop(struct witness_service *service)
{
	struct signalfd_siginfo info;

	if (read(service->signal_fd, &info, sizeof info) != sizeof info || service->is_stopping)
		return;
	log_notice("stopping");
	uint64_t wait_us = compute_stop_wait_us(service);

	notify_service_manager(service->notify, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%" PRIu64,
			       (uint64_t)(wait_us + HOUSEKEEPING_US + STOP_SLACK_US));
	service->is_stopping = true;
	service->stop_at = ha_time_add(service->now, wait_us);
	for (unsigned int i = 0; i < service->n_clusters; i++)
		witness_cluster_step(service->clusters[i],
				     &(struct core_event){.type = CORE_EVENT_LEAVE});
}

static bool has_stopped(const struct witness_service *service)
{
	if (!service->is_stopping)
		return false;
	if (ha_time_reached(service->stop_at, service->now))
		return true;
	for (unsigned int i = 0; i < service->n_clusters; i++)
		if (witness_cluster_is_running(service->clusters[i]))
			return false;
	return true;
}

static void do_housekeeping(struct witness_service *service)
{
	for (unsigned int i = 0; i < service->n_clusters; i++) {
		struct witness_cluster *cluster = service->clusters[i];
		/* The sender repeats an offer once in each interval. */
		uint64_t idle_us = OFFER_IDLE_US + cluster->ticket.settings.timing.timeout_us;

		witness_routes_expire(cluster);
		witness_cluster_discard_offers(
			cluster, (ha_time){ha_time_since(service->now, (ha_time){idle_us})});
	}
	log_report_dropped();
	notify_service_manager(service->notify, "WATCHDOG=1");
	service->housekeeping_at = ha_time_add(service->now, HOUSEKEEPING_US);
}

/* Runs the timers that are due, and returns the time of the next one. */
static ha_time run_timers(struct witness_service *service)
{
	ha_time next;

	service->now = clock_boottime();
	if (ha_time_reached(service->housekeeping_at, service->now))
		do_housekeeping(service);
	next = service->housekeeping_at;
	for (unsigned int i = 0; i < service->n_clusters; i++) {
		struct witness_cluster *cluster = service->clusters[i];

		if (ha_time_reached(cluster->deadline, service->now))
			witness_cluster_run_timers(cluster);
		next = ha_time_min(next, cluster->deadline);
	}
	return next;
}

static void dispatch_event(struct witness_service *service, int fd)
{
	if (fd == service->signal_fd)
		begin_stop(service);
	else if (fd == service->control_fd)
		witness_control_serve(service);
	else if (fd == witness_writer_get_fd(service->writer))
		collect_finished_writes(service);
	else
		read_socket(service, fd);
}

static void sleep_until(ha_time until)
{
	uint64_t us = ha_time_since(until, clock_boottime());

	if (us > 0)
		(void)nanosleep(&(struct timespec){.tv_nsec = (long)us * 1000}, NULL);
}

static int run_event_loop(struct witness_service *service)
{
	ha_time next = HA_TIME_ZERO;

	while (!has_stopped(service)) {
		struct epoll_event events[EVENTS_PER_ROUND];
		int n = epoll_wait(service->epoll_fd, events, EVENTS_PER_ROUND,
				   ha_time_poll_timeout_ms(next, clock_boottime()));
		ha_time began;

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		began = service->now = clock_boottime();
		for (int i = 0; i < n; i++)
			dispatch_event(service, events[i].data.fd);
		next = run_timers(service);
		sleep_until(ha_time_add(began, ROUND_MIN_US));
	}
	return 0;
}

/* ---- start ---- */

static void tune_process(void)
{
	struct rlimit files;

	/* Each link of each node has a socket. */
	if (getrlimit(RLIMIT_NOFILE, &files) >= 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	/* A core is mostly pages that are never written, and these must not take any memory. */
	(void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
	(void)mallopt(M_MMAP_THRESHOLD, 64 * 1024);
	(void)mallopt(M_ARENA_MAX, 1);
}

/* Two services with one state would vote twice. The lock lasts until the process exits. */
static int lock_state_dir(void)
{
	_cleanup_close_ int fd = open("lock", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
		return -errno;
	return TAKE_FD(fd);
}

/* A blocked signal is also delivered to process 1 of a container, which has no default actions. */
static int open_signal_fd(void)
{
	sigset_t signals;
	int fd;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGHUP, SIG_IGN);
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	if (sigprocmask(SIG_BLOCK, &signals, NULL) < 0)
		return -errno;
	fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

/* Without an address, listens on all addresses of both families, or of IPv4 if IPv6 is off. */
static int open_shared_socket(const struct sockaddr_storage *address, uint16_t port)
{
	struct sockaddr_storage local = *address;
	int fd;

	if (address->ss_family == AF_UNSPEC)
		local = (struct sockaddr_storage){.ss_family = AF_INET6};
	address_set_port(&local, port);
	fd = witness_socket_listen(&local);
	if (fd != -EAFNOSUPPORT || address->ss_family != AF_UNSPEC)
		return fd;
	local = (struct sockaddr_storage){.ss_family = AF_INET};
	address_set_port(&local, port);
	return witness_socket_listen(&local);
}

static int watch_all_sources(struct witness_service *service)
{
	const int fds[] = {service->signal_fd, service->shared_fd, service->control_fd,
			   witness_writer_get_fd(service->writer)};

	service->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (service->epoll_fd < 0)
		return -errno;
	for (size_t i = 0; i < sizeof fds / sizeof *fds; i++) {
		int r = witness_socket_watch(service->epoll_fd, fds[i]);

		if (r < 0)
			return r;
	}
	return 0;
}

static int set_up_event_loop(struct witness_service *service)
{
	int r;

	service->scratch = calloc(1, sizeof *service->scratch);
	if (!service->scratch)
		return -ENOMEM;
	r = notify_new(&service->notify);
	if (r < 0)
		return r;
	/* The signals are blocked first, so that the writer's threads inherit the mask. */
	service->signal_fd = open_signal_fd();
	if (service->signal_fd < 0)
		return service->signal_fd;
	r = witness_writer_new(&service->writer);
	if (r < 0)
		return r;
	service->control_fd = witness_control_listen();
	if (service->control_fd < 0)
		return service->control_fd;
	return watch_all_sources(service);
}

int witness_service_run(const struct sockaddr_storage *address, uint16_t port)
{
	/* It lasts until the process exits, as do the threads and the descriptors. */
	static struct witness_service service;
	int r;

	tune_process();
	r = lock_state_dir();
	if (r == -EWOULDBLOCK) {
		log_err("another holdfast-witness is already using the state directory");
		return r;
	}
	if (r < 0) {
		log_err("cannot lock the state directory: %s", strerror(-r));
		return r;
	}
	service.port = port;
	service.shared_fd = open_shared_socket(address, port);
	if (service.shared_fd < 0) {
		log_err("cannot listen on UDP port %u: %s", port, strerror(-service.shared_fd));
		return service.shared_fd;
	}
	/* The control socket comes first, so that a concurrent `add` is either read or reported. */
	r = set_up_event_loop(&service);
	if (r < 0) {
		log_err("cannot start: %s", strerror(-r));
		return r;
	}
	r = witness_service_load_all(&service);
	if (r < 0)
		return r;
	log_notice("listening on UDP port %u", port);
	notify_service_manager(service.notify, "READY=1");
	r = run_event_loop(&service);
	if (r < 0)
		log_err("cannot wait for events: %s", strerror(-r));
	return r;
}
