/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Timelines from made-up journals: three nodes whose clocks started at different times. */
#include "report/explain.h"

#include "report/explain_internal.h"
#include "report/names.h"
#include "include/core.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <string.h>

#define RECORDS_MAX 128
#define DAY_US	    (86400ULL * USEC_PER_SEC)
#define COPY_US	    500

/* Boot-time clock and wall clock of a node, at true time 0. */
static const struct {
	uint64_t boot_us, wall_us;
} clocks[3] = {
	{1000000000, 1700000000000000},
	{5000000000, 1700000000000000 + 40000},	 /* 40 ms ahead */
	{7000000000, 1700000000000000 - DAY_US}, /* stepped back by a day */
};

struct journal {
	size_t n;
	struct event_record records[RECORDS_MAX];
};

static const char *name_of(void *, enum names_kind kind, uint16_t index)
{
	static const char *const names[][3] = {[NAMED_NODE] = {"n1", "n2", "n3"},
					       [NAMED_GROUP] = {"web", "db"},
					       [NAMED_RESOURCE] = {"fip1"},
					       [NAMED_MONITOR] = {"http", "disk"}};

	return index < 3 ? names[kind][index] : NULL;
}

static const struct event_names names = {.name = name_of};

/* An event of `origin` at true time `ms`. */
static struct event *add(struct journal *j, uint8_t origin, double ms, enum event_id id)
{
	struct event_record *r = &j->records[j->n];
	uint64_t us = (uint64_t)(ms * 1000);

	assert_true(j->n < RECORDS_MAX);
	*r = (struct event_record){
		.event = {.at = {clocks[origin].boot_us + us},
			  .id = (uint16_t)id,
			  .group = UINT16_MAX,
			  .resource = UINT16_MAX,
			  .origin = origin,
			  .node = NODE_NONE},
		.number = 10 * (j->n + 1), /* real numbers have gaps */
		.origin_number = j->n + 1,
		.origin_incarnation = 1,
		.wall_us = clocks[origin].wall_us + us,
		/* as n1 tells it, which gets copies after half a millisecond */
		.here_wall_us = clocks[0].wall_us + us,
		.here_us = (int64_t)(clocks[0].boot_us + us + (origin ? COPY_US : 0)),
		.here_incarnation = 1,
	};
	j->n++;
	return &r->event;
}

static struct event *add_view(struct journal *j, uint8_t origin, double ms, enum event_id id)
{
	struct event *e = add(j, origin, ms, id);

	e->epoch = 7;
	e->node = 1; /* the coordinator */
	e->arg[0] = 6;
	e->arg[1] = 7;
	return e;
}

static struct event *add_group(struct journal *j, uint8_t origin, double ms, enum event_id id)
{
	struct event *e = add(j, origin, ms, id);

	e->epoch = 7;
	e->node = origin;
	e->group = 0;
	e->arg[0] = CAUSE_FAILOVER;
	return e;
}

