/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_KERNEL_H
#define HF_HB_KERNEL_H

/* Inside of the kernel path in user space: hb/kernel*.c. docs/kernel.md has the rules. */

#include "include/kernel.h"

#include <bpf/libbpf.h>
#include <linux/netlink.h>
#include <linux/types.h>
#include <net/if.h>

/* these need the types included above */
#include "hb/bpf/writer.h"

/* What marks our filters at tc: one of two handles. Priority 1: before what others have there. */
#define KERNEL_TC_HANDLE     0x4846 /* "HF" */
#define KERNEL_TC_HANDLES    2
#define KERNEL_TC_PRIORITY   1
#define KERNEL_NO_TCX	     "HOLDFAST_NO_TCX"	  /* set in the environment: as on older kernels */
#define KERNEL_NO_TIMERS     "HOLDFAST_NO_TIMERS" /* likewise */
#define KERNEL_TOUCHED_MAX   32
#define KERNEL_ADDRESSES_MAX 512 /* elements of hf_addresses */
#define KERNEL_STATE_NAME    "hf_state"
#define KERNEL_ADDRESS_NAME  "hf_addresses"
#define KERNEL_PROGRAM_NAME  "hf_" /* so all of ours begin */

_Static_assert(HB_KEYS_MAX == KERNEL_KEYS_MAX && LINKS_MAX == KERNEL_LINKS_MAX &&
		       NODES_MAX == KERNEL_NODES_MAX,
	       "the agent and its kernel agree");

enum kernel_program {
	PROGRAM_INGRESS,
	PROGRAM_EGRESS,
	PROGRAM_INGRESS_L3, /* of devices without a link-layer header */
	PROGRAM_EGRESS_L3,
	PROGRAM_COUNT_
};

struct kernel_address {
	uint8_t key[16]; /* of hf_addresses */
	bool ours;	 /* this process protected it */
	bool muted;
};

/* An interface that was there at the last walk. */
struct kernel_interface {
	int index;
	char name[IF_NAMESIZE];
	bool is_port;	 /* it carries no programs (struct kernel_link) */
	bool deferred;	 /* it carries none yet: hb_kernel_defer() */
	ha_time seen_at; /* first */
	int failure;	 /* -errno: the programs are not both in force there, `problem` says why */
	int reported_failure;	 /* of `failure`: what hb_kernel_news() said last */
	bool moved_first;	 /* news: ours had to be put before those of others again */
	uint8_t n_moves;	 /* so often since `raises_since` */
	ha_time moves_since;
	char problem[HB_PROBLEM_SIZE];
};

struct kernel_interfaces {
	struct kernel_interface *at;
	unsigned int n;
};

struct hb_bpf {
	struct bpf_object *object;
	int state_fd, addresses_fd; /* of the object */
	int program_fd[PROGRAM_COUNT_];
	struct ring_buffer *wakeup_ring; /* NULL: there are no alarms */
	int timers_fd, wakeup_fd;	  /* of the object */
	int unit_fd;		  /* the program for cgroups of units; -1: not loaded yet */
	struct hb_bpf_program_info program[PROGRAM_COUNT_];
	struct kernel_interfaces interfaces;
	unsigned int rotation; /* where the next look at old ones begins */
	/* interfaces that somebody changed since the last look; `touched_more`: and others */
	int notify_fd;
	int touched[KERNEL_TOUCHED_MAX];
	unsigned int n_touched;
	bool touched_more;
	char notify_buffer[8192];
	struct hb_bpf_deferral deferral;
	struct kernel_state *state; /* the map, shared with the programs */
	uint64_t lease_number;	    /* of the lease that the present generation is of */
	bool has_lease_number;		    /* `number` is set */
	unsigned int n_addresses;
	struct kernel_address address[KERNEL_ADDRESSES_MAX]; /* what hf_addresses holds */
};

/* ---- hb/kernel_error.c ---- */

/* From now on libbpf's lines are kept, not printed. */
void loader_reset_libbpf_log(void);
/* Writes "what: reason; likely cause; what libbpf said". Returns r. */
int loader_format_error(char error[HB_ERROR_SIZE], int r, const char *step);

/* ---- hb/kernel_netlink.c ---- */

typedef int kernel_message_f(const struct nlmsghdr *message, void *arg);
/* Calls `f` for each message of a dump, until it fails. -EINTR: things changed meanwhile. */
_must_check_ int loader_netlink_dump(const struct nlmsghdr *request, kernel_message_f *f, void *arg);

