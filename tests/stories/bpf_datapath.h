/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_BPF_DATAPATH_H
#define HF_TEST_STORY_BPF_DATAPATH_H

/*
 * Fixture: the real BPF datapath of one node, between network namespaces. bpf_datapath.words
 * defines the scenario steps.
 */
#include "tests/unit/bpf_net_fixture.h"

#include <sys/wait.h>
#include <wchar.h>

static struct bpf_net_fixture *w;
static __attribute__((unused)) struct hb_bpf_problem PROBLEM; /* set by problems() */
static int NEWS_ERROR; /* error of the last notification that raised() did not count */
static int GUEST = -1; /* descriptor of a third network namespace */

static inline void story_end(bool)
{
	bpf_net_teardown((void **)&w);
	w = NULL;
	close(GUEST);
	GUEST = -1;
	NEWS_ERROR = 0;
}

static inline void begin(const void *)
{
	if (!bpf_tests_allowed())
		skip();
	bpf_net_setup_bare((void **)&w);
}

/*
 * Scans the network interfaces again. Returns the number of interfaces to which BPF programs were
 * attached.
 */
static inline int look(struct bpf_net_fixture *k)
{
	int r = hb_bpf_recheck_interfaces(k->kernel, k->error);

	if (r < 0)
		fail_msg("%s", k->error);
	return r;
}

static inline void defer(struct bpf_net_fixture *k, uint64_t us, unsigned int except)
{
	static int index;

	index = (int)except;
	hb_bpf_defer_container_ports(k->kernel, &(struct hb_bpf_deferral){us, &index, 1});
}

static inline bool is_listed(struct bpf_net_fixture *k, const char *interface)
{
	int indexes[16];
	unsigned int n = hb_bpf_list_attached(k->kernel, indexes, 16);

	while (n > 0 && indexes[n - 1] != (int)if_nametoindex(interface))
		n--;
	return n > 0;
}

/*
 * Attaches the programs from a child process that has closed all other descriptors. Returns the
 * number of interfaces to which programs were attached.
 */
