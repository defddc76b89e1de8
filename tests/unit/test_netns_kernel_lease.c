/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Floating IPs under lease, between namespaces: node 1 sees them answered or not. Whether a lease
 * is valid is decided by the programs alone: nothing here renews anything while it waits.
 */
#include "tests/unit/kernel_world.h"

static void check_answered(struct kernel_world *k, const char *ip)
{
	check_ping(k, ip, false, true);
	check_ping(k, ip, true, true);
}

static void check_silent(struct kernel_world *k, const char *ip)
{
	uint64_t before = kw_count(k, KERNEL_COUNT_DROPPED_IN), between;

	check_ping(k, ip, false, false); /* the request for its hardware address */
	between = kw_count(k, KERNEL_COUNT_DROPPED_IN);
	assert_true(between > before);
	check_ping(k, ip, true, false); /* the packet itself */
	assert_true(kw_count(k, KERNEL_COUNT_DROPPED_IN) > between);
}

static void check_both(struct kernel_world *k, bool answered)
{
	(answered ? check_answered : check_silent)(k, V4);
	(answered ? check_answered : check_silent)(k, V6);
	check_ping(k, "10.0.0.1", false, true); /* what is not protected is never touched */
	check_ping(k, "fd00::1", false, true);
}

/* Returns when it ends. */
static ha_time short_lease(struct kernel_world *k, uint64_t number)
{
	ha_time end = in_ms(300);

	hb_kernel_lease(k->kernel, number, end, 3, 3);
	return end;
}

/* The agent's word alone (K2). */
KERNEL_TEST(word)
{
	ha_time end;

	add_fips(k);
	check_both(k, false);
	lease_for(k, 1, LONG_US);
	check_both(k, true);
	assert_true(ASK(k).leased);
	lease_for(k, 2, 0);
	check_both(k, false);
	assert_false(ASK(k).leased);
	end = short_lease(k, 3);
	assert_true(kw_lease(k).valid);
	WAIT_FOR(ha_time_reached(end, clock_boot()));
	check_both(k, false);
	lease_for(k, 3, LONG_US); /* the same, renewed */
	check_both(k, true);
	hb_kernel_unprotect(k->kernel, AF_INET, ip_of(V4).bytes);
	lease_for(k, 4, 0);
	check_answered(k, V4); /* a person's business now */
	check_silent(k, V6);
}

/* Rule K17: with a lease, too, neighbours learn nothing; until it is started here, or unmuted. */
KERNEL_TEST(muted)
{
	static const char *const ips[] = {V4, V6};

	add_fips(k);
	lease_for(k, 1, LONG_US);
	for (int i = 0; i < 2; i++) {
		struct net_ip ip = ip_of(ips[i]);

		check_ping(k, ips[i], false, true);
		assert_int_equal(hb_kernel_mute(k->kernel, ip.family, ip.bytes), 0);
		hb_kernel_unprotect(k->kernel, ip.family, ip.bytes); /* removed once more */
		check_ping(k, ips[i], false, false);
		check_ping(k, ips[i], true, true);
	}
	assert_int_equal(kw_protect(k->kernel, V4), 0);
	check_ping(k, V4, false, true);
	check_ping(k, V6, false, false);
	hb_kernel_unmute(k->kernel, AF_INET6, ip_of(V6).bytes);
	check_ping(k, V6, false, true);
	assert_int_equal(hb_kernel_mute(k->kernel, AF_INET6, ip_of(V6).bytes), 0);
	hb_kernel_unmute(k->kernel, AF_UNSPEC, NULL);
	lease_for(k, 2, 0);
	check_silent(k, V4); /* it was not muted any more, but protected */
	check_answered(k, V6);
}

/* ---- what leaves ---- */

static void send_from(const char *ip, const char *to)
{
	int fd = socket_at(SOCK_DGRAM, ip, 4444);

	(void)sent_to(fd, to, 4444, "x", 1); /* a dropped one may tell it */
	close(fd);
}

