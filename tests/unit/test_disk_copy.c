/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests that a copy of a running node does not start (P8). The search on the network is a fake. */
#include "agent/daemon/node/disk_copy.h"

#include "include/net.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#define ORIGINAL_MAC "02:00:00:00:00:01"
#define COPY_MAC     "02:00:00:00:00:02"

static struct config config = {.n_nodes = 1, .n_links = 2, .nodes = {{.name = "n1"}}};
static const char *own_mac;
static const char *answering; /* the address at which the original machine answers */

FAKE(int, net_find_twin)
(struct in_addr address, const char *previous_mac, char ret_mac[static MAC_TEXT_SIZE])
{
	(void)strcpy(ret_mac, own_mac);
	return strcmp(previous_mac, ORIGINAL_MAC) == 0 &&
	       strcmp(inet_ntoa(address), answering) == 0;
}

static int start_machine(const char *mac, const char *original_address)
{
	own_mac = mac;
	answering = original_address;
	return disk_copy_check(&config, 0);
}

TEST(copy_does_not_start_while_the_original_answers_on_any_link, scratch_new, scratch_remove)
{
	config.state_directory = scratch;
	config.nodes[0].link[0] = endpoint("192.0.2.1", 0);
	config.nodes[0].link[1] = endpoint("198.51.100.1", 0);
	assert_int_equal(start_machine(ORIGINAL_MAC, ""), 0);
	assert_int_equal(start_machine(COPY_MAC, "192.0.2.1"), -EPERM);
	/* systemd tries again, so a refusal must not replace the recorded address. */
	assert_int_equal(start_machine(COPY_MAC, "192.0.2.1"), -EPERM);
	assert_int_equal(start_machine(COPY_MAC, "198.51.100.1"), -EPERM);
	assert_int_equal(start_machine(COPY_MAC, ""), 0);
}