/* n1 held the group and dies; n2 coordinates, n3 takes over. */
static void make_failover(struct journal *j)
{
	struct event *e;

	memset(j, 0, sizeof *j);
	e = add_group(j, 1, 1, EVENT_GROUP_PLACED); /* the first start, on n1 */
	e->node = 0;
	e->arg[0] = CAUSE_START;
	e->arg[1] = NODE_NONE;
	e = add_group(j, 0, 2, EVENT_GROUP_ONLINE);
	e->arg[0] = CAUSE_START;
	e = add(j, 1, 50000, EVENT_NODE_SILENT); /* another one, long before */
	e->node = 0;
	e->arg[0] = 300000;
	e = add(j, 1, 100300, EVENT_NODE_SILENT);
	e->arg[3] = 50000;
	e->node = 0;
	e->arg[0] = 300000;
	e->arg[1] = 300000;
	add_view(j, 1, 100301, EVENT_VIEW_PROPOSED);
	add_view(j, 1, 100301, EVENT_VIEW_ACCEPTED);
	add_view(j, 2, 100302, EVENT_VIEW_ACCEPTED);
	add_view(j, 1, 100303, EVENT_VIEW_INSTALLED);
	add_view(j, 2, 100304, EVENT_VIEW_INSTALLED);
	e = add(j, 1, 100380, EVENT_PROOF);
	e->node = 0;
	e->epoch = 7;
	e->arg[0] = PROOF_LEASE;
	e = add_group(j, 1, 100380, EVENT_GROUP_PLACED);
	e->node = 2;
	e->arg[1] = 0;
	e = add_group(j, 1, 100380.5, EVENT_GROUP_PLACED); /* another group at the same time */
	e->group = 1;
	e->node = 1;
	e->arg[1] = 0;
	add_group(j, 2, 100381, EVENT_GROUP_STARTING);
	add_group(j, 2, 100381, EVENT_RESOURCE_STARTING)->resource = 0;
	add_group(j, 2, 100382, EVENT_FIP_ANNOUNCED)->resource = 0;
	add_group(j, 2, 100382, EVENT_RESOURCE_ONLINE)->resource = 0;
	add_group(j, 2, 100382, EVENT_GROUP_ONLINE);
	add_group(j, 2, 900000, EVENT_GROUP_OFFLINE); /* much later */
}

static int tell(struct journal *j, uint16_t group, uint64_t number, struct explain *x)
{
	const struct explain_source source = {
		.records = j->records, .told = j->records, .n = j->n, .names = &names};

	for (size_t i = 0; i < j->n; i++)
		names_keep(&j->records[i], &names);
	return explain(&source, &(struct explain_query){.group = group, .number = number}, x);
}

static const struct explain_step *find(const struct explain *x, uint8_t origin, enum event_id id)
{
	for (size_t i = 1; i < x->n_steps; i++)
		if (x->steps[i].record->event.origin == origin &&
		    x->steps[i].record->event.id == id)
			return &x->steps[i];
	fail_msg("no step of event %d by node %u", (int)id, origin);
	return NULL;
}

static void check_order(const struct explain *x)
{
	for (size_t i = 1; i < x->n_steps; i++)
		assert_true(x->steps[i].at_us >= x->steps[i - 1].at_us);
	assert_int_equal(x->steps[0].at_us, 0);
}

static void check_failover(const struct explain *x)
{
	check_order(x);
	assert_string_equal(x->steps[0].what, "last heartbeat from n1");
	assert_int_equal(find(x, 1, EVENT_NODE_SILENT)->at_us, 300000);
	assert_int_equal(find(x, 1, EVENT_VIEW_PROPOSED)->at_us, 301000);
	assert_int_equal(find(x, 1, EVENT_VIEW_INSTALLED)->at_us, 303000);
	assert_int_equal(find(x, 1, EVENT_PROOF)->at_us, 380000);
	assert_int_equal(find(x, 1, EVENT_GROUP_PLACED)->at_us, 380000);
	/* n3's clock is known to within the view change */
	assert_in_range(find(x, 2, EVENT_VIEW_ACCEPTED)->at_us, 301000, 303000);
	assert_in_range(find(x, 2, EVENT_VIEW_INSTALLED)->at_us, 303000, 306000);
	assert_in_range(find(x, 2, EVENT_GROUP_STARTING)->at_us, 380000, 384000);
	assert_in_range(find(x, 2, EVENT_GROUP_ONLINE)->at_us, 381000, 385000);
	assert_int_equal(find(x, 2, EVENT_FIP_ANNOUNCED)->at_us,
			 find(x, 2, EVENT_GROUP_ONLINE)->at_us);
	for (size_t i = 0; i < x->n_steps; i++) {
		assert_int_not_equal(x->steps[i].record->event.id, EVENT_GROUP_OFFLINE);
		assert_int_not_equal(x->steps[i].record->event.group, 1);
	}
	assert_non_null(strstr(x->title, "group web failed over from n1 to n3 in 38"));
	assert_true(x->n_evidence >= 4);
	assert_non_null(strstr(x->evidence[0], "after 300 ms, node n1 is unreachable"));
}