/* Sends from both floating IPs, and announces them. Returns how much of that was seen there. */
static unsigned int send_out(struct kernel_world *k)
{
	unsigned int n;

	send_from(V4, "10.0.0.2");
	send_from(V6, "fd00::2");
	n = announce(k);
	for (struct seen_packet *p = k->w->trace; p < k->w->trace + k->w->trace_n; p++) {
		n += p->protocol == ETH_P_IP && p->source[5] == 1 &&
		     memcmp(p->data + 12, ip_of(V4).bytes, 4) == 0;
		n += p->protocol == ETH_P_IPV6 && p->source[5] == 1 &&
		     memcmp(p->data + 8, ip_of(V6).bytes, 16) == 0 && p->data[6] == 17;
	}
	return n;
}

KERNEL_TEST(egress)
{
	uint64_t dropped;

	add_fips(k);
	kw_ask_both(k); /* the hosts know each other */
	dropped = kw_count(k, KERNEL_COUNT_DROPPED_OUT);
	assert_int_equal(send_out(k), 0);
	assert_int_equal(kw_count(k, KERNEL_COUNT_DROPPED_OUT), dropped + 4);
	lease_for(k, 1, LONG_US);
	assert_int_equal(send_out(k), 4);
	assert_int_equal(kw_count(k, KERNEL_COUNT_DROPPED_OUT), dropped + 4);
}

/* ---- grants (K3, K4) ---- */

/* Node 1 grants the newest token for `lease_us`. Returns the answer. */
static struct probe_answer grant(struct kernel_world *k, uint64_t lease_us)
{
	uint64_t token = ASK(k).token;

	return ASK(k, .token = token, .lease_us = lease_us, .grant = true);
}

KERNEL_TEST(grants)
{
	ha_time end;

	add_fips(k);
	end = short_lease(k, 1);
	assert_true(grant(k, LONG_US).leased);
	assert_int_equal(kw_count(k, KERNEL_COUNT_GRANT), 1);
	WAIT_FOR(ha_time_reached(end, clock_boot()));
	check_both(k, true); /* two votes of three */
	assert_true(kw_lease(k).valid);
	assert_int_equal(kw_lease(k).number, 1);
	assert_in_range(kw_lease(k).until[1].us, end.us, ha_time_add(clock_boot(), LONG_US).us);
	assert_int_equal(kw_lease(k).until[2].us, 0);
	assert_int_equal(kw_lease(k).refused_epoch, 0);
	assert_false(hb_kernel_refuses(k->kernel));
	lease_for(k, 2, 0); /* whatever was granted, the agent's word ends it */
	check_both(k, false);
	assert_false(grant(k, LONG_US).leased);
	assert_int_equal(kw_count(k, KERNEL_COUNT_LAPSED), 1);
	check_both(k, false);
}

/* Grants that run out; what comes later begins nothing. */
KERNEL_TEST(grants_run_out)
{
	ha_time end;

	add_fips(k);
	short_lease(k, 1);
	grant(k, 600 * USEC_PER_MSEC);
	end = ha_time_max(kw_lease(k).until[1], in_ms(300));
	WAIT_FOR(ha_time_reached(end, clock_boot()));
	check_both(k, false);
	assert_false(grant(k, LONG_US).leased);
	check_both(k, false);
	lease_for(k, 2, LONG_US);
	check_both(k, true); /* at once */
}

/* A token of a former lease is no grant of this one (K1, L7). */
KERNEL_TEST(grant_of_former_lease)
{
	uint64_t token;
	ha_time end;

	add_fips(k);
	lease_for(k, 1, LONG_US);
	token = ASK(k).token;
	grant(k, LONG_US);
	end = short_lease(k, 2);
	ASK(k, .token = token, .lease_us = LONG_US, .grant = true);
	assert_int_equal(kw_count(k, KERNEL_COUNT_LAPSED), 1);
	WAIT_FOR(ha_time_reached(end, clock_boot()));
	check_both(k, false);
}

