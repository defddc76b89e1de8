/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_LOADER_BPF_LOAD_H
#define HF_HB_LOADER_BPF_LOAD_H

/* Internal interfaces of the BPF loader. The rule numbers refer to docs/design/kernel.md. */

#include "include/hb_bpf.h"

#include <bpf/libbpf.h>
#include <linux/netlink.h>
#include <linux/types.h>
#include <net/if.h>

/* This header must come last, because it needs the types that are included above. */
#include "hb/bpf/writer.h"

/*
 * Holdfast's tc filters are identified by one of two consecutive handles. Their priority of 1 puts
 * them ahead of the filters of other programs.
 */
#define KERNEL_TC_HANDLE   0x4846 /* "HF" in ASCII */
#define KERNEL_TC_HANDLES  2
#define KERNEL_TC_PRIORITY 1
/* If this environment variable is set, the loader behaves as if the kernel had no tcx. */
#define KERNEL_NO_TCX "HOLDFAST_NO_TCX"
/* If this environment variable is set, the loader behaves as if the kernel had no BPF timers. */
#define KERNEL_NO_TIMERS	"HOLDFAST_NO_TIMERS"
#define KERNEL_TOUCHED_MAX	32
#define KERNEL_ADDRESSES_MAX	512 /* The capacity of the BPF map hf_addresses. */
#define KERNEL_STATE_NAME	"hf_state"
#define KERNEL_ADDRESS_NAME	"hf_addresses"
#define KERNEL_VIRTUAL_MAC_NAME "hf_virtual_macs"
#define KERNEL_RESUMED_NAME	"hf_resumed"
#define KERNEL_PROGRAM_NAME	"hf_" /* Prefix of the names of all our programs. */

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
	/*
	 * Set while this daemon needs the address in the lease filter. The flag is clear for
	 * addresses that were inherited from a previous daemon, or have been retired. Such
	 * addresses may be pruned.
	 */
	bool ours;
	bool muted;
	struct kernel_virtual_mac virtual_mac; /* All zeros if the address has none. */
};

/* An interface that existed at the last scan. */
struct kernel_interface {
	int index;
	char name[IF_NAMESIZE];
	/* The interface is a port of a bridge or bond, and so gets no BPF programs. */
	bool is_port;
	bool deferred;	 /* Attaching is postponed; see hb_bpf_defer_container_ports(). */
	ha_time seen_at; /* When the interface was first seen. */
	/*
	 * 0 if the ingress and egress programs are both active; otherwise -errno, with the reason
	 * in `problem`.
	 */
	int failure;
	int reported_failure; /* The `failure` that hb_bpf_next_attach_change() last returned. */
	/*
	 * Our program had to be moved ahead of other programs again, and that has not been reported
	 * yet.
	 */
	bool moved_first;
	/* How often our program has been moved to the front since `moves_since`. */
	uint8_t n_moves;
	ha_time moves_since;
	char problem[HB_PROBLEM_SIZE];
};

struct kernel_interfaces {
	struct kernel_interface *at;
	unsigned int n;
};

struct hb_bpf {
	struct bpf_object *object;
	/* These descriptors belong to `object`, which closes them. */
	int state_fd, addresses_fd, virtual_macs_fd;
	int program_fd[PROGRAM_COUNT_];
	struct ring_buffer *wakeup_ring; /* NULL if BPF timers are not available. */
	int timers_fd, wakeup_fd; /* These descriptors belong to `object`, which closes them. */
	/*
	 * The BPF program that filters the traffic of systemd units, or -1 if it is not loaded yet.
	 */
	int unit_fd;
	bool unit_pinned; /* false as long as the pin may be that of a previous daemon */
	struct hb_bpf_program_info program[PROGRAM_COUNT_];
	struct kernel_interfaces interfaces;
	/*
	 * The position in `interfaces` at which the next scan continues to recheck unchanged
	 * interfaces.
	 */
	unsigned int rotation;
	/*
	 * The netlink socket for interface notifications, and the indexes of the interfaces that
	 * have changed since the last scan. `touched_more` is set if that list is incomplete.
	 */
	int notify_fd;
	int touched[KERNEL_TOUCHED_MAX];
	unsigned int n_touched;
	bool touched_more;
	_Alignas(uint32_t) char notify_buffer[8192];
	struct hb_bpf_deferral deferral;
	/* The memory-mapped state map, which is shared with the BPF programs. */
	struct kernel_state *state;
	/*
	 * Sequence number of the lease that was last passed to hb_bpf_set_lease(). It stays the
	 * same while a lease is renewed. A different number means a newly acquired lease, for which
	 * the kernel must not count earlier grants from peers.
	 */
	uint64_t lease_number;
	bool has_lease_number;
	unsigned int n_addresses;
	/* A copy of the contents of hf_addresses. */
	struct kernel_address address[KERNEL_ADDRESSES_MAX];
};

