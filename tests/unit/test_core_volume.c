/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A replicated volume on two of three nodes (docs/volumes.md): who is given it, when writes go on
 * without the other copy, and what happens with old data. DRBD is a few lines here; the simulator
 * has it as it is.
 */
#include "tests/unit/core_groups.h"

#define BOTH 3

/* What DRBD has of the volume, beside what the world says: the resource runs, the node lives. */
struct drbd {
	bool cut;	       /* the network between the copies */
	bool whole[2], old[2]; /* by its metadata; it says that it is old */
	uint8_t making;	       /* not 0: it has got so far */
	bool alone[2], ahead[2];
	bool left[2]; /* promoted, though it was stopped: that could not be done */
	bool serves;  /* this site has it in use, not another one */
	struct copy_report said[2];
};
static struct drbd drbd;

static bool lives(const struct world *w, uint8_t i)
{
	return w->core[i] && !w->dead[i];
}

static bool connected(const struct world *w)
{
	return !drbd.cut && lives(w, 0) && lives(w, 1) && w->leave[0].link && w->leave[1].link &&
	       (drbd.whole[0] || drbd.whole[1]);
}

static struct copy_report kernel_of(const struct world *w, uint8_t i)
{
	bool link = connected(w), promoted = w->running[i][0] || drbd.left[i];
	node_mask other = node_bit(1U - i);

	return (struct copy_report){
		.copy = drbd.making	? drbd.making
			: drbd.whole[i] ? COPY_WHOLE
			: drbd.old[i]	? COPY_OLD
					: COPY_PARTIAL,
		.ahead = drbd.ahead[i],
		.serves = drbd.serves,
		.frozen = promoted && !link && !drbd.alone[i],
		.change = drbd.said[i].change,
		.leave = w->leave[i].number,
		.connected = link ? other : 0,
		.in_sync = link ? other : 0,
		.promoted = (promoted ? node_bit(i) : 0) |
			    (link && (w->running[1 - i][0] || drbd.left[1 - i]) ? other : 0),
		.wall_s = 1000 + w->now.us / SECOND,
	};
}

/* One change of what its kernel has, by what it may do. */
static void work(struct world *w, uint8_t i)
{
	struct copy_report now;

	if (!lives(w, i)) {
		drbd.alone[i] = false;
		memset(&w->leave[i], 0, sizeof w->leave[i]);
		memset(&drbd.said[i], 0, sizeof drbd.said[i]);
		return;
	}
	if (connected(w)) { /* the one that went on alone is copied at once */
		drbd.whole[0] = drbd.whole[1] = true;
		drbd.alone[0] = drbd.alone[1] = drbd.ahead[0] = drbd.ahead[1] = false;
	} else if (w->running[i][0] &&
		   ((w->leave[i].go_on && w->leave[i].change == drbd.said[i].change) ||
		    (w->alone[i] && !drbd.said[i].promoted))) {
		drbd.alone[i] = drbd.ahead[i] = true;
	}
	now = kernel_of(w, i);
	if (memcmp(&now, &drbd.said[i], offsetof(struct copy_report, wall_s)) == 0 && now.change)
		return;
	now.leave = drbd.said[i].leave; /* what is new besides? */
	now.change += !now.change ||
		      memcmp(&now, &drbd.said[i], offsetof(struct copy_report, wall_s)) != 0;
	now.leave = w->leave[i].number;
	drbd.said[i] = now;
	if (!w->frozen[i])
		step(w, i, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = now});
}

static void run(struct world *w, uint64_t us)
{
	for (uint64_t at = 0; at < us; at += 500) {
		run_until(w, 500, NULL);
		work(w, 0);
		work(w, 1);
	}
}

/* Resource 0 promotes the volume, 1 is on it. Node 2 has no copy. */
static struct world *make(uint8_t n)
{
	struct world *w = world_new(n, n == 3);
	struct core_config *c = &w->config;

	memset(&drbd, 0, sizeof drbd);
	drbd.whole[0] = drbd.whole[1] = true;
	c->resources[0].address = false;
	c->n_volumes = 1;
	c->volumes[0] = (struct core_volume_config){.name = "db", .copies = BOTH, .id = 1};
	return w;
}

static struct world *begin(uint8_t n)
{
	struct world *w = make(n);

	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 0);
	return w;
}

