/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_LOADER_BPF_LOAD_H
#define HF_HB_LOADER_BPF_LOAD_H

/* Internal interfaces of the BPF loader. docs/design/kernel.md has the rules. */

#include "include/hb_bpf.h"

#include <bpf/libbpf.h>
#include <linux/netlink.h>
#include <linux/types.h>
#include <net/if.h>

/* these need the types included above */
#include "hb/bpf/writer.h"

/*
 * Our tc filters are identified by one of two handles. Priority 1 puts them ahead of foreign
 * filters.
 */
#define KERNEL_TC_HANDLE   0x4846 /* "HF" */
#define KERNEL_TC_HANDLES  2
#define KERNEL_TC_PRIORITY 1
/* Environment variable that simulates a kernel without tcx. */
#define KERNEL_NO_TCX	     "HOLDFAST_NO_TCX"
#define KERNEL_NO_TIMERS     "HOLDFAST_NO_TIMERS" /* The same for BPF timers. */
#define KERNEL_TOUCHED_MAX   32
#define KERNEL_ADDRESSES_MAX 512 /* elements of hf_addresses */
#define KERNEL_STATE_NAME    "hf_state"
#define KERNEL_ADDRESS_NAME  "hf_addresses"
#define KERNEL_PROGRAM_NAME  "hf_" /* Prefix of the names of all our programs. */

_Static_assert(HB_KEYS_MAX == KERNEL_KEYS_MAX && LINKS_MAX == KERNEL_LINKS_MAX &&
		       NODES_MAX == KERNEL_NODES_MAX,
	       "the agent and its kernel agree");

enum kernel_program {
	PROGRAM_INGRESS,
	PROGRAM_EGRESS,
	PROGRAM_INGRESS_L3, /* For devices without a link-layer header. */
	PROGRAM_EGRESS_L3,
	PROGRAM_COUNT_
};

struct kernel_address {
	uint8_t key[16]; /* The key in hf_addresses. */
	bool ours;	 /* this process protected it */
	bool muted;
};

/* An interface that existed at the last scan. */
struct kernel_interface {
	int index;
	char name[IF_NAMESIZE];
	bool is_port;	 /* A port, which gets no programs (struct kernel_link). */
	bool deferred;	 /* Attaching is postponed; see hb_bpf_defer_container_ports(). */
	ha_time seen_at; /* When it was first seen. */
	int failure;	 /* -errno unless both programs are active; `problem` has the reason. */
	int reported_failure; /* The `failure` that hb_bpf_next_attach_change() last returned. */
	/* Our program had to be moved ahead of foreign ones again; not reported yet. */
	bool moved_first;
	uint8_t n_moves; /* Number of such moves since `moves_since`. */
	ha_time moves_since;
	char problem[HB_PROBLEM_SIZE];
};

struct kernel_interfaces {
	struct kernel_interface *at;
	unsigned int n;
};

struct hb_bpf {
	struct bpf_object *object;
	int state_fd, addresses_fd; /* Owned by `object`. */
	int program_fd[PROGRAM_COUNT_];
	struct ring_buffer *wakeup_ring; /* NULL if BPF timers are not available. */
	int timers_fd, wakeup_fd;	 /* Owned by `object`. */
	int unit_fd;			 /* the program for cgroups of units; -1: not loaded yet */
	struct hb_bpf_program_info program[PROGRAM_COUNT_];
	struct kernel_interfaces interfaces;
	unsigned int rotation; /* The interface with which the next rotating check starts. */
	/*
	 * Interfaces that changed since the last check. `touched_more` means that the list is
	 * incomplete.
	 */
	int notify_fd;
	int touched[KERNEL_TOUCHED_MAX];
	unsigned int n_touched;
	bool touched_more;
	char notify_buffer[8192];
	struct hb_bpf_deferral deferral;
	struct kernel_state *state; /* the map, shared with the programs */
	uint64_t lease_number;	    /* The lease to which the current generation belongs. */
	bool has_lease_number;
	unsigned int n_addresses;
	/* A copy of the contents of hf_addresses. */
	struct kernel_address address[KERNEL_ADDRESSES_MAX];
};

/* ---- hb/loader/bpf_error.c ---- */

/* Starts capturing libbpf's messages instead of printing them, and discards earlier ones. */
void loader_reset_libbpf_log(void);
/* Formats "step: reason; likely cause; libbpf's message". Returns `r`. */
int loader_format_error(char error[HB_ERROR_SIZE], int r, const char *step);

/* ---- hb/loader/bpf_links.c ---- */

typedef int kernel_message_f(const struct nlmsghdr *message, void *arg);
/*
 * Calls `f` for each message of a dump until it fails. Returns -EINTR if a change interrupted the
 * dump.
 */
_must_check_ int loader_netlink_dump(const struct nlmsghdr *request, kernel_message_f *f,
				     void *arg);

