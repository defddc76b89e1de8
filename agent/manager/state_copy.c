/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Copies the core and the status snapshot out of shared memory. These functions are seqlock
 * readers: holdfastd never waits for the manager, so the copy is repeated if holdfastd wrote
 * meanwhile.
 */
#include "agent/manager/request.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define SNAPSHOT_MAX_AGE_US (200 * USEC_PER_MSEC) /* an older snapshot is refreshed */
/* if the daemon's loop is overdue by this much, it may be hung */
#define DAEMON_LATE_US	 (100 * USEC_PER_MSEC)
#define REFRESHES_MAX	 2 /* maximum number of refreshes to catch up with new events */
#define POLL_INTERVAL_MS 50
#define SPIN_SLEEP_US	 100

static struct {
	const struct status_shm *shm; /* the live snapshot that holdfastd writes */
	int core;
	int socket; /* the manager's socket, in a process without a control socket; else -1 */
} shared = {.socket = -1};

static struct {
	struct status_shm *shm;
	struct core *core;
	struct config *config;
	char *text;
	uint64_t config_number;
} local;

int state_copy_open(struct request_context *req, const int fds[static MANAGER_SHM_COUNT])
{
	struct stat st;

	if (fstat(fds[MANAGER_SHM_STATUS], &st) < 0)
		return -errno;
	if (st.st_size != sizeof *shared.shm)
		return -EBADMSG;
	shared.core = fds[MANAGER_SHM_CORE];
	shared.shm =
		mmap(NULL, sizeof *shared.shm, PROT_READ, MAP_SHARED, fds[MANAGER_SHM_STATUS], 0);
	if (shared.shm == MAP_FAILED)
		return -errno;
	if (shared.shm->core_size != core_state_size())
		return -EBADMSG;
	return event_ring_open(fds[MANAGER_SHM_EVENTS], &req->events);
}

/* ---- seqlock readers (struct shm_seqlock) ---- */

static uint64_t load_acquire(const uint64_t *count)
{
	return __atomic_load_n(count, __ATOMIC_ACQUIRE);
}

static bool seqlock_read_is_valid(const uint64_t *count, uint64_t seq)
{
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	return seq % 2 == 0 && __atomic_load_n(count, __ATOMIC_RELAXED) == seq;
}

static uint64_t seqlock_read_begin(const uint64_t *count)
{
	uint64_t seq;

	while ((seq = load_acquire(count)) % 2)
		(void)usleep(SPIN_SLEEP_US);
	return seq;
}

/* ---- the configuration ---- */

/*
 * Parses the configuration text in the snapshot if it has changed. Returns 0, -EAGAIN if the
 * snapshot was written during the copy, or another -errno.
 */
static int load_config_if_changed(struct request_context *req)
{
	const struct status_shm *b = shared.shm;
	uint64_t seq = load_acquire(&b->seqlock.status_seq), number = b->config_number;
	_cleanup_free_ struct config_report *report = NULL;
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	int r;

	if (number == local.config_number)
		return 0;
	text = strndup(b->text, sizeof b->text);
	report = calloc(1, sizeof *report);
	if (!seqlock_read_is_valid(&b->seqlock.status_seq, seq))
		return -EAGAIN;
	r = text && report ? config_load_text("holdfastd", text, &config, report) : -ENOMEM;
	if (r < 0)
		return r;
	(void)config_free(local.config);
	free(local.text);
	req->config = local.config = config;
	req->config_text = local.text = TAKE_PTR(text);
	local.config_number = number;
	return 0;
}

void state_copy_preload_config(struct request_context *req)
{
	(void)load_config_if_changed(req);
}

/* ---- the snapshot and the core ---- */

/*
 * Copies `bytes` bytes, but at most `capacity`. The limit is needed because the length may come
 * from a snapshot that is being written, and can then have any value.
 */
static void copy_bounded(void *to, const void *from, size_t bytes, size_t capacity)
{
	memcpy(to, from, bytes < capacity ? bytes : capacity);
}
#define COPY_LIST(list, n) \
	copy_bounded(to->list, from->list, (n) * sizeof *to->list, sizeof to->list)

static void copy_status_snapshot(const struct config *config)
{
	const struct status_shm *from = shared.shm;
	struct status_shm *to = local.shm;
	uint64_t seq;

	do {
		seq = seqlock_read_begin(&from->seqlock.status_seq);
		memcpy(to, from, offsetof(struct status_shm, nodes));
		COPY_LIST(nodes, config->n_nodes);
		COPY_LIST(monitors, config->n_monitors);
		COPY_LIST(volumes, config->n_volumes);
		COPY_LIST(sites, config->n_sites);
		COPY_LIST(warnings, to->n_warnings);
		COPY_LIST(devices, to->n_devices);
		COPY_LIST(jobs, to->n_jobs);
	} while (!seqlock_read_is_valid(&from->seqlock.status_seq, seq));
}

