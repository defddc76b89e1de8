/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Copies of the core and of the board. holdfastd never waits for a reader: a copy during which it
 * has written is made again. */
#include "manage/question.h"

#include "util/clock.h"

#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define OLD_US	 (200 * USEC_PER_MSEC) /* then the board is written anew */
#define LATE_US	 (100 * USEC_PER_MSEC) /* for its turn: holdfastd may hang */
#define NEWS_MAX 2		       /* times that it is, for events that came meanwhile */
#define LATER_MS 50
#define BUSY_US	 100

static struct {
	const struct board *board; /* the one that holdfastd writes */
	int core;
	int socket; /* the manager's, in a process that has no line; else -1 */
} agent = {.socket = -1};

static struct {
	struct board *board;
	struct core *core;
	struct config *config;
	char *text;
	uint64_t config_number;
} copy;

int look_open(struct question *q, const int fds[static MANAGER_MEMORIES])
{
	struct stat st;

	if (fstat(fds[MANAGER_BOARD], &st) < 0)
		return -errno;
	if (st.st_size != sizeof *agent.board)
		return -EBADMSG;
	agent.core = fds[MANAGER_CORE];
	agent.board = mmap(NULL, sizeof *agent.board, PROT_READ, MAP_SHARED, fds[MANAGER_BOARD], 0);
	if (agent.board == MAP_FAILED)
		return -errno;
	if (agent.board->core_size != core_size())
		return -EBADMSG;
	return event_ring_open(fds[MANAGER_EVENTS], &q->events);
}

/* ---- counts (struct board_signs) ---- */

static uint64_t count_before(const uint64_t *count)
{
	return __atomic_load_n(count, __ATOMIC_ACQUIRE);
}

static bool is_good(const uint64_t *count, uint64_t before)
{
	__atomic_thread_fence(__ATOMIC_ACQUIRE);
	return before % 2 == 0 && __atomic_load_n(count, __ATOMIC_RELAXED) == before;
}

static uint64_t wait_for_even(const uint64_t *count)
{
	uint64_t before;

	while ((before = count_before(count)) % 2)
		(void)usleep(BUSY_US);
	return before;
}

/* ---- the configuration ---- */

/* -EAGAIN: the board was written meanwhile. */
static int load_config(struct question *q)
{
	const struct board *b = agent.board;
	uint64_t before = count_before(&b->signs.board_count), number = b->config_number;
	_cleanup_free_ struct config_report *report = NULL;
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	int r;

	if (number == copy.config_number)
		return 0;
	text = strndup(b->text, sizeof b->text);
	report = calloc(1, sizeof *report);
	if (!is_good(&b->signs.board_count, before))
		return -EAGAIN;
	r = text && report ? config_load_text("holdfastd", text, &config, report) : -ENOMEM;
	if (r < 0)
		return r;
	(void)config_free(copy.config);
	free(copy.text);
	q->config = copy.config = config;
	q->text = copy.text = TAKE_PTR(text);
	copy.config_number = number;
	return 0;
}

void look_ahead(struct question *q)
{
	(void)load_config(q);
}

/* ---- the rest ---- */

/* The length may be of a board that is being written, and so be anything. */
static void copy_list(void *to, const void *from, size_t bytes, size_t room)
{
	memcpy(to, from, bytes < room ? bytes : room);
}
#define COPY_LIST(list, n) copy_list(to->list, from->list, (n) * sizeof *to->list, sizeof to->list)

static void copy_board(const struct config *config)
{
	const struct board *from = agent.board;
	struct board *to = copy.board;
	uint64_t before;

	do {
		before = wait_for_even(&from->signs.board_count);
		memcpy(to, from, offsetof(struct board, nodes));
		COPY_LIST(nodes, config->n_nodes);
		COPY_LIST(monitors, config->n_monitors);
		COPY_LIST(volumes, config->n_volumes);
		COPY_LIST(sites, config->n_sites);
		COPY_LIST(warnings, to->n_warnings);
		COPY_LIST(devices, to->n_devices);
		COPY_LIST(jobs, to->n_jobs);
	} while (!is_good(&from->signs.board_count, before));
}

/* Returns the signs that go with the copy. */
static struct board_signs copy_core(void)
{
	const struct board_signs *signs = &agent.board->signs;
	struct board_signs ret;
	uint64_t before;

	do {
		before = wait_for_even(&signs->core_count);
		ret = *signs;
		if (pread(agent.core, copy.core, core_size(), MANAGER_CORE_AT) !=
		    (ssize_t)core_size())
			refuse("failed", "cannot read the memory of holdfastd");
	} while (!is_good(&signs->core_count, before));
	return ret;
}

static void make_room(struct question *q)
{
	void *core = mmap(NULL, core_size(), PROT_READ | PROT_WRITE,
			  MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);

	q->core = copy.core = or_end(core == MAP_FAILED ? NULL : core);
	q->board = copy.board = or_end(calloc(1, sizeof *copy.board));
	q->facts = or_end(calloc(1, sizeof *q->facts));
}

/* False: core, board and configuration do not belong together. *ret_old: the board lags behind. */
static bool copy_all(struct question *q, bool *ret_old)
{
	struct board_signs signs;
	int r = load_config(q);

	if (r == -EAGAIN || (r >= 0 && !q->config))
		return false;
	if (r < 0)
		refuse("failed", "cannot read the configuration of holdfastd: %s", strerror(-r));
	copy_board(q->config);
	signs = copy_core();
	q->self = q->board->self;
	q->now = ha_time_max(signs.turn_at, q->board->at);
	*ret_old = signs.news != q->board->news ||
		   (agent.socket < 0 && ha_time_since(clock_boot(), q->board->at) > OLD_US);
	return signs.config_number == copy.config_number &&
	       q->board->config_number == copy.config_number;
}

/* Returns when holdfastd has written the board anew. */
static void ask_for_board(void)
{
	const struct board_signs *signs = &agent.board->signs;
	uint64_t before = count_before(&signs->refreshes);

	if (agent.socket < 0) {
		(void)line_say((struct word){.kind = WORD_LOOK});
		return;
	}
	if (send(agent.socket, &(char){MANAGER_WANTS_BOARD}, 1, MSG_NOSIGNAL) < 0)
		_exit(EXIT_FAILURE);
	while (count_before(&signs->refreshes) == before)
		(void)usleep(BUSY_US);
}

void look(struct question *q)
{
	bool old = false;

	if (!q->core)
		make_room(q);
	for (unsigned int i = 0; !copy_all(q, &old) || (old && i < NEWS_MAX); i++)
		ask_for_board();
	q->known = nodes_known(q->config, q->core, q->self, q->now);
	facts_collect(q);
}

void look_without_line(struct question *q, int socket)
{
	const struct board_signs *signs = &agent.board->signs;
	ha_time fresh_until = {count_before(&signs->fresh_until.us)};
	ha_time next_turn_at = {count_before(&signs->next_turn_at.us)}, now = clock_boot();

	agent.socket = socket;
	if (ha_time_reached(fresh_until, now) || ha_time_since(now, next_turn_at) > LATE_US)
		ask_for_board();
	look(q);
}

const struct ctl_groups *look_groups(void)
{
	return &agent.board->groups;
}

void look_later(struct question *q)
{
	(void)poll(NULL, 0, LATER_MS);
	look(q);
}