struct kernel_link {
	int index;
	char name[IF_NAMESIZE];
	bool link_layer; /* it has Ethernet headers */
	/*
	 * No traffic starts or ends here: it is a port of a bridge, bond or switch, and that master
	 * has the programs.
	 */
	bool is_port;
	bool veth;
	bool container_port; /* a veth without an address other than link-local ones (K13a) */
};
struct kernel_links {
	struct kernel_link *link;
	unsigned int n, size;
};
/* Lists all interfaces of the namespace except loopback. */
_must_check_ int loader_list_links(struct kernel_links *ret);
void loader_free_links(struct kernel_links *links);
/* Opens the netlink socket that hb_bpf_read_iface_changes() reads. */
_must_check_ int loader_open_notifications(void);

/* ---- hb/loader/bpf_hook.c ---- */

/* One direction of one interface. */
struct iface_hook {
	int index;
	char name[IF_NAMESIZE];
	bool link_layer;
	bool veth, container_port; /* as in struct kernel_link */
	bool egress;
};

/* The programs that are attached to a hook. */
struct hook_state {
	bool tcx;
	unsigned int n_ahead; /* Number of foreign programs that run before ours. */
	/* Our program. If there is none, `id` is 0 and, for tc, `handle` is a free one. */
	__u32 id, handle;
	__u32 spare, spare_handle; /* A second, redundant program of ours. */
};

/* The program to attach to a hook. */
struct hook_programs {
	__u32 id;
	int fd;
	/* Another program for the same direction, which holds the position during a move. */
	int placeholder_fd;
	/* Ours may be moved to the front again if foreign programs precede it. */
	bool may_move_first;
};

typedef int kernel_hook_f(const struct iface_hook *hook, void *arg, char error[HB_ERROR_SIZE]);
/*
 * Calls `f` for ingress and then egress. Returns 1 on success, 0 if the interface is gone, or
 * -errno.
 */
_must_check_ int loader_for_both_hooks(const struct kernel_link *link, kernel_hook_f *f, void *arg,
				       char error[HB_ERROR_SIZE]);
/*
 * Calls `f` for both hooks of every interface except loopback. Returns the number of interfaces
 * without a failure, or the first failure with the message that `f` wrote. An interface that has
 * disappeared is not a failure.
 */
_must_check_ int loader_for_each_hook(kernel_hook_f *f, void *arg, char error[HB_ERROR_SIZE]);
/*
 * Returns the ID of our program at the hook, 0 if there is none, or -EEXIST if foreign filters use
 * our handles.
 */
_must_check_ int loader_get_hook_program_id(const struct iface_hook *hook);
enum { KERNEL_HOOK_KEPT, KERNEL_HOOK_ATTACHED, KERNEL_HOOK_MOVED_FIRST };
/*
 * Ensures that our program is attached and runs first, replacing an older one. Returns
 * KERNEL_HOOK_... or -errno.
 */
_must_check_ int loader_attach_hook(const struct iface_hook *hook,
				    const struct hook_programs *programs,
				    char error[HB_ERROR_SIZE]);
/* Detaches our program if present, and removes the clsact qdisc if it is then empty. */
_must_check_ int loader_detach_hook(const struct iface_hook *hook, void *unused,
				    char error[HB_ERROR_SIZE]);

/* `known` is the ID of a program known to be ours. Returns -EINVAL if the kernel has no tcx. */
_must_check_ int loader_query_tcx_hook(const struct iface_hook *hook, __u32 known,
				       struct hook_state *ret);
/* Attaches ahead of all other programs, or replaces our existing one. */
_must_check_ int loader_attach_tcx(const struct iface_hook *hook, const struct hook_state *state,
				   int program_fd);

/* ---- hb/loader/bpf_attach.c ---- */

/* As loader_attach_hook(), with the program of `kernel` for that hook. */
_must_check_ int loader_attach_program(struct hb_bpf *kernel, const struct iface_hook *hook,
				       bool may_move_first, char error[HB_ERROR_SIZE]);

/* ---- hb/loader/bpf_adopt.c ---- */

/*
 * Returns the ID of the state map that a program uses, regardless of which process loaded it, or 0
 * if it has none.
 */
__u32 loader_get_state_map_id(__u32 program);

/* The maps that previous agents left active. */
struct inherited_maps {
	int state_fd, addresses_fd; /* The maps to reuse; -1 if there are none. */
	bool others;		    /* Some attached programs use other maps. */
	bool kept;		    /* state_fd was not reset, so its lease continues. */
};

/*
 * Finds the maps of attached programs and resets them all (rule K10). This must happen first, even
 * if loading our programs fails afterwards. Addresses protected in further sets of maps are merged
 * into the first set. A map in which the incarnation `keep` has a valid lease is not reset (K16).
 */
_must_check_ int loader_adopt_maps(uint64_t keep, struct inherited_maps *ret,
				   char error[HB_ERROR_SIZE]);
void loader_close_inherited_maps(struct inherited_maps *inherited);

/* ---- hb/loader/bpf_maps.c ---- */

/* Maps state_fd into memory and reads the protected addresses. */
_must_check_ int loader_mmap_state(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/* Writes the cluster configuration into the state map. No probe is answered meanwhile. */
void loader_configure_state(struct hb_bpf *kernel, const struct hb_bpf_config *config);
/* Continues with the lease that is already in the map (rule K16). */
void loader_resume_state(struct hb_bpf *kernel, const struct hb_bpf_config *config);

#endif
