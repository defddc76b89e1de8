/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_H
#define HF_HB_BPF_H

/*
 * The BPF datapath (docs/design/kernel.md): the tc programs that answer probes and enforce the
 * lease on floating IPs, the map that they share with the daemon, and the codec for probes. A
 * struct hb_bpf serves the network namespace of the thread that called hb_bpf_new(). Only three
 * functions block: hb_bpf_new() for some tenths of a second in the verifier, and
 * hb_bpf_attach_all() and hb_bpf_detach_all() for some milliseconds.
 */

#include "include/hb.h"

struct hb_bpf;

struct hb_bpf_config {
	uint64_t cluster_id;
	uint8_t self, n_nodes, n_links;
	uint16_t port;
	uint32_t votes[NODES_MAX];
	struct sockaddr_storage address[NODES_MAX][LINKS_MAX]; /* as in struct hb_udp_config */
	const struct hb_keys *keys;			       /* Used only during the call. */
	/*
	 * For a hot restart, these fields identify the previous daemon's incarnation and its lease,
	 * which the new daemon takes over (rule K16). Both are 0 for a normal start.
	 */
	uint64_t resume_incarnation, resume_number;
};

/*
 * Loads the BPF programs. If a previous daemon has left programs attached, their maps are reset and
 * reused. The reset ends the lease, revokes all delegations and stops the replies to probes (rule
 * K10). Attached programs that use other maps are replaced immediately, but no new interface gets a
 * program. The caller must read the core's start time after this call. Needs CAP_NET_ADMIN, CAP_BPF
 * and CAP_PERFMON, and CAP_SYS_ADMIN to reuse maps.
 *
 * On failure, `error` names the failed step and its likely cause, and our programs are detached if
 * possible. Errors include -EPERM (no CAP_BPF, or lockdown), -ENOSYS or -EOPNOTSUPP (no BPF or
 * clsact), -EINVAL (rejected by the verifier) and -ENOMEM.
 *
 * If resume_incarnation is set, maps that hold a valid lease of that incarnation are reused without
 * a reset. If there are no such maps, all maps are reset and the result is -ESTALE. After any
 * failure, retry without resume_incarnation.
 */
_must_check_ int hb_bpf_new(const struct hb_bpf_config *config, struct hb_bpf **ret,
			    char error[HB_ERROR_SIZE]);
/*
 * Returns a value that identifies the layout of the BPF maps in this build. A hot restart can reuse
 * the previous daemon's maps, and so keep the lease, only if the layout is the same.
 */
uint64_t hb_bpf_map_abi(void);
/*
 * Frees the resources of this process and returns NULL. Programs and maps stay attached and active.
 */
struct hb_bpf *hb_bpf_free(struct hb_bpf *kernel);

/*
 * Attaches the programs to every interface of the namespace except loopback and ports of bridges,
 * bonds and switches. Programs of another version are replaced atomically. Call it at start-up.
 * Returns the number of interfaces that have the programs, or -errno with a message if any
 * interface failed; the others are still attached.
 */