TEST(failover)
{
	static struct journal j;
	static struct explain x;

	make_failover(&j);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	check_failover(&x);
	assert_int_equal(x.down_us, 25000); /* between the last heartbeat and the next */
	assert_in_range(x.up_us, 381000, 385000);
	assert_int_equal(tell(&j, UINT16_MAX, 0, &x), 0); /* the newest of any group */
	assert_non_null(strstr(x.title, "group db"));
}

/* Each but the first start, the newest first. */
TEST(list)
{
	static struct explain_row rows[EXPLAIN_ROWS_MAX];
	static struct journal j;
	const struct explain_source source = {
		.records = j.records, .told = j.records, .names = &names};
	struct explain_source all = source;

	assert_int_equal(explain_list(&source, rows), 0);
	make_failover(&j);
	all.n = j.n;
	assert_int_equal(explain_list(&all, rows), 2);
	assert_string_equal(rows[0].group, "db");
	assert_int_equal(rows[0].took_us, -1);
	assert_string_equal(rows[1].group, "web");
	assert_non_null(strstr(rows[1].title, "group web failed over from n1 to n3 in 38"));
	assert_in_range(rows[1].took_us, 381000, 385000);
	assert_int_equal(rows[1].outage_us, rows[1].took_us - 25000);
	assert_string_equal(rows[1].origin, "n2");
	assert_false(rows[1].planned);
	assert_in_range(rows[1].began_wall_us, clocks[0].wall_us + 99999000,
			clocks[0].wall_us + 100001000);
}

/* A journal that is full of failovers: the newest ones, and that does not take long. */
TEST(many)
{
	static struct event_record records[EVENT_RING_DEFAULT];
	static struct explain_row rows[EXPLAIN_ROWS_MAX];
	const struct explain_source source = {
		.records = records, .told = records, .n = EVENT_RING_DEFAULT, .names = &names};
	static struct journal j;

	make_failover(&j);
	for (size_t i = 0; i < EVENT_RING_DEFAULT; i++) {
		uint64_t round = i / j.n, us = round * 200 * USEC_PER_SEC;

		records[i] = j.records[i % j.n];
		records[i].number = 10 * (i + 1);
		records[i].origin_number = i + 1;
		records[i].event.at.us += us;
		records[i].wall_us += us;
		records[i].here_wall_us += us;
		records[i].here_us += (int64_t)us;
	}
	assert_int_equal(explain_list(&source, rows), EXPLAIN_ROWS_MAX);
	for (size_t i = 1; i < EXPLAIN_ROWS_MAX; i++)
		assert_true(rows[i].number < rows[i - 1].number);
}

/* It went back since: that is said too. Nobody responded for its node, which ran. */
TEST(back)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	make_failover(&j);
	add(&j, 1, 100299, EVENT_NODE_STALL_EXPIRED)->node = 0;
	e = add_group(&j, 1, 950000, EVENT_GROUP_PLACED);
	e->node = 0;
	e->arg[0] = CAUSE_FAILBACK;
	e->arg[1] = 2;
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	check_order(&x);
	assert_non_null(strstr(x.title, "from n1 to n3 in 38"));
	assert_non_null(strstr(x.title, ": holdfastd on n1 did not respond"));
	assert_non_null(strstr(x.evidence[x.n_evidence - 1],
			       "group web is assigned to n1 (before: n3, reason: failback)"));
}

/* The same, asked by any event that belongs to it. */
/* The cable of the clients is out for 2 s, and the group stays, since no node is better. */
TEST(link_back)
{
	static struct journal j;
	static struct explain x;
	static struct explain_row rows[EXPLAIN_ROWS_MAX];
	struct explain_source source = {.records = j.records, .told = j.records, .names = &names};
	struct event *e;

	make_failover(&j);
	j.n--; /* the group stays online on n3 */
	e = add_group(&j, 2, 200300, EVENT_GROUP_OBSTACLE);
	e->arg[0] = OBSTACLE_LINK;
	e->arg[1] = 300000;
	e = add_group(&j, 2, 202000, EVENT_GROUP_CLEAR);
	e->arg[0] = OBSTACLE_LINK;
	e->arg[1] = 2000000;
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_string_equal(x.title, "clients could not reach group web on n3 for 2 s");
	assert_int_equal(x.down_us, 0);
	assert_int_equal(x.up_us, 2000000);
	/* the loss belongs to the same story */
	assert_int_equal(tell(&j, 0, j.records[j.n - 2].number, &x), 0);
	assert_int_equal(x.up_us, 2000000);
	source.n = j.n;
	assert_true(explain_list(&source, rows) > 1);
	assert_int_equal(rows[0].outage_us, 2000000);
	assert_false(rows[0].planned);
	/* where it does not run nobody misses it */
	e->arg[1] = 0;
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_non_null(strstr(x.title, "failed over"));
}

