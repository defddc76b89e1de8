/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keeper of a PostgreSQL (docs/postgres.md), without a server. */
#include "postgres/jobs.h"
#include "postgres/primary.h"
#include "tests/unit/test.h"
#include "util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

/* ---- rules U21 and U22: a primary, its standby and the cluster, which act in any order ---- */

struct world {
	uint64_t chance;
	ha_time now;
	struct primary p;
	/* the server */
	uint64_t own, acknowledged, theirs;
	bool streams, told, flag; /* commits are to wait: as sessions know it; the checkpointer */
	struct primary_facts answer, seen;
	bool proving;
	/* the cluster */
	bool there, in_row, said_in_sync;
	uint32_t change, word, clearance;
	unsigned int joined, went_on;
};

static unsigned int draw(struct world *w, unsigned int n)
{
	w->chance = w->chance * 6364136223846793005ULL + 1442695040888963407ULL;
	return (unsigned int)(w->chance >> 33) % n;
}

static void move_server(struct world *w, bool faults)
{
	switch (draw(w, 8)) {
	case 0:
		w->own++;
		break;
	case 1:
		w->theirs = w->streams ? w->own - (draw(w, 2) && w->own > w->theirs) : w->theirs;
		break;
	case 2:
		w->told = w->p.waits;
		break;
	case 3:
		w->flag = draw(w, 8) ? w->flag : w->told;
		break;
	case 4:
		w->streams = !faults || (draw(w, 30) ? w->streams : !w->streams);
		w->there = !faults || (draw(w, 60) ? w->there : !w->there);
		break;
	case 5:
		w->answer = (struct primary_facts){.asked = w->now,
						   .own = w->own,
						   .theirs = w->streams ? w->theirs : 0,
						   .in_force = w->told,
						   .timeout_us = USEC_PER_SEC};
		break;
	default:
		w->seen = w->answer;
		break;
	}
	if (!w->flag)
		w->acknowledged = w->own;
	else if (w->theirs > w->acknowledged)
		w->acknowledged = w->theirs;
}

/* As postgres/keeper.c drives it. */
static void move_keeper(struct world *w)
{
	if (w->clearance == w->change && primary_may_go_on(&w->p)) {
		w->went_on += !w->p.allowed;
		primary_go_on(&w->p);
	}
	w->seen.there = w->there;
	primary_look(&w->p, &w->seen);
	w->proving = w->p.waits && w->seen.in_force && (w->proving || primary_needs_proof(&w->p));
	if (w->proving && w->told && !draw(w, 10)) {
		w->flag = true;
		w->proving = false;
		primary_proven(&w->p, w->now);
	}
	w->change += w->p.in_sync != w->said_in_sync;
	w->joined += w->p.in_sync && !w->said_in_sync;
	w->said_in_sync = w->p.in_sync;
}

/* The row is of some report, and its clearance may come late. */
static void move_cluster(struct world *w)
{
	if (!draw(w, 10)) {
		w->word = w->change;
		w->in_row = w->said_in_sync && w->there;
	}
	if (!draw(w, 10) && !w->in_row)
		w->clearance = w->word;
}

static void play(struct world *w, unsigned int steps, bool faults)
{
	while (steps--) {
		w->now = ha_time_add(w->now, 1 + draw(w, 10000));
		move_server(w, faults);
		if (draw(w, 2))
			move_keeper(w);
		move_cluster(w);
		if (w->in_row || w->p.in_sync)
			assert_true(w->theirs >= w->acknowledged && w->flag);
	}
}

TEST(never_less_than_acknowledged)
{
	unsigned int joined = 0, went_on = 0;

	for (uint64_t seed = 1; seed <= 300; seed++) {
		struct world w = {.chance = seed,
				  .now = {1},
				  .own = 1,
				  .theirs = 1,
				  .told = true,
				  .flag = true,
				  .there = true,
				  .in_row = seed % 2,
				  .said_in_sync = seed % 2,
				  .change = 1};

		w.seen = w.answer = (struct primary_facts){
			.asked = w.now, .own = 1, .in_force = true, .timeout_us = USEC_PER_SEC};
		primary_begin(&w.p, w.in_row, w.now);
		play(&w, 20000, true);
		play(&w, 4000, false); /* never none: it is protected again */
		assert_true(w.p.in_sync && w.p.followed && !primary_is_frozen(&w.p));
		joined += w.joined;
		went_on += w.went_on;
	}
	assert_true(joined > 1000 && went_on > 1000);
}