/*
 * Copies the core out of shared memory. Returns the seqlock fields as they were at the time of the
 * copy.
 */
static struct shm_seqlock copy_core_state(void)
{
	const struct shm_seqlock *seqlock = &shared.shm->seqlock;
	struct shm_seqlock ret;
	uint64_t seq;

	do {
		seq = seqlock_read_begin(&seqlock->core_seq);
		ret = *seqlock;
		if (pread(shared.core, local.core, core_state_size(), MANAGER_CORE_OFFSET) !=
		    (ssize_t)core_state_size())
			fail_exit("failed", "cannot read the memory of holdfastd");
	} while (!seqlock_read_is_valid(&seqlock->core_seq, seq));
	return ret;
}

static void allocate_state_copy(struct request_context *req)
{
	void *core = mmap(NULL, core_state_size(), PROT_READ | PROT_WRITE,
			  MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);

	req->core = local.core = exit_if_null(core == MAP_FAILED ? NULL : core);
	req->shm = local.shm = exit_if_null(calloc(1, sizeof *local.shm));
	req->health = exit_if_null(calloc(1, sizeof *req->health));
	req->health->problem_buffer =
		exit_if_null(malloc(HEALTH_PROBLEMS_MAX * sizeof(struct health_problem)));
}

/*
 * Copies the configuration, the snapshot and the core. Returns false if the three copies do not
 * belong to the same configuration. Sets *ret_old if the snapshot is outdated.
 */
static bool copy_consistent_state(struct request_context *req, bool *ret_old)
{
	struct shm_seqlock seqlock;
	int r = load_config_if_changed(req);

	if (r == -EAGAIN || (r >= 0 && !req->config))
		return false;
	if (r < 0)
		fail_exit("failed", "cannot read the configuration of holdfastd: %s", strerror(-r));
	copy_status_snapshot(req->config);
	seqlock = copy_core_state();
	req->self = req->shm->self;
	req->now = ha_time_max(seqlock.iteration_at, req->shm->at);
	*ret_old = seqlock.event_count != req->shm->event_count ||
		   (shared.socket < 0 &&
		    ha_time_since(clock_boottime(), req->shm->at) > SNAPSHOT_MAX_AGE_US);
	return seqlock.config_number == local.config_number &&
	       req->shm->config_number == local.config_number;
}

/* Asks holdfastd to update the snapshot, and waits until it has done so. */
static void request_snapshot_refresh(void)
{
	const struct shm_seqlock *seqlock = &shared.shm->seqlock;
	uint64_t seq = load_acquire(&seqlock->refreshes);

	if (shared.socket < 0) {
		(void)agent_conn_send((struct manager_msg){.kind = MANAGER_MSG_REFRESH});
		return;
	}
	if (send(shared.socket, &(char){MANAGER_WANTS_REFRESH}, 1, MSG_NOSIGNAL) < 0)
		_exit(EXIT_FAILURE);
	while (load_acquire(&seqlock->refreshes) == seq)
		(void)usleep(SPIN_SLEEP_US);
}

void state_copy_refresh(struct request_context *req)
{
	bool old = false;

	if (!req->core)
		allocate_state_copy(req);
	for (unsigned int i = 0; !copy_consistent_state(req, &old) || (old && i < REFRESHES_MAX);
	     i++)
		request_snapshot_refresh();
	req->known = status_reporting_nodes(req->config, req->core, req->self, req->now);
	health_input_collect(req);
}

void state_copy_refresh_fast_path(struct request_context *req, int socket)
{
	const struct shm_seqlock *seqlock = &shared.shm->seqlock;
	ha_time valid_until = {load_acquire(&seqlock->valid_until.us)};
	ha_time next_iteration_at = {load_acquire(&seqlock->next_iteration_at.us)},
		now = clock_boottime();

	shared.socket = socket;
	if (ha_time_reached(valid_until, now) ||
	    ha_time_since(now, next_iteration_at) > DAEMON_LATE_US)
		request_snapshot_refresh();
	state_copy_refresh(req);
}

const struct varlink_groups *state_copy_access_groups(void)
{
	return &shared.shm->groups;
}

void state_copy_sleep_and_refresh(struct request_context *req)
{
	(void)poll(NULL, 0, POLL_INTERVAL_MS);
	state_copy_refresh(req);
}