TEST(by_number)
{
	static const unsigned int belonging[] = {3, 10, 12, 13, 14, 15, 16};
	static struct journal j;
	static struct explain x;

	make_failover(&j);
	for (size_t i = 0; i < sizeof belonging / sizeof belonging[0]; i++) {
		assert_int_equal(tell(&j, UINT16_MAX, j.records[belonging[i]].number, &x), 0);
		check_failover(&x);
	}
	assert_int_equal(tell(&j, UINT16_MAX, 5, &x), -ENOENT); /* a number that was left out */
	assert_int_equal(tell(&j, UINT16_MAX, 100000, &x), -ENOENT);
}

/* One node's clock on that of another, within the time that a copy takes. */
static void check_clock(const struct journal *j, size_t anchor, size_t record, uint64_t ms)
{
	const struct explain_source source = {.records = j->records, .n = j->n};
	const struct event_record *r = &j->records[anchor];
	static struct explain_clock clock;
	int64_t at;

	explain_clock_init(&source, r, &clock);
	assert_true(explain_clock_at(&clock, &j->records[record], &at));
	assert_in_range(at, clocks[r->event.origin].boot_us + ms * 1000 - COPY_US,
			clocks[r->event.origin].boot_us + ms * 1000 + COPY_US);
}

/* No wall clock counts, and neither does it that this node or another one has booted since. */
TEST(clocks)
{
	static struct journal j;

	make_failover(&j);
	for (size_t i = 0; i < j.n; i++)
		j.records[i].wall_us = j.records[i].here_wall_us = i * i * DAY_US;
	check_clock(&j, 10, 6, 100302);
	for (size_t i = 7; i < j.n; i++) { /* n1 boots, and gets the rest later */
		j.records[i].here_incarnation = 2;
		j.records[i].here_us -= 100200000 + (int64_t)clocks[0].boot_us;
	}
	check_clock(&j, 10, 6, 100302);
	check_clock(&j, 10, 1, 2);		  /* of its former life */
	j.records[j.n - 1].event.at.us = 5000000; /* n3 has booted, too */
	j.records[j.n - 1].origin_incarnation = 2;
	check_clock(&j, 10, j.n - 1, 900000);
}

TEST(nothing)
{
	static struct journal j;
	static struct explain x;

	assert_int_equal(tell(&j, UINT16_MAX, 0, &x), -ENOENT);
	make_failover(&j);
	assert_int_equal(tell(&j, 5, 0, &x), -ENOENT);
}

/* An event without a failover is told with what that node did around it. */
TEST(around)
{
	static struct journal j;
	static struct explain x;

	memset(&j, 0, sizeof j);
	add(&j, 0, 1000, EVENT_STORE_FAILED);
	add(&j, 0, 2000, EVENT_STORE_RECOVERED);
	add(&j, 0, 9000, EVENT_NO_REALTIME);
	assert_int_equal(tell(&j, UINT16_MAX, j.records[0].number, &x), 0);
	assert_int_equal(x.n_steps, 2);
	assert_non_null(strstr(x.title, "around event 10"));
	check_order(&x);
}

