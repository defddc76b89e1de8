/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests which link the replicas of a volume use, and that both nodes end up choosing the same link
 * (U9b).
 */

#include "agent/daemon/storage/link_select.h"

#include <arpa/inet.h>
#include <string.h>

#include "include/config.h"
#include "include/net.h"
#include "tests/unit/test.h"

#define STEP_US (100 * USEC_PER_MSEC)

struct side {
	struct link_selection link;
	struct link_select_input facts;
};

struct pair {
	struct side side[2];
	ha_time now;
	uint8_t blocked; /* Links that pass heartbeats but block DRBD. */
	int moves;
};

static struct pair make_node_pair(void)
{
	struct pair p = {.now = {1000 * USEC_PER_SEC}};

	for (int i = 0; i < 2; i++)
		p.side[i].facts = (struct link_select_input){.links = {1, 0, 2},
							     .n = 3,
							     .working = 7,
							     .receiving = 7,
							     .should_connect = true,
							     .is_leader = i == 0};
	return p;
}

static void run_seconds(struct pair *p, uint64_t seconds)
{
	struct side *a = &p->side[0], *b = &p->side[1];

	for (uint64_t i = 0; i < seconds * USEC_PER_SEC / STEP_US; i++) {
		bool connected = a->link.chosen && b->link.chosen && a->link.link == b->link.link &&
				 (a->facts.working & (uint8_t)~p->blocked) >> a->link.link & 1;

		p->now = ha_time_add(p->now, STEP_US);
		for (int k = 0; k < 2; k++) {
			p->side[k].facts.connected = connected;
			p->side[k].facts.disconnected = !connected;
			p->moves += link_select_update(&p->side[k].link, &p->side[k].facts, p->now);
		}
	}
}

static void assert_link(const struct pair *p, uint8_t link, int moves)
{
	assert_int_equal(p->side[0].link.link, link);
	assert_int_equal(p->side[1].link.link, link);
	assert_true(p->side[0].facts.connected);
	assert_int_equal(p->moves, moves);
}

static void set_reachable_links(struct pair *p, uint8_t reachable)
{
	for (int k = 0; k < 2; k++)
		p->side[k].facts.working = p->side[k].facts.receiving = reachable;
}

/*
 * The nodes replicate over the best link. When that link fails, they switch to the next best. They
 * switch back after the best link has worked for a while.
 */
TEST(link_failover_and_failback)
{
	struct pair p = make_node_pair();

	run_seconds(&p, 100);
	assert_link(&p, 1, 0);
	set_reachable_links(&p, 5);
	run_seconds(&p, 1);
	assert_link(&p, 0, 2);
	set_reachable_links(&p, 7);
	run_seconds(&p, 25);
	assert_link(&p, 0, 2);
	run_seconds(&p, 10);
	assert_link(&p, 1, 4);
	set_reachable_links(&p, 0); /* The peer is down, so no link is better. */
	run_seconds(&p, 100);
	assert_int_equal(p.moves, 4);
}

/*
 * At first contact, the nodes receive heartbeats on one link before the others. That must not make
 * them change links.
 */
TEST(first_contact_causes_no_switch)
{
	struct pair p = make_node_pair();

	set_reachable_links(&p, 0);
	run_seconds(&p, 5);
	set_reachable_links(&p, 1);
	link_select_update(&p.side[0].link, &p.side[0].facts, p.now);
	set_reachable_links(&p, 7);
	run_seconds(&p, 5);
	assert_link(&p, 1, 0);
}

/* When the preferred link changes, the nodes switch to it immediately, unless that link is down. */
TEST(switch_to_newly_preferred_link)
{
	struct pair p = make_node_pair();

	run_seconds(&p, 5);
	for (int i = 0; i < 2; i++)
		memcpy(p.side[i].facts.links, (uint8_t[]){2, 0, 1}, 3);
	run_seconds(&p, 1);
	assert_link(&p, 2, 2);
	set_reachable_links(&p, 6);
	for (int i = 0; i < 2; i++)
		memcpy(p.side[i].facts.links, (uint8_t[]){0, 1, 2}, 3);
	run_seconds(&p, 1);
	assert_link(&p, 2, 2);
	set_reachable_links(&p, 7);
	run_seconds(&p, 35);
	assert_link(&p, 0, 4);
}

/* A firewall passes heartbeats but blocks DRBD. The nodes find another link and stay on it. */
TEST(link_that_blocks_drbd_is_avoided)
{
	struct pair p = make_node_pair();

	p.blocked = 1 << 1;
	run_seconds(&p, 120);
	assert_link(&p, p.side[0].link.link, p.moves);
	p.moves = 0;
	run_seconds(&p, 1800);
	assert_int_equal(p.moves, 0);
}

/*
 * The nodes end up on one link even if they have first chosen different links, as after a restart
 * of one of them.
 */