static inline int look_in_child(struct bpf_net_fixture *k)
{
	int keep[HB_BPF_ATTACH_FDS], status;
	pid_t pid = fork();

	if (pid == 0) {
		hb_bpf_get_attach_fds(k->kernel, keep);
		for (int fd = 3; fd < 1024; fd++)
			if (!wmemchr((wchar_t *)keep, fd, HB_BPF_ATTACH_FDS))
				close(fd);
		_exit(hb_bpf_recheck_interfaces(k->kernel, k->error));
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return WEXITSTATUS(status);
}

/*
 * Attaches another classifier ahead of Holdfast's programs, on ingress and egress. The classifier
 * accepts every packet, so later programs see no traffic.
 */
static inline void put_before(const void *)
{
	for (int egress = 0; egress < 2; egress++) {
		struct iface_hook hook = {.index = (int)if_nametoindex("left"), .egress = egress};

		if (uses_tcx())
			assert_int_equal(loader_attach_tcx(&hook, &(struct hook_state){},
							   load_foreign_program(TC_ACT_OK)),
					 0);
		else
			attach_foreign_filter(egress, 0, 1, TC_ACT_OK);
	}
}

/* Returns the number of interfaces that have our ingress program. */
static inline unsigned int carrying(const struct bpf_net_fixture *k)
{
	struct if_nameindex *list = if_nameindex();
	unsigned int n = 0;

	assert_non_null(list);
	for (struct if_nameindex *i = list; i->if_index; i++)
		n += attached_program_id(i->if_name, false) ==
		     (int)k->kernel->program[PROGRAM_INGRESS].id;
	if_freenameindex(list);
	return n;
}

static inline unsigned int raised(struct bpf_net_fixture *k)
{
	struct hb_bpf_problem news;
	unsigned int n = 0;

	while (hb_bpf_next_attach_change(k->kernel, &news) > 0) {
		n += news.moved_first;
		if (!news.moved_first)
			NEWS_ERROR = news.error;
		assert_string_equal(news.interface, "left");
	}
	return n;
}

static inline void send_from(const char *ip, const char *to)
{
	int fd = socket_at(SOCK_DGRAM, ip, 4444);

	/* The send may fail if the packet is dropped. */
	(void)send_datagram_to(fd, to, 4444, "x", 1);
	close(fd);
}

/* Sends from both floating IPs and announces them. Returns how many packets the remote end saw. */
static inline unsigned int send_out(struct bpf_net_fixture *k)
{
	unsigned int n;

	send_from(V4, "10.0.0.2");
	send_from(V6, "fd00::2");
	n = announce_and_count(k);
	for (struct seen_packet *p = k->w->trace; p < k->w->trace + k->w->trace_n; p++) {
		n += p->protocol == ETH_P_IP && p->source[5] == 1 &&
		     memcmp(p->data + 12, parse_test_ip(V4).bytes, 4) == 0;
		n += p->protocol == ETH_P_IPV6 && p->source[5] == 1 &&
		     memcmp(p->data + 8, parse_test_ip(V6).bytes, 16) == 0 && p->data[6] == 17;
	}
	return n;
}

static inline void add_guest(struct bpf_net_fixture *k)
{
	GUEST = namespace_new();
	enter_netns(k->w->here);
	shell("ip link add port type veth peer name guest netns /proc/self/fd/%d", GUEST);
}

#define runs(k, command)	  succeeds("%s", command)
#define runs_there(k, command)	  succeeds_in((k)->w->there, (k)->w->here, command)
#define runs_at_guest(k, command) succeeds_in(GUEST, (k)->w->here, command)
#define now(k)			  clock_boottime().us
#define doze(k)			  usleep(1000)
#define many(k, i)		  nth_test_address(i)
#define ask(k, ...)		  PROBE_REPLY(k, __VA_ARGS__)
#define ask_as(k, node, link)	  probe_and_wait(k, node, link, PROBE(k))
#define close_socket(k, link)	  close((k)->ours[link])
#define open_socket(k, link)	  ((k)->ours[link] = open_node_socket(0, link))
#define lay_cable(k)		  connect_hosts((k)->w)
#define claim(k, ip)		  announce_from_remote((k)->w, ip)
#define tcx(k)			  uses_tcx()
#define take_away(k, ...)	  detach_externally(__VA_ARGS__)
#define foreign(k, ...)		  attach_foreign_filter(false, __VA_ARGS__)
#define index_of(k, interface)	  (int)if_nametoindex(interface)
#define program_at(k, number) \
	loader_get_hook_program_id(&(struct iface_hook){.index = (int)(number)})
#define own_program(k) (k)->kernel->program[PROGRAM_INGRESS].id
#define hint(k, i)     (k)->kernel->state->hint[i]

/* Wrappers for the functions of the BPF loader. */
#define with_ip(k, function, ip) \
	function((k)->kernel, parse_test_ip(ip).family, parse_test_ip(ip).bytes)
#define protect(k, ip)	   with_ip(k, hb_bpf_protect_address, ip)
#define unprotect(k, ip)   with_ip(k, hb_bpf_unprotect_address, ip)
#define is_muted(k, ip)	   with_ip(k, hb_bpf_is_address_muted, ip)
#define mute(k, ip)	   with_ip(k, hb_bpf_mute_address, ip)
#define unmute(k, ip)	   with_ip(k, hb_bpf_unmute_address, ip)
#define unmute_all(k)	   hb_bpf_unmute_address((k)->kernel, AF_UNSPEC, NULL)
#define protect_no_ip(k)   hb_bpf_protect_address((k)->kernel, AF_UNIX, parse_test_ip(V4).bytes)
#define unprotect_no_ip(k) hb_bpf_unprotect_address((k)->kernel, AF_UNIX, parse_test_ip(V4).bytes)
#define lease(k, number, until, epoch) \
	hb_bpf_set_lease((k)->kernel, number, (ha_time){until}, epoch, epoch)
#define refuses(k)	 hb_bpf_is_lease_refused((k)->kernel)
#define end_agent(k)	 ((k)->kernel = hb_bpf_free((k)->kernel))
#define detach(k)	 hb_bpf_detach_all((k)->error)
#define interfaces(k)	 hb_bpf_count_attached((k)->kernel)
#define problems(k)	 hb_bpf_get_attach_problem((k)->kernel, 0, &PROBLEM)
#define changed(k)	 hb_bpf_read_iface_changes((k)->kernel)
#define touch(k, number) hb_bpf_mark_iface_changed((k)->kernel, number)
#define woken(k)	 readable(hb_bpf_notification_fd((k)->kernel), WAIT_LIMIT_MS)

#endif