/* n1 becomes deaf, and only itself knows since when. What it had missed before is another story. */
TEST(deaf)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	add_group(&j, 0, 1000, EVENT_GROUP_ONLINE);
	e = add(&j, 0, 5300, EVENT_NODE_SILENT);
	e->node = 1;
	e->arg[0] = 300000;
	e = add(&j, 1, 5400, EVENT_NODE_STALL_EXPIRED);
	e->node = 0;
	add(&j, 0, 7000, EVENT_NODE_HEARD)->node = 1;
	e = add(&j, 0, 10300, EVENT_NODE_SILENT);
	e->node = 1;
	e->arg[0] = 300000;
	add(&j, 0, 10330, EVENT_LEASE_REFUSED);
	e = add_group(&j, 1, 10340, EVENT_GROUP_PLACED);
	e->node = 2;
	e->arg[1] = 0;
	add_group(&j, 2, 10350, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_non_null(strstr(x.title, "group web failed over from n1 to n3 in 2"));
	assert_non_null(strstr(x.title, "n1 was unreachable"));
	assert_in_range(x.up_us - x.down_us, 19000, 21000);
}

/* A move by command begins with the command, whatever else was asked for before. */
TEST(move)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	add_group(&j, 0, 1000, EVENT_GROUP_ONLINE);
	add_view(&j, 1, 2000, EVENT_VIEW_PROPOSED); /* a node came */
	add_group(&j, 2, 3000, EVENT_REQUEST_RECEIVED)->arg[1] = 1;
	e = add_group(&j, 2, 3001, EVENT_REQUEST_ANSWERED);
	e->arg[1] = 1;
	e->arg[2] = ANSWER_ELSEWHERE;
	add_group(&j, 1, 5000, EVENT_REQUEST_RECEIVED)->arg[1] = 1;
	add_group(&j, 2, 5005, EVENT_REQUEST_RECEIVED)->arg[1] = 2;
	e = add_group(&j, 2, 5006, EVENT_REQUEST_ANSWERED);
	e->arg[1] = 2;
	e->arg[2] = ANSWER_BUSY;
	add_group(&j, 0, 5010, EVENT_GROUP_STOPPING);
	add_group(&j, 0, 5020, EVENT_GROUP_OFFLINE);
	e = add_group(&j, 1, 5030, EVENT_GROUP_PLACED);
	e->node = 1;
	e->arg[0] = CAUSE_ADMIN;
	e->arg[1] = NODE_NONE; /* it was taken from it before */
	add_group(&j, 1, 5031, EVENT_GROUP_STARTING);
	add_group(&j, 1, 5050, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_non_null(strstr(x.title, "group web moved from n1 to n2 in 50 ms"));
	assert_in_range(x.down_us, 9000, 10500); /* not yet while the command was answered */
	assert_in_range(x.up_us, 49000, 50500);
	assert_int_equal(x.n_evidence, 4); /* the command, but not the one that was refused */
	assert_int_equal(find(&x, 1, EVENT_GROUP_ONLINE)->record->number, 120);
	assert_int_equal(find(&x, 0, EVENT_GROUP_OFFLINE)->record->number, 90);
	check_order(&x);
}

/* A group that is new has no story before its first start. */
TEST(first_start)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	add(&j, 1, 1000, EVENT_CLUSTER_SUSPENDED);
	add(&j, 1, 2000, EVENT_CLUSTER_RESUMED);
	e = add_group(&j, 1, 90000, EVENT_GROUP_PLACED);
	e->node = 0;
	e->arg[0] = CAUSE_START;
	e->arg[1] = NODE_NONE;
	add_group(&j, 0, 90001, EVENT_GROUP_STARTING);
	add_group(&j, 0, 90080, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_string_equal(x.title, "group web started on n1 in 80 ms");
}

/* After the whole cluster was stopped it is where it was. */
TEST(started_again)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	add_group(&j, 0, 1000, EVENT_GROUP_ONLINE);
	add(&j, 1, 5000, EVENT_NODE_LEAVING)->node = 0;
	add_group(&j, 0, 5010, EVENT_GROUP_OFFLINE);
	e = add_group(&j, 1, 8000, EVENT_GROUP_PLACED);
	e->node = 0;
	e->arg[0] = CAUSE_LEAVE;
	e->arg[1] = 0;
	add_group(&j, 0, 8100, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_string_equal(x.title, "group web started again on n1 in 3.1 s: n1 was stopped");
}