TEST(nodes_converge_on_one_link)
{
	for (int node = 0; node < 2; node++)
		for (uint8_t link = 0; link < 3; link++) {
			struct pair p = make_node_pair();

			run_seconds(&p, 5);
			p.side[node].link.link = link;
			run_seconds(&p, 60);
			assert_true(p.side[0].facts.connected);
		}
}

/* The peer replica does not exist yet or must not be connected, so no other link is tried. */
TEST(no_switch_without_peer_replica)
{
	struct pair p = make_node_pair();

	run_seconds(&p, 5);
	p.blocked = 7;
	p.side[0].facts.should_connect = p.side[1].facts.should_connect = false;
	run_seconds(&p, 600);
	assert_int_equal(p.moves, 0);
}

/* ---- ranking of the links ---- */

static void set_link_addresses(struct config *c, uint8_t link, const char *address)
{
	for (int n = 0; n < 2; n++) {
		struct sockaddr_in *a = (struct sockaddr_in *)&c->nodes[n].link[link];

		a->sin_family = AF_INET;
		assert_int_equal(inet_pton(AF_INET, address, &a->sin_addr), 1);
		a->sin_addr.s_addr += htonl((uint32_t)n);
	}
}

/* Links that carry client traffic come last, unless the administrator has chosen one of them. */
TEST(client_links_are_ranked_last)
{
	static struct config config = {.n_nodes = 2, .n_links = 3, .n_resources = 2};
	static struct net_fip_config fips[2] = {{.family = AF_INET}, {.family = AF_INET}};
	const struct volume_config volume = {.n_nodes = 2, .nodes = {1, 0}};
	uint8_t links[LINKS_MAX];

	set_link_addresses(&config, 0, "192.168.1.1");
	set_link_addresses(&config, 1, "192.168.2.1");
	set_link_addresses(&config, 2, "10.0.0.1");
	assert_int_equal(config_rank_replica_links(&config, &volume, links), 3);
	assert_memory_equal(links, ((uint8_t[]){0, 1, 2}), 3);
	assert_int_equal(inet_pton(AF_INET, "192.168.1.100", &fips[0].address), 1);
	/* This floating IP is in no link's subnet. */
	assert_int_equal(inet_pton(AF_INET, "172.16.0.1", &fips[1].address), 1);
	config.resources[0].fip = &fips[0];
	config.resources[1].fip = &fips[1];
	assert_int_equal(config_rank_replica_links(&config, &volume, links), 3);
	assert_memory_equal(links, ((uint8_t[]){1, 2, 0}), 3);
	config.storage.link = 1;
	assert_int_equal(config_rank_replica_links(&config, &volume, links), 3);
	assert_memory_equal(links, ((uint8_t[]){0, 1, 2}), 3);
}

/*
 * The replication link does not change when the peer's daemon exits or hangs but DRBD keeps
 * working. Dropping the DRBD connection would block writes until that daemon responds.
 */
TEST(link_kept_while_peer_daemon_is_down)
{
	struct pair p = make_node_pair();
	struct side *left = &p.side[0];

	run_seconds(&p, 60);
	left->facts.late = true;
	left->facts.working = 1;
	assert_false(link_select_update(&left->link, &left->facts, p.now));
	left->facts.late = false; /* The link has failed after all. */
	assert_true(link_select_update(&left->link, &left->facts, p.now));
}

/*
 * A restarted daemon keeps replicating over the best link (J7). This must hold even if the daemon
 * has heard its peer on only one link so far, and the peer then begins its own hot restart.
 */
TEST(best_link_kept_after_hot_restart)
{
	struct pair p = make_node_pair();
	struct side *new = &p.side[0];

	new->facts.working = 1;
	for (int i = 0; i < 20; i++) {
		assert_false(link_select_update(&new->link, &new->facts, p.now));
		assert_int_equal(new->link.link, 1);
		p.now = ha_time_add(p.now, STEP_US);
		new->facts.silence_us += STEP_US;
	}
}

/*
 * If the replicas are connected over a fallback link, a restarted daemon keeps that link, even
 * though the best link works again.
 */
TEST(restart_keeps_current_link)
{
	for (int peer_stays = 0; peer_stays < 2; peer_stays++) {
		struct pair p = make_node_pair();
		struct side *new = &p.side[0];

		set_reachable_links(&p, 5);
		run_seconds(&p, 5);
		set_reachable_links(&p, 7);
		run_seconds(&p, 10);
		new->link = (struct link_selection){0};
		new->facts.previous = 1;
		assert_false(link_select_update(&new->link, &new->facts, p.now));
		if (peer_stays) {
			run_seconds(&p, 15);
			assert_link(&p, 0, 0);
			/* The peer returns to the best link, and this node follows immediately. */
			run_seconds(&p, 6);
		} else {
			/* The peer has returned to the best link in the meantime. */
			p.side[1].link.link = 1;
			run_seconds(&p, 1);
		}
		assert_link(&p, 1, 1 + peer_stays);
	}
}