/* ---- hb/loader/bpf_error.c ---- */

/* Starts capturing libbpf's messages instead of printing them, and discards earlier ones. */
void loader_reset_libbpf_log(void);
/*
 * Writes an error message of the form "step: reason; likely cause; libbpf's message" for the error
 * code `r`. Returns `r`, except that -EACCES becomes -EPERM if a capability is missing, and -EINVAL
 * otherwise.
 */
int loader_format_error(char error[HB_ERROR_SIZE], int r, const char *step);

/* ---- hb/loader/bpf_links.c ---- */

typedef int kernel_message_f(const struct nlmsghdr *message, void *arg);
/*
 * Sends a netlink dump request and calls `f` for each message of the reply, stopping if `f` fails.
 * Returns -EINTR if a concurrent change interrupted the dump.
 */
_must_check_ int loader_netlink_dump(const struct nlmsghdr *request, kernel_message_f *f,
				     void *arg);

struct kernel_link {
	int index;
	char name[IF_NAMESIZE];
	bool link_layer; /* Packets on this interface have Ethernet headers. */
	/*
	 * The interface is a port of a bridge, bond or virtual switch. No traffic starts or ends on
	 * it, so the BPF programs are attached to its master device instead.
	 */
	bool is_port;
	bool veth;
	/*
	 * The interface is a veth that has only link-local addresses, and so presumably leads to a
	 * container (rule K13a).
	 */
	bool container_port;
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

/* ---- hb/loader/bpf_virtual_mac.c ---- */

/* Replaces the virtual MAC address of `a`. Returns 0, or -errno and leaves `a` without one. */
_must_check_ int loader_set_virtual_mac(struct hb_bpf *kernel, struct kernel_address *a,
					const struct kernel_virtual_mac *entry);
void loader_clear_virtual_mac(struct hb_bpf *kernel, struct kernel_address *a);
/* Reads the virtual MAC address that a previous daemon has given to `a`, if any. */
void loader_inherit_virtual_mac(struct hb_bpf *kernel, struct kernel_address *a);
void loader_empty_virtual_mac_map(int fd);

/* ---- hb/loader/bpf_hook.c ---- */

/* A place where a BPF program can be attached: the ingress or the egress side of one interface. */
struct iface_hook {
	int index;
	char name[IF_NAMESIZE];
	bool link_layer;
	bool veth, container_port; /* These flags are copied from struct kernel_link. */
	bool egress;
};

/* The programs that are attached to a hook. */
struct hook_state {
	bool tcx;
	unsigned int n_ahead; /* The number of other software's programs that run before ours. */
	/*
	 * The ID and tc handle of our program. If the program is not attached, `id` is 0 and, for
	 * tc, `handle` is an unused handle.
	 */
	__u32 id, handle;
	/* The ID and tc handle of a second, redundant program of ours, if one is attached. */
	__u32 spare, spare_handle;
};

/* The program to attach to a hook. */
struct hook_programs {
	__u32 id;
	int fd;
	/*
	 * Another of our programs for the same direction. It filters the traffic while the main
	 * program is being moved to the front.
	 */
	int placeholder_fd;
	/* Whether our program may be moved to the front again if other programs run before it. */
	bool may_move_first;
};

typedef int kernel_hook_f(const struct iface_hook *hook, void *arg, char error[HB_ERROR_SIZE]);
/*
 * Calls `f` for the ingress hook and then the egress hook of an interface. Returns 1 on success, 0
 * if the interface is gone, or -errno.
 */
_must_check_ int loader_for_both_hooks(const struct kernel_link *link, kernel_hook_f *f, void *arg,
				       char error[HB_ERROR_SIZE]);
/*
 * Calls `f` for both hooks of every interface except loopback. Returns the number of interfaces for
 * which `f` succeeded. If any call failed, returns the first -errno together with its message. An
 * interface that has disappeared does not count as a failure.
 */
_must_check_ int loader_for_each_hook(kernel_hook_f *f, void *arg, char error[HB_ERROR_SIZE]);
/*
 * Returns the ID of our BPF program at the hook, 0 if there is none, or -EEXIST if other programs'
 * tc filters use both of our handles.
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

/*
 * Finds our program at a tcx hook and stores the result in *ret. `known` is the ID of a program
 * that is known to be ours, or 0. Returns -EINVAL if the kernel has no tcx.
 */
_must_check_ int loader_query_tcx_hook(const struct iface_hook *hook, __u32 known,
				       struct hook_state *ret);
/*
 * Attaches a program to a tcx hook, either in place of our existing program or, if there is none,
 * ahead of all others.
 */
_must_check_ int loader_attach_tcx(const struct iface_hook *hook, const struct hook_state *state,
				   int program_fd);

/* ---- hb/loader/bpf_attach.c ---- */

/*
 * Chooses the loaded program that fits the hook's direction and device type, and attaches it with
 * loader_attach_hook().
 */
_must_check_ int loader_attach_program(struct hb_bpf *kernel, const struct iface_hook *hook,
				       bool may_move_first, char error[HB_ERROR_SIZE]);

/* ---- hb/loader/bpf_adopt.c ---- */

/*
 * Returns the ID of the state map that a program uses, regardless of which process loaded the
 * program. Returns 0 if the program has no state map.
 */
__u32 loader_get_state_map_id(__u32 program);
/*
 * Opens the map hf_resumed of a program whose state map has the ID `state`. Returns a descriptor,
 * -ENOENT for any other program, or another -errno.
 */
_must_check_ int loader_open_resumed_map(__u32 program, __u32 state);

/* The BPF maps of the programs that previous daemons have left attached. */
struct inherited_maps {
	int state_fd, addresses_fd, virtual_macs_fd; /* The maps to reuse; -1 if there are none. */
	bool others; /* Some attached programs use maps other than these, and must be replaced. */
	bool kept;   /* The state map was not reset, so the lease in it continues. */
};

/*
 * Finds the maps of the BPF programs that previous daemons have left attached. Each state map is
 * reset, which ends the lease stored in it (rule K10). The exception is a map that holds a valid
 * lease of the incarnation `keep` (rule K16). If there are several sets of maps, their filtered
 * addresses are merged into the first set. Call this before loading new programs, so that the old
 * leases end even if loading fails.
 */
_must_check_ int loader_adopt_maps(uint64_t keep, struct inherited_maps *ret,
				   char error[HB_ERROR_SIZE]);
void loader_close_inherited_maps(struct inherited_maps *inherited);

/* ---- hb/loader/bpf_maps.c ---- */

/*
 * Maps the state map into memory, and reads the addresses that the lease filter currently covers.
 */
_must_check_ int loader_mmap_state(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/* Writes the cluster configuration into the state map. No probe is answered meanwhile. */
void loader_configure_state(struct hb_bpf *kernel, const struct hb_bpf_config *config);
/*
 * Takes over a state map whose lease continues across a hot restart, and updates the configuration
 * in it (rule K16).
 */
void loader_resume_state(struct hb_bpf *kernel, const struct hb_bpf_config *config);

#endif