/* All nodes say that one has stopped: it is told once. */
TEST(told_by_all)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	add_group(&j, 0, 1000, EVENT_GROUP_ONLINE);
	for (uint8_t n = 0; n < 3; n++)
		add(&j, n, 5000 + n, EVENT_NODE_LEAVING)->node = 0;
	e = add_group(&j, 1, 5100, EVENT_GROUP_PLACED);
	e->node = 1;
	e->arg[0] = CAUSE_LEAVE;
	e->arg[1] = 0;
	add_group(&j, 1, 5200, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_int_equal(x.n_evidence, 3);
	assert_non_null(strstr(x.evidence[0], "node n1 is being stopped"));
	assert_null(strstr(x.evidence[1], "node n1 is being stopped"));
}

static struct event *add_monitor(struct journal *j, double ms, enum event_id id, uint64_t monitor)
{
	struct event *e = add(j, 0, ms, id);

	e->node = 0;
	e->arg[0] = monitor;
	return e;
}

/* A restart in place did not help, so the group was moved away. */
TEST(monitor)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	e = add_group(&j, 1, 1000, EVENT_GROUP_PLACED);
	e->node = 0;
	e->arg[0] = CAUSE_START;
	e->arg[1] = NODE_NONE;
	add_group(&j, 0, 1010, EVENT_GROUP_ONLINE);
	add_monitor(&j, 30000, EVENT_MONITOR_CAUTION, 1); /* has nothing to do with it */
	add_monitor(&j, 60000, EVENT_MONITOR_CAUTION, 0);
	add_monitor(&j, 61000, EVENT_MONITOR_ERROR, 0);
	add_monitor(&j, 61000, EVENT_MONITOR_RESTART, 0)->group = 0;
	add_group(&j, 0, 61001, EVENT_GROUP_RESTARTING)->arg[0] = 0;
	add_group(&j, 0, 61100, EVENT_GROUP_ONLINE);
	add_monitor(&j, 62000, EVENT_MONITOR_ERROR, 0);
	add_monitor(&j, 62000, EVENT_MONITOR_FAILOVER, 0)->group = 0;
	e = add_group(&j, 1, 62010, EVENT_GROUP_PLACED);
	e->node = 2;
	e->arg[0] = CAUSE_MONITOR;
	e->arg[1] = 0;
	add_view(&j, 1, 500, EVENT_VIEW_PROPOSED); /* relates the clocks */
	add_view(&j, 0, 501, EVENT_VIEW_ACCEPTED);
	add_view(&j, 2, 501, EVENT_VIEW_ACCEPTED);
	add_group(&j, 2, 62100, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	check_order(&x);
	assert_non_null(strstr(
		x.title,
		"group web failed over from n1 to n3 in 2.1 s: a monitor reported an error"));
	assert_int_equal(x.steps[0].record->event.id, EVENT_MONITOR_CAUTION);
	assert_string_equal(x.steps[0].what, "check failed: http");
	assert_string_equal(find(&x, 0, EVENT_MONITOR_RESTART)->what, "restart by monitor: http");
	assert_string_equal(find(&x, 0, EVENT_GROUP_RESTARTING)->what, "group restarting");
	(void)find(&x, 0, EVENT_MONITOR_FAILOVER);
	(void)find(&x, 2, EVENT_GROUP_ONLINE);
	for (size_t i = 0; i < x.n_steps; i++)
		assert_int_not_equal(x.steps[i].record->number, j.records[2].number);
	assert_non_null(strstr(x.evidence[0], "monitor http reports a failure on n1"));
}