static struct core_volume_info info_at(const struct world *w, uint8_t node)
{
	struct core_volume_info info;

	core_volume_info(w->core[node], 0, &info);
	return info;
}

static node_mask current(const struct world *w)
{
	return info_at(w, 2 % w->n).intent.current;
}

static uint8_t promote(struct world *w, uint8_t target)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = REQUEST_VOLUME_PROMOTE;
	e.request.target = target;
	e.request.value = 77;
	w->last_answer = ANSWER_NONE;
	step(w, w->dead[2 % w->n] ? 0 : 2 % w->n, &e);
	run(w, SECOND / 2);
	return w->last_answer;
}

/* Its kernels go on meanwhile, other than by command(). */
static void move(struct world *w, uint8_t target, uint64_t us)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = REQUEST_GROUP_MOVE;
	e.request.target = target;
	step(w, 0, &e);
	run(w, us);
}

TEST(both_complete)
{
	struct world *w = begin(3);

	assert_int_equal(current(w), BOTH);
	assert_int_equal(info_at(w, 2).complete, BOTH);
	assert_int_equal(info_at(w, 2).intent.by, 0);
	assert_string_equal(copy_state_to_string(info_at(w, 2).on[1].copy), "whole");
	assert_false(drbd.alone[0]);
	move(w, 1, SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_false(w->alone[1]); /* nobody had to be asked */
	assert_int_equal(current(w), BOTH);
	world_free(w);
}

/* U4: writes go on without the other copy when the row says so; with it when it is back. */
TEST(a_copy_is_lost)
{
	struct world *w = begin(3);

	assert_int_equal(w->seen[EVENT_VOLUME_COPY_LOST], 0);
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_int_equal(current(w), 1);
	assert_true(drbd.alone[0]);
	assert_int_equal(w->seen[EVENT_VOLUME_COPY_LOST], 1);
	assert_int_equal(w->last[EVENT_VOLUME_COPY_LOST].arg[1], 2);
	assert_true(info_at(w, 2).intent.lost_s >= 1000);
	assert_int_equal(command(w, REQUEST_GROUP_MOVE, 1, 0), ANSWER_OLD_COPY);
	drbd.cut = false;
	run(w, SECOND / 10);
	assert_int_equal(current(w), BOTH);
	assert_int_equal(w->seen[EVENT_VOLUME_COMPLETE], 1);
	world_free(w);
}

/* It was brought up to date while nobody had the volume: it is as good as the other one. */
TEST(mended_while_stopped)
{
	struct world *w = begin(3);

	drbd.cut = true;
	run(w, SECOND / 10);
	assert_int_equal(command(w, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	run(w, SECOND / 10);
	assert_int_equal(current(w), 1);
	drbd.cut = false;
	run(w, SECOND / 10);
	assert_int_equal(current(w), BOTH);
	assert_int_equal(command(w, REQUEST_GROUP_START, 1, 0), ANSWER_ACCEPTED);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* One after the other: not the second one before the first has its data again. */
TEST(rolling_reboots)
{
	struct world *w = begin(3);

	drbd.cut = true;
	run(w, SECOND / 10);
	assert_int_equal(command(w, REQUEST_NODE_REBOOT, 0, 0), ANSWER_OLD_COPY);
	drbd.cut = false;
	run(w, SECOND / 10);
	assert_int_equal(command(w, REQUEST_NODE_REBOOT, 0, 0), ANSWER_ACCEPTED);
	world_free(w);
}

/* U6: the disk of n2 never says that it has the row. n1 is tried, and refuses. */
TEST(start_does_not_wait_for_ever)
{
	struct world *w = begin(3);

	w->disk_slow[2] = true;
	w->broken[1] = 1;
	power_off(w, 0);
	run(w, SECOND);
	assert_int_equal(w->running[1][0], false);
	run(w, w->config.resources[0].start_timeout_us);
	assert_false(w->alone[1]);
	assert_true(w->seen[EVENT_RESOURCE_START_FAILED] > 0);
	world_free(w);
}

/* U4a: not before it is on the disks of a majority. */
TEST(not_before_the_disks)
{
	struct world *w = begin(3);

	w->disk_slow[1] = w->disk_slow[2] = true;
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_int_equal(current(w), 1);
	assert_false(drbd.alone[0]);
	assert_int_equal(w->seen[EVENT_VOLUME_WAITS], 0);
	run(w, 10 * SECOND);
	assert_int_equal(w->seen[EVENT_VOLUME_WAITS], 1);
	w->disk_slow[1] = false;
	disk_done(w, 1);
	run(w, SECOND / 10);
	assert_true(drbd.alone[0]);
	world_free(w);
}

/* Also while the cluster is in maintenance mode. */
TEST(maintenance_mode)
{
	struct world *w = begin(3);

	assert_int_equal(command(w, REQUEST_CLUSTER_SUSPEND, NODE_NONE, 0), ANSWER_ACCEPTED);
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_true(drbd.alone[0]);
	world_free(w);
}

/* U6: the owner has lost its power. */
TEST(promoted_alone)
{
	struct world *w = begin(3);

	power_off(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_true(w->alone[1] && !w->by_force[1]);
	assert_int_equal(current(w), 2);
	boot(w, 0); /* it is brought up to date */
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(current(w), BOTH);
	world_free(w);
}

/* U23: the copies of a database are never connected before one is promoted. */
TEST(database)
{
	struct world *w = make(3);

	w->config.volumes[0].database = true;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run(w, 3 * SECOND);
	assert_int_equal(command(w, REQUEST_GROUP_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	run(w, SECOND);
	drbd.cut = true;
	run(w, SECOND);
	assert_int_equal(command(w, REQUEST_GROUP_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 0);
	assert_false(w->alone[0]);	 /* the other one is there, in the row and whole */
	assert_int_equal(current(w), 1); /* it has not followed */
	drbd.cut = false;
	run(w, SECOND);
	assert_int_equal(current(w), BOTH);
	power_off(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_true(w->alone[1]);
	assert_int_equal(current(w), 2);
	world_free(w);
}

/* U10: the next owner does not wait for a stop that fails, but for the end of one that succeeds. */
TEST(a_stop_fails)
{
	struct world *w = begin(3);

	drbd.left[0] = true;
	move(w, 1, w->config.timeout_us);
	assert_false(w->running[0][0] || w->running[1][0]);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_true(w->alone[1]);
	drbd.left[0] = false;
	run(w, SECOND);
	assert_int_equal(current(w), BOTH);

	drbd.left[1] = true;
	move(w, 0, w->config.timeout_us);
	drbd.left[1] = false;
	run(w, SECOND);
	assert_int_equal(place(w, 0), 0);
	assert_false(w->alone[0]);
	world_free(w);
}

/* A volume that is being made in a running cluster is none that has lost its data. */
TEST(new_one_is_being_made)
{
	struct world *w = make(3);
	static const uint8_t steps[] = {COPY_NONE, COPY_FAILED, COPY_PARTIAL};
	const struct core_config with = w->config;

	drbd.making = COPY_NONE;
	w->config.n_groups = w->config.n_resources = w->config.n_volumes = 0;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run_until(w, 3 * SECOND, NULL);
	w->config = with;
	for (uint8_t i = 0; i < w->n; i++) {
		struct core_config mine = with;
		struct core *c;

		mine.self = i;
		assert_int_equal(core_reconfigure(w->core[i], &mine, &c), 0);
		core_free(w->core[i]);
		w->core[i] = c;
	}
	for (size_t i = 0; i < sizeof steps; i++) {
		drbd.making = steps[i];
		run(w, SECOND);
		assert_int_equal(place(w, 0), -1);
		assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_UNCHECKED);
	}
	drbd.making = 0;
	assert_int_equal(w->last[EVENT_GROUP_BLOCKED].arg[0], 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* U5: n0 went on alone, and is gone: the data on n1 are old. */
TEST(old_data_block)
{
	struct world *w = begin(3);

	drbd.cut = true;
	run(w, SECOND / 10);
	power_off(w, 0);
	drbd.cut = false;
	run(w, SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_DATA);
	assert_int_equal(w->last[EVENT_GROUP_BLOCKED].arg[0], GROUP_BLOCK_DATA);
	assert_int_equal(command(w, REQUEST_GROUP_START, 1, 0), ANSWER_OLD_COPY);
	boot(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(current(w), BOTH);
	world_free(w);
}

/* U12: by command it is used all the same. */
TEST(old_data_by_command)
{
	struct world *w = begin(3);

	assert_int_equal(promote(w, 2), ANSWER_BAD_TARGET);
	assert_int_equal(promote(w, 1), ANSWER_NOTHING_TO_DO);
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_int_equal(promote(w, 1), ANSWER_ELSEWHERE);
	power_off(w, 0);
	drbd.whole[1] = false;
	drbd.old[1] = true;
	run(w, SECOND);
	assert_int_equal(promote(w, 0), ANSWER_TARGET_DOWN);
	assert_int_equal(promote(w, 1), ANSWER_ACCEPTED);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_true(w->alone[1] && w->by_force[1]);
	assert_int_equal(info_at(w, 2).intent.lost_s >= 77, true);
	assert_int_equal(w->seen[EVENT_VOLUME_OLD_COPY], 1);
	world_free(w);
}

/* U6: it could not be promoted, so nothing was written, and the other copy is as good as before. */
TEST(row_is_as_before)
{
	struct world *w = begin(3);

	w->broken[1] = 1;
	w->config.startup_wait_us = 0;
	power_off(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(current(w), BOTH);
	boot(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* U6: it was promoted for a moment only, and the kernel had not told of it: it may have written. */
TEST(used_for_a_moment)
{
	struct world *w = begin(3);

	w->config.startup_wait_us = 0;
	power_off(w, 0);
	for (int i = 0; i < 2000 && !w->running[1][0]; i++) {
		work(w, 1);
		run_until(w, 500, NULL);
	}
	assert_true(w->running[1][0]);
	command(w, REQUEST_GROUP_STOP, NODE_NONE, 0);
	for (int i = 0; i < 200 && w->running[1][0]; i++)
		run_until(w, 500, NULL);
	assert_false(w->running[1][0] || drbd.said[1].promoted);
	run(w, SECOND);
	assert_int_equal(current(w), 2);
	world_free(w);
}

/* The rows outlive all agents (P5). */
TEST(rows_are_on_disk)
{
	struct world *w = begin(3);

	drbd.cut = true;
	run(w, SECOND / 10);
	for (uint8_t i = 0; i < 3; i++)
		power_off(w, i);
	run(w, SECOND / 10);
	for (uint8_t i = 1; i < 3; i++)
		boot(w, i);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_DATA);
	boot(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* Nodes that fence each other. */
static struct world *fenced_with(uint8_t n, bool reboot)
{
	struct world *w = make(n);
	struct core_config *c = &w->config;

	c->takeover = TAKEOVER_FENCE;
	c->fence_tie = true;
	c->fence_reboot = reboot;
	c->fence_retry_wait_us = SECOND;
	w->strict = true;
	for (uint8_t i = 0; i < n; i++) {
		c->nodes[i].n_fence_levels = 1;
		c->nodes[i].fence_timeout_us[0] = SECOND;
		boot(w, i);
	}
	w->device_us = 1000;
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 0);
	return w;
}

static struct world *fenced(uint8_t n)
{
	return fenced_with(n, false);
}

/* X15: n0 went on alone, and loses its power. n1 can do nothing but switch it on. */
TEST(the_newest_has_no_power)
{
	struct world *w = fenced_with(2, true);

	drbd.cut = true;
	run(w, SECOND / 10);
	assert_int_equal(current(w), 1);
	power_off(w, 0);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 0);
	assert_int_equal(current(w), 1);
	assert_int_equal(w->looks[0], 1);
	assert_int_equal(w->ons[0], 1);
	assert_int_equal(w->offs[1][0], 0);
	world_free(w);
}

/* U11: a person's word says that n0 is off, not that it had nothing newer. */
TEST(nobody_knows)
{
	struct world *w = fenced(2);

	power_off(w, 0);
	power_off(w, 1);
	run(w, SECOND);
	w->device[0][0] = DEVICE_FAILS;
	boot(w, 1);
	run(w, 3 * SECOND);
	request(w, 1, REQUEST_FENCE_CONFIRM, 0);
	run(w, SECOND);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_DATA);
	assert_true(info_at(w, 1).doubt);
	assert_int_equal(current(w), BOTH);
	boot(w, 0);
	run(w, 3 * SECOND);
	assert_false(info_at(w, 1).doubt);
	assert_int_not_equal(place(w, 0), -1);
	world_free(w);
}

/* All state directories are new, as if nobody had ever known the volume (U11). */
static void forget_all(struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++) {
		power_off(w, i);
		w->on_disk[i] = false;
	}
	run(w, SECOND / 10);
}

/* n0 went on alone, and nobody remembers it. */
TEST(state_is_lost)
{
	struct world *w = begin(3);

	drbd.cut = true;
	run(w, SECOND / 10);
	forget_all(w);
	drbd.cut = false;
	boot(w, 1);
	boot(w, 2);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_DATA);
	assert_true(info_at(w, 2).doubt && !info_at(w, 2).fresh);
	boot(w, 0); /* the copies find out by themselves which one is newer */
	run(w, SECOND);
	assert_int_not_equal(place(w, 0), -1);
	assert_int_equal(current(w), BOTH);
	assert_false(info_at(w, 0).doubt);
	world_free(w);
}

/* The other copy is lost for good, and a person says so. */
TEST(state_is_lost_for_good)
{
	struct world *w = begin(3);

	forget_all(w);
	boot(w, 1);
	boot(w, 2);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(promote(w, 1), ANSWER_ACCEPTED);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 1);
	power_off(w, 2); /* and all know it from now on */
	power_off(w, 1);
	run(w, SECOND / 10);
	boot(w, 1);
	boot(w, 2);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 1);
	world_free(w);
}

/* One node alone has lost its state: the others know, and nobody waits. */
TEST(one_state_is_lost)
{
	struct world *w = begin(3);

	for (uint8_t i = 0; i < 3; i++) {
		power_off(w, i);
		w->on_disk[i] = false;
		run(w, SECOND / 10);
		boot(w, i);
		run(w, SECOND);
		assert_false(info_at(w, i).doubt);
		drbd.cut = true; /* words are still taken */
		run(w, SECOND / 10);
		assert_int_equal(current(w), 1 << place(w, 0));
		drbd.cut = false;
		run(w, SECOND / 10);
		assert_int_equal(current(w), BOTH);
	}
	world_free(w);
}

/* The whole cluster has run without the volume in its configuration, which is put back. */
TEST(not_configured_for_a_while)
{
	struct world *w = begin(3);

	drbd.cut = true;
	run(w, SECOND / 10);
	for (int pass = 0; pass < 2; pass++) {
		for (uint8_t i = 0; i < 3; i++)
			power_off(w, i);
		run(w, SECOND / 10);
		w->config.n_volumes = (uint8_t)pass;
		for (uint8_t i = (uint8_t)pass; i < 3; i++)
			boot(w, i);
		run_until(w, 3 * SECOND, NULL);
	}
	drbd.cut = false;
	run(w, SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_int_equal(current(w), 1);
	assert_false(info_at(w, 2).doubt);
	boot(w, 0);
	run(w, SECOND);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* Who remembers is not there when the others meet: their doubt stays with whoever goes on alone. */
TEST(doubt_stays)
{
	struct world *w = fenced(2);

	drbd.cut = true;
	run(w, SECOND / 10);
	assert_true(drbd.alone[0]);
	power_off(w, 1);
	power_off(w, 0);
	w->on_disk[0] = false;
	run(w, SECOND / 10);
	boot(w, 0);
	boot(w, 1);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), -1);
	assert_true(info_at(w, 1).doubt);
	power_off(w, 0);
	run(w, 5 * SECOND);
	assert_false(w->running[1][0]);
	world_free(w);
}

/* Half of the votes goes on, the others have left; a person says besides that they are off. */
TEST(word_about_who_is_out)
{
	struct world *w = fenced(4);
	uint8_t owner = (uint8_t)place(w, 0);

	for (uint8_t i = 2; i < 4; i++) {
		step(w, i, &(struct core_event){.type = CORE_EVENT_LEAVE});
		run(w, SECOND);
		w->dead[i] = true;
	}
	boot(w, 1 - owner); /* it was with nobody in this life */
	run(w, 3 * SECOND);
	for (uint8_t i = 0; i < 4; i++)
		request(w, i / 2, REQUEST_FENCE_CONFIRM, 2 + i % 2);
	run(w, SECOND);
	assert_int_equal(place(w, 0), owner);
	assert_false(info_at(w, owner).doubt);
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_true(drbd.alone[owner]);
	world_free(w);
}

/* U6: the agent is restarted when the row names its copy alone, before that was promoted. */
TEST(restart_within_a_lone_promotion)
{
	struct world *w = begin(3);

	w->slow_start[1] = 1;
	power_off(w, 0);
	run(w, SECOND / 2);
	assert_true(w->alone[1]);
	assert_int_equal(current(w), 2);
	w->slow_start[1] = 0;
	w->broken[1] = 1;
	memset(&drbd.said[1], 0, sizeof drbd.said[1]);
	memset(&w->leave[1], 0, sizeof w->leave[1]);
	boot(w, 1);
	run(w, 3 * SECOND);
	boot(w, 0);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 0);
	world_free(w);
}

/* U4: a member cannot write its state file. */
TEST(a_state_file_is_full)
{
	struct world *w = begin(3);

	w->disk_fails[2] = true;
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_true(drbd.alone[0]);
	world_free(w);
	w = fenced(2);
	w->disk_fails[1] = true;
	drbd.cut = true;
	run(w, SECOND / 10);
	assert_true(drbd.alone[0]);
	world_free(w);
}

/*
 * The row of a group that moves has arrived, that of its volume has not, when the node that wrote
 * both dies.
 */
TEST(only_the_group_is_given)
{
	struct world *w = begin(3);
	unsigned int starts = w->seen[EVENT_GROUP_STARTING];

	request(w, 0, REQUEST_GROUP_MOVE, 1);
	while (w->seen[EVENT_GROUP_STARTING] == starts) {
		run_until(w, DELAY_US / 2, NULL);
		for (unsigned int k = 0; k < w->n_queue; k++)
			if (w->queue[k]->from == 0)
				w->queue[k]->vector.n_volumes = 0;
	}
	power_off(w, 0);
	assert_int_equal(info_at(w, 1).intent.by, 0);
	run(w, 3 * SECOND);
	assert_int_equal(place(w, 0), 1);
	assert_int_equal(info_at(w, 1).intent.by, 1);
	world_free(w);
}

static void reconfigure_all(struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++) {
		struct core_config mine = w->config;
		struct core *c;

		mine.self = i;
		assert_int_equal(core_reconfigure(w->core[i], &mine, &c), 0);
		core_free(w->core[i]);
		w->core[i] = c;
	}
}

/* Returns to whom the volume was given in the second after that. */
static node_mask use_volume(struct world *w, uint16_t resource)
{
	node_mask given = 0;

	w->config.volumes[0].resource = resource;
	reconfigure_all(w);
	for (uint64_t at = 0; at < SECOND; at += 500) {
		run(w, 500);
		given |= node_bit(info_at(w, 0).intent.by);
	}
	return given;
}

/* A group that runs gets a volume that another node had: its owner is given it. */
TEST(added_to_what_runs)
{
	struct world *w = begin(3);

	move(w, 1, SECOND);
	assert_int_equal(info_at(w, 2).intent.by, 1);
	use_volume(w, UINT16_MAX);
	move(w, 0, SECOND);
	assert_int_equal(command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 0), ANSWER_ACCEPTED);
	run(w, SECOND);
	assert_false(w->running[0][0]);
	use_volume(w, 0);
	assert_int_equal(info_at(w, 2).intent.by, 0);
	assert_int_equal(command(w, REQUEST_RESOURCE_START, NODE_NONE, 0), ANSWER_ACCEPTED);
	run(w, 3 * SECOND);
	assert_true(w->running[0][0]);
	world_free(w);
}

/* What the copy of node 2 says, to its own core. */
static void say_third(struct world *w, uint8_t copy, bool in_sync)
{
	static uint32_t change = 1000;
	struct core_event e = {.type = CORE_EVENT_VOLUME,
			       .volume = {.copy = copy,
					  .change = change++,
					  .leave = w->leave[2].number,
					  .connected = in_sync ? 1 : 0,
					  .in_sync = in_sync ? 1 : 0,
					  .promoted = in_sync ? 1 : 0,
					  .serves = true}};

	step(w, 2, &e);
}

/* Rule U17: node 2 gets a copy in the place of node 1, whose data do not count any more. */
TEST(a_copy_moves)
{
	for (int lost = 0; lost < 2; lost++) {
		struct world *w = begin(3);
		struct core_event e = {.type = CORE_EVENT_VOLUME};

		drbd.serves = true;
		w->config.volumes[0].copies = 1 | 4;
		reconfigure_all(w);
		drbd.cut = true; /* by the node that has it in use */
		run(w, SECOND);
		assert_int_equal(current(w), 1);
		assert_true(w->running[0][0] && drbd.alone[0]);
		assert_int_equal(w->leave[0].link, 4);
		say_third(w, COPY_PARTIAL, false);
		run(w, SECOND);
		assert_int_equal(info_at(w, 0).complete, 1);
		if (lost) { /* the former copy is whole, as its disk says, and not used for that */
			power_off(w, 0);
			run(w, 5 * SECOND);
			assert_int_equal(place(w, 0), -1);
			assert_int_equal(look(w, 0).blocked, GROUP_BLOCK_DATA);
			/* nor is the new one, whatever it says of itself */
			say_third(w, COPY_WHOLE, false);
			run(w, 5 * SECOND);
			assert_int_equal(place(w, 0), -1);
			world_free(w);
			continue;
		}
		e.volume = drbd.said[0];
		e.volume.connected = e.volume.in_sync = 4;
		e.volume.frozen = false;
		e.volume.change = drbd.said[0].change + 1;
		say_third(w, COPY_WHOLE, true);
		step(w, 0, &e);
		run_until(w, SECOND, NULL);
		assert_int_equal(current(w), 5);
		assert_int_equal(info_at(w, 0).complete, 5);
		world_free(w);
	}
}

/* Not while that node has old data, or runs the resource as it was before. */
TEST(not_given_to_the_owner)
{
	for (int used = 0; used < 2; used++) {
		struct world *w = begin(3);

		move(w, 1, SECOND);
		drbd.cut = !used;
		run(w, SECOND);
		assert_int_equal(current(w), used ? BOTH : 2);
		use_volume(w, UINT16_MAX);
		move(w, 0, SECOND);
		assert_int_equal(place(w, 0), 0);
		if (!used)
			(void)command(w, REQUEST_RESOURCE_STOP, NODE_NONE, 0);
		run(w, SECOND);
		assert_int_equal(w->running[0][0], used);
		assert_int_equal(use_volume(w, 0), node_bit(1));
		world_free(w);
	}
}

/* The program beside the agent began anew: it has no leave, and gets the one that stands. */
TEST(leave_is_told_again)
{
	struct world *w = begin(3);
	struct core_event e = {.type = CORE_EVENT_VOLUME, .volume = drbd.said[0]};

	assert_int_equal(w->leave[0].link, 2);
	memset(&w->leave[0], 0, sizeof w->leave[0]);
	e.volume.leave = 0; /* the kernel's connection outlives the program */
	step(w, 0, &e);
	assert_int_equal(w->leave[0].link, 2);
	world_free(w);
}

/* With an arbiter both halves could have a row of their own. */
/* Rule Y5: while another site has it in use nothing of its group runs but the volume. */
TEST(in_use_elsewhere)
{
	struct world *w = make(3);
	struct core_volume_info info;

	w->config.volumes[0].paired = true;
	for (uint8_t i = 0; i < w->n; i++)
		boot(w, i);
	run(w, 3 * SECOND);
	assert_true(w->running[0][0] && !w->running[0][1]);
	core_volume_info(w->core[0], 0, &info);
	assert_true(info.away && info.quiet);
	for (int round = 0; round < 2; round++) {
		drbd.serves = true;
		run(w, SECOND);
		assert_true(w->running[0][0] && w->running[0][1]);
		core_volume_info(w->core[0], 0, &info);
		assert_true(!info.away && !info.quiet);
		drbd.serves = false;
		run(w, SECOND);
		assert_true(w->running[0][0] && !w->running[0][1]);
	}
	world_free(w);
}

TEST(arbiter)
{
	struct world *w = make(2);
	struct core *core;

	w->config.arbiter = true;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), -22);
	w->config.arbiter = false;
	w->config.volumes[0].copies = 4;
	assert_int_equal(core_new(&w->config, NULL, NULL, w->now, &core), -22);
	world_free(w);
}