_must_check_ int hb_bpf_attach_all(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/*
 * Like hb_bpf_attach_all(), but checks only new and changed interfaces, plus a few others in
 * rotation. Returns the number of interfaces that needed attaching, or -errno if the interfaces
 * could not be listed.
 */
_must_check_ int hb_bpf_recheck_interfaces(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/* Returns a descriptor that is readable when interfaces or their tc configuration have changed. */
int hb_bpf_notification_fd(const struct hb_bpf *kernel);
/* Reads the pending notifications. Returns true if any interface needs checking. */
bool hb_bpf_read_iface_changes(struct hb_bpf *kernel);
/* Makes the next hb_bpf_recheck_interfaces() check this interface. */
void hb_bpf_mark_iface_changed(struct hb_bpf *kernel, int index);

/*
 * The settings for hb_bpf_defer_container_ports(). The BPF programs are attached to a container's
 * new network interface only after a delay of `us` microseconds (K13a).
 */
struct hb_bpf_deferral {
	uint64_t us;
	/*
	 * Indexes of the interfaces that are never deferred. The caller keeps the array valid until
	 * the next call.
	 */
	const int *except;
	unsigned int n_except;
};
void hb_bpf_defer_container_ports(struct hb_bpf *kernel, const struct hb_bpf_deferral *deferral);
/*
 * The number of descriptors that a forked child needs in order to attach the programs.
 * hb_bpf_get_attach_fds() returns them, and `kernel` keeps ownership.
 */
#define HB_BPF_ATTACH_FDS 5
void hb_bpf_get_attach_fds(const struct hb_bpf *kernel, int ret[HB_BPF_ATTACH_FDS]);

/* Writes the indexes of at most `max` interfaces that carry both programs. Returns how many. */
unsigned int hb_bpf_list_attached(const struct hb_bpf *kernel, int *ret, unsigned int max);
/* Returns the number of interfaces that had both programs at the last check. */
unsigned int hb_bpf_count_attached(const struct hb_bpf *kernel);

#define HB_PROBLEM_SIZE 160
struct hb_bpf_problem {
	int index;
	char interface[16];
	int error;	  /* -errno if leases are not enforced on the interface, otherwise 0. */
	bool moved_first; /* Our program was moved ahead of foreign filters again. */
	char text[HB_PROBLEM_SIZE]; /* Describes `error`, starting with the interface name. */
};
/*
 * Gets the nth interface, counted from 0, on which leases are not enforced. Returns 1, or 0 if
 * there are no more.
 */
_must_check_ int hb_bpf_get_attach_problem(const struct hb_bpf *kernel, unsigned int nth,
					   struct hb_bpf_problem *ret);
/*
 * Gets the next unreported change in the state of an interface. Returns 1, or 0 if there is none.
 */
_must_check_ int hb_bpf_next_attach_change(struct hb_bpf *kernel, struct hb_bpf_problem *ret);
/*
 * Detaches Holdfast's BPF programs, of any cluster, from all interfaces in this namespace. The
 * function is used on uninstall. A daemon that starts without BPF also calls this function, so that
 * the kernel stops granting leases for the previous daemon (K10); the core's start time must be
 * read afterwards. Returns the number of interfaces checked, or -errno. Needs no struct hb_bpf.
 */
_must_check_ int hb_bpf_detach_all(char error[HB_ERROR_SIZE]);

/*
 * Clears the lease and the protected addresses in the attached programs. The programs stay
 * attached. Call this function after a daemon has exited and its floating IPs have been removed.
 * Needs no struct hb_bpf.
 */
_must_check_ int hb_bpf_clear_lease_and_fips(char error[HB_ERROR_SIZE]);
/*
 * Like hb_bpf_clear_lease_and_fips(), but the addresses stay filtered, because services of their
 * groups may still run.
 */
_must_check_ int hb_bpf_end_lease(char error[HB_ERROR_SIZE]);

/* Sets the daemon's new incarnation, and starts answering probes with it. */
void hb_bpf_set_incarnation(struct hb_bpf *kernel, uint64_t incarnation);
/* Replaces the keys for probes, as during a key rotation. */
void hb_bpf_set_keys(struct hb_bpf *kernel, const struct hb_keys *keys);
/*
 * Stores the sequence number and time of the heartbeat just sent. The BPF responder includes this
 * information in its replies, so that peers can detect a stalled daemon.
 */
void hb_bpf_record_heartbeat(struct hb_bpf *kernel, uint64_t sequence, ha_time now);

/*
 * Implements CORE_ACTION_LEASE: stores the lease as the daemon sees it (K2). An `until` of
 * HA_TIME_ZERO means no lease.
 */
void hb_bpf_set_lease(struct hb_bpf *kernel, uint64_t number, ha_time until, uint64_t epoch,
		      uint64_t installed);
/* Sets the votes, by node, with which the kernel counts grants (K3). A hot restart keeps them. */
void hb_bpf_set_votes(struct hb_bpf *kernel, const uint32_t votes[NODES_MAX]);
/* Sets whether grants are kept from extending the lease in the kernel (V14). */
void hb_bpf_ignore_grants(struct hb_bpf *kernel, bool ignore);
/*
 * Sets the peers to which the kernel may grant leases (CORE_ACTION_DELEGATE, rules K8, K9). For
 * each of the other nodes, `ret_granted_at` receives the time of the kernel's last grant.
 */
void hb_bpf_delegate_grants(struct hb_bpf *kernel, const struct delegation *delegation,
			    ha_time ret_granted_at[NODES_MAX]);

struct hb_bpf_lease {
	/*
	 * Distinguishes this lease from earlier ones. The daemon increments the counter whenever it
	 * acquires or loses a lease, and stores it with hb_bpf_set_lease().
	 */
	uint64_t number;
	bool valid;		  /* The lease is valid at this moment (K3). */
	ha_time until[NODES_MAX]; /* Expiry of each peer's grant; may be in the past. */
	/* epoch of the view that ended the lease by excluding this node; 0: none */
	uint64_t refused_epoch;
	uint8_t refused_by;
};
/*
 * These two functions read the kernel's state of the lease (K7) from shared memory, without a
 * system call.
 */
/* Returns true if the kernel has ended the lease because a newer view excludes this node. */
bool hb_bpf_is_lease_refused(const struct hb_bpf *kernel);
void hb_bpf_read_lease(const struct hb_bpf *kernel, ha_time now, struct hb_bpf_lease *ret);

/*
 * Returns the descriptor that wakes the daemon during heartbeat offload, or -1 if this kernel has
 * no BPF timers. The descriptor becomes readable when a peer's probe is overdue (K21), and stays
 * readable until hb_bpf_ack_wakeup().
 */
int hb_bpf_wakeup_fd(const struct hb_bpf *kernel);
void hb_bpf_ack_wakeup(struct hb_bpf *kernel);
/*
 * Returns when a probe from `node` last armed the wakeup timer, or HA_TIME_ZERO. Costs one system
 * call.
 */
ha_time hb_bpf_timer_armed_at(const struct hb_bpf *kernel, uint8_t node);

/*
 * Subjects a floating IP to the lease filter (rule K12). `ip` has 4 or 16 bytes in network order.
 * Idempotent. Returns 0, -ENOSPC beyond NET_FIPS_MAX addresses, or another -errno.
 */
_must_check_ int hb_bpf_protect_address(struct hb_bpf *kernel, int family, const void *ip);
void hb_bpf_unprotect_address(struct hb_bpf *kernel, int family, const void *ip);
/*
 * Gives a protected address a virtual MAC address on the interface with index `link`, until the
 * address is unprotected or retired (docs/design/virtual-mac.md). Idempotent. Returns 0, -EINVAL if
 * the address is not protected, or another -errno.
 */
_must_check_ int hb_bpf_set_virtual_mac(struct hb_bpf *kernel, int family, const void *ip, int link,
					const uint8_t mac[6]);
/*
 * Suppresses ARP and ND for an address that another program has put on this node (K17). The address
 * stays muted until it is protected or unmuted; hb_bpf_unprotect_address() does not affect it.
 * Returns the same errors as hb_bpf_protect_address(). To unmute all addresses, pass NULL as `ip`.
 */
_must_check_ int hb_bpf_mute_address(struct hb_bpf *kernel, int family, const void *ip);
void hb_bpf_unmute_address(struct hb_bpf *kernel, int family, const void *ip);
/* Also true if the previous daemon has muted the address, until it is pruned. */
bool hb_bpf_is_address_muted(struct hb_bpf *kernel, int family, const void *ip);
/*
 * Marks a floating IP as removed from its interface. The lease filter keeps covering the address
 * until the next hb_bpf_prune_addresses().
 */
void hb_bpf_retire_address(struct hb_bpf *kernel, int family, const void *ip);
/*
 * Removes obsolete addresses from the lease filter, and returns their number. An address is
 * obsolete if it was passed to hb_bpf_retire_address(), or was inherited from a previous daemon and
 * not added again. The addresses must already have been removed from their interfaces.
 */
unsigned int hb_bpf_prune_addresses(struct hb_bpf *kernel);
/*
 * Like hb_bpf_prune_addresses(), but keeps the addresses for which `keep` returns true. Returns the
 * number kept.
 */
unsigned int hb_bpf_prune_addresses_except(struct hb_bpf *kernel,
					   bool (*keep)(int family, const void *ip, void *userdata),
					   void *userdata);

/*
 * Pins the lease filter for systemd units at `path` in a BPF file system, replacing any previously
 * pinned filter. systemd attaches the filter from there to the cgroup of a unit (rule K18).
 */
_must_check_ int hb_bpf_pin_unit_filter(struct hb_bpf *kernel, const char *path,
					char error[HB_ERROR_SIZE]);
/*
 * Attaches the filter that is pinned at `path` to a cgroup, in both directions. Returns 0 or
 * -errno.
 */
_must_check_ int hb_bpf_attach_unit_filter(const char *path, int cgroup_fd);
/* Undoes that, whichever daemon has attached the filter. Returns 0 or -errno. */
_must_check_ int hb_bpf_detach_unit_filter(int cgroup_fd);
/*
 * Attaches the filter that is pinned at `path` to the outgoing traffic of a cgroup through a link,
 * which no other program can detach. The link is pinned at `name`, and replaces an earlier one
 * without a gap. It ends with the cgroup, or when its pin is removed. Returns 0 or -errno.
 */
_must_check_ int hb_bpf_link_unit_filter(const char *path, int cgroup_fd, const char *name);
/*
 * Returns 1 if a filter that uses the same lease as the one pinned at `path` applies to this cgroup
 * in both directions, 0 if not, or -errno.
 */
_must_check_ int hb_bpf_is_cgroup_filtered(const char *path, int cgroup_fd);
/*
 * Lets the closed connections of a cgroup continue that the filter at `path` began to block after
 * `running_since` (rule K25). That holds only during the lease with this generation. The filter of
 * version 0.10.0 is skipped. Returns 0 or -errno.
 */
_must_check_ int hb_bpf_resume_cgroup(const char *path, int cgroup_fd, uint64_t cgroup_id,
				      uint64_t generation, ha_time running_since);
/* Returns the generation of the lease that was set last (rule K1). */
uint64_t hb_bpf_get_lease_generation(const struct hb_bpf *kernel);
/*
 * Lets all traffic of filtered systemd units pass until the next daemon starts, so that the
 * administrator can run the units. Call this function when the daemon exits after stopping
 * everything.
 */
void hb_bpf_release_units(struct hb_bpf *kernel);

/* ---- encoding and decoding probes, without I/O ---- */

struct hb_probe_keys {
	uint8_t n, sign;
	uint32_t id[HB_KEYS_MAX];
	uint64_t key[HB_KEYS_MAX][2];
};
void hb_probe_keys_derive(const struct hb_keys *keys, struct hb_probe_keys *ret);

#define HB_PROBE_BYTES 120
struct hb_probe_route {
	uint64_t cluster_id;
	uint8_t from, to; /* The node that sends the probe, and the node that answers it. */
	uint8_t link;
};
void hb_probe_encode(const struct hb_probe_route *route, const struct bpf_probe_request *probe,
		     const struct hb_probe_keys *keys, uint8_t out[HB_PROBE_BYTES]);
/* Returns true if the datagram starts with the magic number of probes. */
bool hb_is_probe_datagram(const uint8_t *data, size_t n);
/*
 * Authenticates and decodes the reply to a probe. `route` gives the probe's sender, receiver and
 * link. *ret is set only if the result is HB_OK.
 */
enum hb_drop_reason hb_probe_decode_reply(const struct hb_datagram *datagram,
					  const struct hb_probe_route *route,
					  const struct hb_probe_keys *keys,
					  struct bpf_probe_reply *ret);

/* ---- for the status ---- */

/*
 * Returns the name of a counter (enum kernel_count in hb/bpf/layout.h), or NULL past the last one.
 */
const char *hb_bpf_counter_name(unsigned int count);
uint64_t hb_bpf_read_counter(const struct hb_bpf *kernel, unsigned int count);
/* Size and verifier statistics of a loaded program, for tests and `--json`. */
struct hb_bpf_program_info {
	char name[32];
	uint32_t id, instructions, jited_bytes, verified;
	uint64_t load_us; /* Time to load all programs together. */
};
/* Gets the statistics of the loaded program `index`. Returns -ENOENT past the last program. */
_must_check_ int hb_bpf_get_program_info(const struct hb_bpf *kernel, unsigned int index,
					 struct hb_bpf_program_info *ret);

#endif