/* A restart in place that helped is a story of its own, unless there is a failover to tell. */
TEST(restart)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	e = add_group(&j, 0, 1000, EVENT_GROUP_PLACED);
	e->arg[0] = CAUSE_START;
	e->arg[1] = NODE_NONE;
	add_group(&j, 0, 1010, EVENT_GROUP_ONLINE);
	add_monitor(&j, 61000, EVENT_MONITOR_ERROR, 0);
	add_monitor(&j, 61000, EVENT_MONITOR_RESTART, 0)->group = 0;
	add_group(&j, 0, 61050, EVENT_RESOURCE_STOPPING)->resource = 0;
	add_group(&j, 0, 61125, EVENT_GROUP_ONLINE);
	add_monitor(&j, 62000, EVENT_MONITOR_NORMAL, 0);
	add_monitor(&j, 99000, EVENT_MONITOR_NORMAL, 1);
	for (int ask = 0; ask < 3; ask++) { /* by group, by its error, by the restart itself */
		uint64_t number = ask ? j.records[1 + ask].number : 0;

		assert_int_equal(tell(&j, ask ? UINT16_MAX : 0, number, &x), 0);
		check_order(&x);
		assert_string_equal(
			x.title, "group web was restarted on n1 in 125 ms: monitor http reported "
				 "an error");
		assert_string_equal(x.steps[0].what, "monitor reports an error: http");
		assert_string_equal(x.steps[x.n_steps - 1].what, "group online");
	}
	assert_int_equal(tell(&j, UINT16_MAX, j.records[7].number, &x), 0); /* did nothing */
	assert_non_null(strstr(x.title, "around event 80"));
}

/* Nobody may have it: the story ends with why. A later placement makes it history. */
TEST(blocked)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	e = add_group(&j, 1, 1000, EVENT_GROUP_PLACED);
	e->node = 0;
	e->arg[0] = CAUSE_START;
	e->arg[1] = NODE_NONE;
	add_group(&j, 0, 1010, EVENT_GROUP_ONLINE);
	e = add(&j, 1, 50300, EVENT_NODE_SILENT);
	e->node = 0;
	e->arg[0] = 300000;
	e = add_group(&j, 1, 50310, EVENT_GROUP_PLACED);
	e->node = NODE_NONE;
	e->arg[1] = 0;
	e = add_group(&j, 1, 50311, EVENT_GROUP_BLOCKED);
	e->arg[0] = GROUP_BLOCK_MANUAL;
	for (int by_number = 0; by_number < 2; by_number++) {
		assert_int_equal(tell(&j, 0, by_number ? j.records[4].number : 0, &x), 0);
		check_order(&x);
		assert_string_equal(
			x.title,
			"group web is not started: its failover is manual. Before, it ran on n1");
		assert_string_equal(x.steps[0].what, "last heartbeat from n1");
		assert_string_equal(x.steps[x.n_steps - 1].what, "group not started");
		assert_non_null(strstr(x.evidence[x.n_evidence - 1], "manual"));
	}
	e = add_group(&j, 1, 90000, EVENT_GROUP_PLACED);
	e->node = 2;
	e->arg[0] = CAUSE_ADMIN;
	e->arg[1] = NODE_NONE;
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_non_null(strstr(x.title, "by command"));
}

/* A server was stopped in good order: that is the cause, not a silence. */
TEST(orderly_stop)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	memset(&j, 0, sizeof j);
	add_group(&j, 0, 1010, EVENT_GROUP_ONLINE);
	e = add(&j, 1, 5000, EVENT_REQUEST_RECEIVED);
	e->node = 0;
	e->arg[0] = REQUEST_NODE_STOP;
	e = add(&j, 1, 5001, EVENT_NODE_LEAVING);
	e->node = 0;
	e = add_group(&j, 1, 5010, EVENT_GROUP_PLACED);
	e->node = 1;
	e->arg[0] = CAUSE_LEAVE;
	e->arg[1] = 0;
	add_group(&j, 1, 5050, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	check_order(&x);
	assert_non_null(strstr(x.title, "n1 was stopped"));
	assert_string_equal(x.steps[0].what, "node is stopping");
	(void)find(&x, 1, EVENT_GROUP_ONLINE);
}

static struct event *add_fence(struct journal *j, uint8_t origin, double ms, enum event_id id)
{
	struct event *e = add(j, origin, ms, id);

	e->node = 0;
	return e;
}