struct kernel_link {
	int index;
	char name[IF_NAMESIZE];
	bool link_layer; /* it has Ethernet headers */
	/* Nothing ends or begins there: a port of a bridge, bond or switch, which carries the
	 * programs for what is its own. */
	bool is_port;
	bool veth;
	bool container_port; /* a veth without an address other than link-local ones (K13a) */
};
struct kernel_links {
	struct kernel_link *link;
	unsigned int n, size;
};
/* All of the namespace but loopback. */
_must_check_ int loader_list_links(struct kernel_links *ret);
void loader_free_links(struct kernel_links *links);
/* A descriptor for hb_kernel_changed(). */
_must_check_ int loader_open_notifications(void);

/* ---- hb/kernel_hook.c ---- */

/* One direction of one interface. */
struct iface_hook {
	int index;
	char name[IF_NAMESIZE];
	bool link_layer;
	bool veth, container_port; /* as in struct kernel_link */
	bool egress;
};

/* What is at a hook. */
struct hook_state {
	bool tcx;
	unsigned int n_ahead; /* programs of others that run before ours */
	__u32 id, handle;    /* of our program; if there is none, id 0 and, at tc, a free handle */
	__u32 spare, spare_handle; /* another one of ours, which is not needed */
};

/* What is to be there. */
struct hook_programs {
	__u32 id;
	int fd;
	int placeholder_fd;	/* a second program for the same way, which keeps the place in a change */
	bool may_move_first; /* ours may be put first again, if others have put theirs before it */
};

typedef int kernel_hook_f(const struct iface_hook *hook, void *arg, char error[HB_ERROR_SIZE]);
/* The way in, then the way out. 1: all is well; 0: the interface is gone. */
_must_check_ int loader_for_both_hooks(const struct kernel_link *link, kernel_hook_f *f, void *arg,
				   char error[HB_ERROR_SIZE]);
/*
 * Calls `f` for every hook of the namespace but loopback's. Returns how many interfaces had no
 * failure at all; the first failure, with what `f` wrote, if there was one. An interface that went
 * meanwhile is no failure.
 */
_must_check_ int loader_for_each_hook(kernel_hook_f *f, void *arg, char error[HB_ERROR_SIZE]);
/* The program of ours there: its id; 0: none; -EEXIST: something foreign has our handles. */
_must_check_ int loader_get_hook_program_id(const struct iface_hook *hook);
enum { KERNEL_HOOK_KEPT, KERNEL_HOOK_ATTACHED, KERNEL_HOOK_MOVED_FIRST };
/* Sees to it that our program is there, in place of an older one, and first. */
_must_check_ int loader_attach_hook(const struct iface_hook *hook,
				    const struct hook_programs *programs,
				    char error[HB_ERROR_SIZE]);
/* Takes our program away, if one is there, and clsact if nothing is left in it. */
_must_check_ int loader_detach_hook(const struct iface_hook *hook, void *unused,
				    char error[HB_ERROR_SIZE]);

/* `known`: a program of ours. -EINVAL: the kernel has no tcx. */
_must_check_ int loader_query_tcx_hook(const struct iface_hook *hook, __u32 known,
				 struct hook_state *ret);
/* Attaches before all others, or in the place of our program that is there. */
_must_check_ int loader_attach_tcx(const struct iface_hook *hook, const struct hook_state *state,
				   int program_fd);

/* ---- hb/kernel_attach.c ---- */

/* As kernel_hook_attach(), with the program of `kernel` for that hook. */
_must_check_ int loader_attach_program(struct hb_bpf *kernel, const struct iface_hook *hook,
				    bool may_move_first, char error[HB_ERROR_SIZE]);

/* ---- hb/kernel_take.c ---- */

/* The id of the map with the state that a program uses, whoever loaded it; 0: it has none. */
__u32 loader_get_state_map_id(__u32 program);

/* What former agents left in force. */
struct inherited_maps {
	int state_fd, addresses_fd; /* maps to go on with; -1: none */
	bool others;		    /* programs are attached that use other maps */
	bool kept;		    /* state_fd was not reset: its lease goes on */
};

/*
 * Finds the maps of attached programs and resets all of them (rule K10): before anything else, and
 * also if the kernel path cannot be begun afterwards. What another set protects is added to
 * the first one. `keep`: an incarnation; a map in which it has a valid lease is not reset (K16).
 */
_must_check_ int loader_adopt_maps(uint64_t keep, struct inherited_maps *ret, char error[HB_ERROR_SIZE]);
void loader_close_inherited_maps(struct inherited_maps *inherited);

/* ---- hb/kernel_map.c ---- */

/* Maps state_fd and notes what is protected. */
_must_check_ int loader_mmap_state(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/* Writes who we are. Nothing is answered meanwhile. */
void loader_configure_state(struct hb_bpf *kernel, const struct hb_bpf_config *config);
/* Goes on with the lease that is in there (rule K16). */
void loader_resume_state(struct hb_bpf *kernel, const struct hb_bpf_config *config);

#endif