KERNEL_TEST(refusal)
{
	add_fips(k);
	lease_for(k, 1, LONG_US);
	grant(k, LONG_US);
	check_both(k, true);
	assert_true(ASK(k, .outside = true).leased); /* of an epoch that we have installed */
	/* to a former life of ours */
	assert_true(ASK(k, .outside = true, .installed = 9, .to_incarnation = KW_INC - 1).leased);
	assert_false(ASK(k, .outside = true, .installed = 9).leased);
	check_both(k, false);
	assert_false(kw_lease(k).valid);
	assert_int_equal(kw_lease(k).refused_epoch, 9);
	assert_true(hb_kernel_refuses(k->kernel));
	assert_int_equal(kw_lease(k).refused_by, 1);
	lease_for(k, 1, 2 * LONG_US); /* an agent that has not heard of it */
	check_both(k, false);
	hb_kernel_lease(k->kernel, 2, ha_time_add(clock_boot(), LONG_US), 10, 10);
	check_both(k, true);
	assert_int_equal(kw_lease(k).refused_epoch, 0);
}

/* In our name (K8, K9). */
KERNEL_TEST(delegation)
{
	struct probe_answer answer;
	ha_time before, after;

	assert_false(ASK(k).grant);
	assert_int_equal(kw_delegate(k, 5000, 0).us, 0);
	before = clock_boot();
	answer = ASK(k);
	after = clock_boot();
	assert_true(answer.grant);
	assert_int_equal(answer.lease_us, 5000);
	assert_false(kw_ask(k, 2, 0, PROBE(k)).grant);
	assert_false(ASK(k, .lease_epoch = 0).grant); /* it holds nothing */
	kw_delegate(k, 5000, 4);		      /* a probe has 3 */
	assert_false(ASK(k).grant);
	assert_in_range(kw_delegate(k, 0, 0).us, before.us, after.us);
	kw_delegate(k, 5000, 3);
	assert_true(ASK(k).grant);
	assert_false(ASK(k, .incarnation = KW_PEER + 1).grant);
}

/* What a dead agent leaves goes dark by itself, and stays so until the next one has a lease. */
KERNEL_TEST(agent_gone)
{
	ha_time end;

	add_fips(k);
	end = short_lease(k, 1);
	k->kernel = hb_kernel_free(k->kernel);
	kw_close_ours(k);
	WAIT_FOR(ha_time_reached(end, clock_boot()));
	check_dark(k);
	assert_true(ASK(k).gone);
	kw_start(k, KW_INC + 1);
	check_both(k, false);
	lease_for(k, 1, LONG_US);
	check_both(k, true);
	kw_start(k, KW_INC + 2); /* and one that is replaced loses its lease at once */
	check_both(k, false);
}

static void unprotect(struct kernel_world *k, const char *ip)
{
	hb_kernel_unprotect(k->kernel, AF_INET, ip_of(ip).bytes);
}

KERNEL_TEST(protect_limits)
{
	assert_int_equal(hb_kernel_protect(k->kernel, AF_UNIX, ip_of(V4).bytes), -EAFNOSUPPORT);
	for (unsigned int i = 0; i < KERNEL_ADDRESSES_MAX; i++)
		assert_int_equal(kw_protect(k->kernel, one_of_many(i)), 0);
	assert_int_equal(kw_protect(k->kernel, one_of_many(7)), 0);
	assert_int_equal(kw_protect(k->kernel, "10.2.0.1"), -ENOSPC);
	unprotect(k, "10.2.0.1"); /* is not there: fine */
	unprotect(k, one_of_many(7));
	hb_kernel_unprotect(k->kernel, AF_UNIX, ip_of(V4).bytes);
	add_fip(k, "left", V4); /* room for one */
	check_silent(k, V4);
	for (unsigned int i = 0; i < KERNEL_ADDRESSES_MAX; i++)
		unprotect(k, one_of_many(i));
	check_silent(k, V4);
	unprotect(k, V4);
	check_answered(k, V4);
	EACH (word, k->kernel->state->hint)
		assert_int_equal(*word, 0);
}

int main(void)
{
	return kw_allowed() ? tests_run(NULL, NULL) : 77;
}