/* The lost owner is fenced: its steps are part of the story, a failed try is evidence. */
TEST(fenced)
{
	static struct journal j;
	static struct explain x;
	struct event *e;

	make_failover(&j);
	add_fence(&j, 1, 100310, EVENT_FENCE_ORDERED)->arg[0] = 1;
	add_fence(&j, 1, 100311, EVENT_FENCE_STARTED)->arg[0] = 1;
	e = add_fence(&j, 1, 100330, EVENT_FENCE_FAILED);
	e->arg[0] = e->arg[1] = 1;
	strcpy(e->text, "bmc1: no answer");
	add_fence(&j, 1, 100370, EVENT_FENCE_CONFIRMED)->arg[0] = 2;
	add_fence(&j, 1, 100371, EVENT_FENCE_CONFIRMED)->node = 2; /* another node's */
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	check_order(&x);
	assert_string_equal(find(&x, 1, EVENT_FENCE_ORDERED)->what, "fencing ordered");
	assert_string_equal(find(&x, 1, EVENT_FENCE_FAILED)->what, "fencing attempt failed");
	assert_string_equal(find(&x, 1, EVENT_FENCE_CONFIRMED)->what, "confirmed off");
	for (size_t i = 0, n = 0; i < x.n_steps; i++) {
		n += x.steps[i].record->event.id == EVENT_FENCE_CONFIRMED;
		assert_true(n < 2);
	}
	for (size_t i = 0; i < x.n_evidence; i++)
		if (strstr(x.evidence[i], "bmc1: no answer"))
			return;
	fail_msg("the failed try is no evidence");
}

/* What is known of an order that has not ended. */
TEST(fence_story)
{
	static struct journal j;
	struct explain_source source = {.records = j.records, .names = &names};
	struct explain_fence f;
	struct event *e;

	memset(&j, 0, sizeof j);
	add_fence(&j, 1, 1000, EVENT_FENCE_STARTED);
	add_fence(&j, 1, 1100, EVENT_FENCE_FAILED);
	add_fence(&j, 1, 1200, EVENT_FENCE_CONFIRMED);
	source.n = j.n;
	explain_fence(&source, 0, &f); /* it has ended */
	assert_int_equal(f.since_wall_us, 0);
	assert_string_equal(f.failed, "");
	add_fence(&j, 1, 5000, EVENT_FENCE_ORDERED);
	add_fence(&j, 1, 5001, EVENT_FENCE_STARTED);
	add_fence(&j, 2, 5002, EVENT_FENCE_FAILED)->node = 1;
	for (uint64_t try = 1; try <= 2; try++) {
		e = add_fence(&j, 1, 6000 + (double)try, EVENT_FENCE_FAILED);
		e->arg[0] = 1;
		e->arg[1] = try;
		e->arg[2] = 20000000;
		strcpy(e->text, "bmc1: no answer");
	}
	source.n = j.n;
	explain_fence(&source, 0, &f);
	assert_int_equal(f.since_wall_us, clocks[0].wall_us + 5000000);
	assert_int_equal(f.failed_wall_us, clocks[0].wall_us + 6002000);
	assert_string_equal(f.failed, "level 1, attempt 2, after 20 s: bmc1: no answer");
	explain_fence(&source, 2, &f);
	assert_int_equal(f.since_wall_us, 0);
	add_fence(&j, 1, 7000, EVENT_FENCE_BY_PERSON);
	source.n = j.n;
	explain_fence(&source, 0, &f);
	assert_string_equal(f.failed, "");
}

/* Many events in the window: bounded, no overrun. */
TEST(bounded)
{
	static struct journal j;
	static struct explain x;

	memset(&j, 0, sizeof j);
	for (int i = 0; i < 110; i++)
		add_group(&j, 0, 100200 + i, EVENT_RESOURCE_RETRY);
	add_group(&j, 1, 100310, EVENT_GROUP_PLACED)->node = 0;
	add_group(&j, 0, 100420, EVENT_GROUP_ONLINE);
	assert_int_equal(tell(&j, 0, 0, &x), 0);
	assert_int_equal(x.n_steps, EXPLAIN_STEPS_MAX);
}