static void look(struct primary *p, uint64_t ms, uint64_t own, uint64_t theirs)
{
	primary_look(p, &(struct primary_facts){.asked = {ms * USEC_PER_MSEC},
						.own = own,
						.theirs = theirs,
						.in_force = true,
						.there = true,
						.timeout_us = 3 * USEC_PER_SEC});
}

TEST(patience)
{
	struct primary p;

	primary_begin(&p, true, HA_TIME_ZERO);
	look(&p, 900, 10, 0);
	assert_true(p.in_sync && !p.followed); /* the former primary is still starting */
	look(&p, 2000, 10, 10);
	assert_true(p.in_sync && p.followed);
	look(&p, 2200, 11, 0);
	assert_true(p.in_sync); /* a server that dies says this last */
	look(&p, 2240, 11, 10);
	look(&p, 5200, 12, 10);
	assert_true(p.in_sync);
	look(&p, 5600, 12, 10); /* it hangs */
	assert_true(primary_is_frozen(&p) && p.waits);
	primary_go_on(&p);
	look(&p, 5700, 13, 10);
	assert_false(primary_is_frozen(&p) || p.waits);
}

/* ---- rule U24 ---- */

TEST(what_a_standby_needs)
{
	static const struct {
		enum data_state state;
		uint32_t timeline;
		uint64_t own, fork;
		bool at_end, chosen;
		enum job_verdict verdict;
	} cases[] = {
		{DATA_WHOLE, 3, 150, 0, true, false, VERDICT_STREAM},
		{DATA_WHOLE, 3, 50, 0, false, false, VERDICT_STREAM}, /* it may have more */
		{DATA_WHOLE, 3, 50, 0, true, false, VERDICT_COPY},
		{DATA_WHOLE, 2, 150, 150, true, false, VERDICT_STREAM},
		{DATA_WHOLE, 2, 150, 150, false, false, VERDICT_LATER},
		{DATA_WHOLE, 2, 151, 150, true, false, VERDICT_REWIND},
		{DATA_WHOLE, 4, 150, 0, true, false, VERDICT_KEEP},
		{DATA_WHOLE, 3, 150, 0, true, true, VERDICT_KEEP},
		{DATA_FORKED, 3, 150, 0, true, false, VERDICT_COPY},
		{DATA_AHEAD, 2, 150, 150, true, false, VERDICT_KEEP},
		{DATA_FOREIGN, 3, 150, 0, true, false, VERDICT_KEEP},
		{DATA_COPYING, 3, 0, 0, false, true, VERDICT_COPY},
		{DATA_REWOUND, 3, 0, 0, false, false, VERDICT_STREAM},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_int_equal(job_verdict_of(&(struct comparison){
					 .state = cases[i].state,
					 .chosen_anew = cases[i].chosen,
					 .timeline = cases[i].timeline,
					 .their_timeline = 3,
					 .their_start = 100,
					 .fork = cases[i].fork,
					 .seen = {.at_end = cases[i].at_end, .own = cases[i].own}}),
				 cases[i].verdict);
	assert_int_equal(data_history_end("1\t0/60\twhy\n\n2\t1/A0\twhy\n", 2), 0x1000000a0);
	assert_int_equal(data_history_end("1\t0/60\twhy\n", 2), 0);
	assert_int_equal(data_history_end("1\t0/60\twhy\n4\t0/90\twhy\n", DATA_PARENT), 0x90);
}

/* ---- rule U20 ---- */

static void make_file(const char *name)
{
	_cleanup_close_ int fd = open("next", O_WRONLY | O_CREAT, 0600);

	assert_true(fd >= 0);
	assert_int_equal(rename("next", name), 0);
}

static enum data_state state_as(uint32_t id, const char *other)
{
	struct data data = {.path = "./main", .id = id};

	data_look(&data);
	data_meet(&data, other);
	return data.note.state;
}

TEST(note)
{
	static const char label[] = "BACKUP FROM: primary\nLABEL: " DATA_LABEL "\n";
	char folder[] = "/tmp/holdfast-test-XXXXXX", kept[PATH_MAX];
	struct data data = {.path = "./main", .id = 7};

	assert_non_null(mkdtemp(folder));
	assert_true(chdir(folder) == 0 && mkdir("main", 0700) == 0 &&
		    mkdir("main/global", 0700) == 0);
	make_file("main/global/pg_control");
	assert_int_equal(state_as(7, "n2"), DATA_FOREIGN);
	data_meet(&data, "n2");
	assert_int_equal(data_mark(&data, DATA_WHOLE), 0);
	assert_int_equal(state_as(7, "n2"), DATA_FOREIGN); /* it has run by itself */
	assert_int_equal(data_make_standby(&data), 0);
	assert_int_equal(state_as(7, "n2"), DATA_WHOLE);
	assert_int_equal(state_as(8, "n2"), DATA_FOREIGN);
	assert_int_equal(state_as(7, "n3"), DATA_AHEAD);
	make_file("main/global/pg_control"); /* of a backup */
	assert_int_equal(state_as(7, "n2"), DATA_FOREIGN);
	assert_int_equal(data_mark(&data, DATA_WHOLE), 0);
	make_file("main/backup_label"); /* of one that was written into the files that are there */
	assert_int_equal(state_as(7, "n2"), DATA_FOREIGN);
	assert_int_equal(data_mark(&data, DATA_AHEAD), 0); /* it was chosen */
	assert_int_equal(state_as(7, "n2"), DATA_AHEAD);
	assert_int_equal(data_mark(&data, DATA_COPYING), 0);
	assert_int_equal(state_as(7, "n2"), DATA_COPYING);
	make_file("main/global/pg_control"); /* of one in the place of half a copy */
	assert_int_equal(state_as(7, "n2"), DATA_FOREIGN);
	assert_int_equal(file_put("main/backup_label", label, strlen(label), NULL), 0);
	assert_int_equal(state_as(7, "n2"), DATA_COPYING);
	assert_false(data_is_empty(&data)); /* though it has no PG_VERSION */
	assert_int_equal(data_remove(&data), 0);
	assert_true(data_is_empty(&data));
	assert_int_equal(state_as(7, "n2"), DATA_COPYING);
	assert_int_equal(data_put_aside(&data, kept), 0);
	assert_int_equal(rmdir(kept), 0);
	assert_int_equal(data_remove(&(struct data){.path = folder}), 0);
	assert_int_equal(rmdir(folder), 0);
}

TEST(lines_of_people_stay)
{
	_cleanup_free_ char *first = server_put_block("local all all peer\n", "host a\n");
	_cleanup_free_ char *above = NULL, *second = NULL;

	assert_true(asprintf(&above, "host all all all reject\n%s", first) > 0);
	second = server_put_block(above, "host b\n");
	assert_string_equal(second, "# Holdfast writes the next lines\nhost b\n"
				    "# End of the lines of Holdfast\n"
				    "host all all all reject\nlocal all all peer\n");
}

/* ---- between agent and keeper ---- */

TEST(messages)
{
	const struct postgres_clearance clearance = {.other = "n2",
						     .theirs = {"10.0.0.2", "fd00::2"},
						     .ours = {"10.0.0.1"},
						     .secret = "00ff",
						     .chosen = UINT32_MAX,
						     .go_on = true};
	struct postgres_report report = {
		.copy = COPY_OLD, .behind_bytes = -1, .problem = "two\nlines"};
	char folder[] = "/tmp/holdfast-test-XXXXXX";
	_cleanup_close_ int listener = -1, agent = -1, keeper = -1;
	struct postgres_clearance heard;
	json_t *json = NULL;

	assert_true(mkdtemp(folder) && chdir(folder) == 0 && mkdir(POSTGRES_FOLDER, 0700) == 0);
	assert_int_equal(postgres_connect(folder, "db"), -ENOENT);
	listener = postgres_listen(folder, "db");
	agent = postgres_connect(folder, "db");
	keeper = accept(listener, NULL, NULL);
	assert_int_equal(postgres_receive(keeper, &json), -EAGAIN);
	assert_int_equal(postgres_send(agent, postgres_clearance_to_json(&clearance)), 0);
	assert_int_equal(postgres_receive(keeper, &json), 0);
	assert_int_equal(postgres_report_from_json(json, &report), -EINVAL);
	assert_int_equal(postgres_clearance_from_json(json, &heard), 0);
	assert_true(heard.go_on && !heard.old && heard.chosen == UINT32_MAX);
	assert_string_equal(heard.theirs[1], "fd00::2");
	json_decref(json);
	assert_int_equal(postgres_send(keeper, postgres_report_to_json(&report)), 0);
	(void)close(TAKE_FD(keeper));
	assert_int_equal(postgres_receive(agent, &json), 0);
	assert_int_equal(postgres_report_from_json(json, &report), 0);
	assert_string_equal(report.problem, "two?lines");
	json_decref(json);
	assert_int_equal(postgres_receive(agent, &json), -ECONNRESET);
	assert_true(data_remove(&(struct data){.path = folder}) == 0 && rmdir(folder) == 0);
}
