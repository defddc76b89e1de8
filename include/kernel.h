/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_KERNEL_H
#define HF_KERNEL_H

/*
 * The kernel path (docs/kernel.md): BPF programs at tc that answer probes and enforce the lease
 * on floating IPs, the map that they share with the agent, and the codec of probes. One struct
 * hb_kernel serves one network namespace: that of the thread that called hb_kernel_new().
 * Nothing here blocks but hb_kernel_new(), for some tenths of a second (the verifier), and
 * hb_kernel_attach() and hb_kernel_detach(), for some milliseconds.
 */

#include "include/hb.h"

struct hb_bpf;

struct hb_bpf_config {
	uint64_t cluster_id;
	uint8_t self, n_nodes, n_links;
	uint16_t port;
	uint32_t votes[NODES_MAX];
	struct sockaddr_storage address[NODES_MAX][LINKS_MAX]; /* as in struct hb_lan_config */
	const struct hb_keys *keys;			       /* read during the call */
	/* rule K16: the incarnation whose lease goes on, and the number of that lease; 0: none */
	uint64_t resume_incarnation, resume_number;
};

/*
 * Loads the programs. Maps that a former agent left attached are taken over, and reset first of
 * all: no lease, nothing delegated, nothing answered (rule K10); the core's first `now` comes after
 * this. Attaches to nothing new yet; but programs that use other maps (of another layout, say) are
 * replaced at once. Needs CAP_NET_ADMIN, CAP_BPF and CAP_PERFMON; to take over, CAP_SYS_ADMIN.
 * -errno with a sentence in `error` that says what was refused and what that may be due to: -EPERM
 * (no CAP_BPF, lockdown), -ENOSYS or -EOPNOTSUPP (kernel without BPF or clsact), -EINVAL (refused
 * by the verifier), -ENOMEM. Then nothing of ours stays attached, if that is possible. With
 * resume_incarnation maps in which its lease is valid are taken over as they are. -ESTALE: there
 * are no such maps, and all others were reset. Then, and after any other failure, call it again
 * without resume_incarnation.
 */
_must_check_ int hb_bpf_new(const struct hb_bpf_config *config, struct hb_bpf **ret,
			       char error[HB_ERROR_SIZE]);
/* The form of the maps in this build: a lease goes on only in maps of the same form. */
uint64_t hb_bpf_map_abi(void);
/* Frees what this process holds. Programs and maps stay attached and in force. */
struct hb_bpf *hb_bpf_free(struct hb_bpf *kernel);

/*
 * Attaches to every interface of the namespace that does not carry the programs yet, but loopback
 * and ports of bridges, bonds and switches; programs of another version are replaced, without a
 * gap. To be called at the start. Returns the number of interfaces that carry them; -errno and a
 * sentence, if one could not be served (the others are).
 */
_must_check_ int hb_bpf_attach_all(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/*
 * As hb_kernel_attach(), for interfaces that are new or were touched since the last call of either,
 * and for a few of the others in turn. Returns how many had to be attached; -errno if nothing could
 * be looked at.
 */
_must_check_ int hb_bpf_recheck_interfaces(struct hb_bpf *kernel, char error[HB_ERROR_SIZE]);
/* Readable when somebody has changed interfaces or what is at them. */
int hb_bpf_notification_fd(const struct hb_bpf *kernel);
/* Reads what changed. Whether there is something to look at. */
bool hb_bpf_read_iface_changes(struct hb_bpf *kernel);
/* The next look is to include this interface. */
void hb_bpf_mark_iface_changed(struct hb_bpf *kernel, int index);

/* From now on hb_kernel_look() leaves a new container port alone for a while (K13a). */
struct hb_bpf_deferral {
	uint64_t us;
	const int *except; /* interface indexes; the caller's, valid until the next call */
	unsigned int n_except;
};
void hb_bpf_defer_container_ports(struct hb_bpf *kernel, const struct hb_bpf_deferral *deferral);
/* The descriptors that a forked child needs for the functions above. `kernel` owns them. */
#define HB_BPF_ATTACH_FDS 5
void hb_bpf_get_attach_fds(const struct hb_bpf *kernel, int ret[HB_BPF_ATTACH_FDS]);

/* Writes the indexes of at most `max` interfaces that carry both programs. Returns how many. */
unsigned int hb_bpf_list_attached(const struct hb_bpf *kernel, int *ret, unsigned int max);
/* How many interfaces carried both programs at the last attach or look. */
unsigned int hb_bpf_count_attached(const struct hb_bpf *kernel);

#define HB_PROBLEM_SIZE 160
struct hb_bpf_problem {
	int index;
	char interface[16];
	int error;		    /* -errno: leases are not enforced there; 0: they are */
	bool moved_first;		    /* ours was put before the filters of others again */
	char text[HB_PROBLEM_SIZE]; /* of `error`: a sentence that begins with the interface */
};
/* The nth interface, from 0, on which leases are not enforced: 1; 0: there are no more. */
_must_check_ int hb_bpf_get_attach_problem(const struct hb_bpf *kernel, unsigned int nth,
				   struct hb_bpf_problem *ret);
/* Takes out what has changed about an interface since it was last told: 1; 0: nothing. */
_must_check_ int hb_bpf_next_attach_change(struct hb_bpf *kernel, struct hb_bpf_problem *ret);
/*
 * Detaches everything of every cluster from the interfaces of this namespace: at uninstall, and at
 * the start of an agent that is to do without (it takes back what a former one delegated, K10; the
 * core's first `now` comes after this). Returns the number of interfaces looked at. Needs no
 * struct hb_kernel.
 */
_must_check_ int hb_bpf_detach_all(char error[HB_ERROR_SIZE]);

/* An agent has ended and its floating IPs are removed: the programs that stay attached forget these
 * addresses and the lease, and go on with the rest. Needs no struct hb_kernel. */
_must_check_ int hb_bpf_clear_lease_and_fips(char error[HB_ERROR_SIZE]);
/* The same, but the addresses stay filtered, because services of their groups may still run. */
_must_check_ int hb_bpf_end_lease(char error[HB_ERROR_SIZE]);

/* An agent's new life begins: peers are told this incarnation, and are answered from now on. */
void hb_bpf_set_incarnation(struct hb_bpf *kernel, uint64_t incarnation);
/* The keys of probes (rotation). */
void hb_bpf_set_keys(struct hb_bpf *kernel, const struct hb_keys *keys);
/* A vector was sent. */
void hb_bpf_record_heartbeat(struct hb_bpf *kernel, uint64_t sequence, ha_time now);

/* CORE_ACTION_LEASE: the agent's word (rule K2). HA_TIME_ZERO: no lease. */
void hb_bpf_set_lease(struct hb_bpf *kernel, uint64_t number, ha_time until, uint64_t epoch,
		     uint64_t installed);
/* CORE_ACTION_DELEGATE (rules K8, K9). `ret_granted_at`: by node, of those left out. */
void hb_bpf_delegate_grants(struct hb_bpf *kernel, const struct delegation *delegation,
			ha_time ret_granted_at[NODES_MAX]);

struct hb_bpf_lease {
	uint64_t number;	  /* of the lease that it is about */
	bool valid;		  /* by rule K3, now */
	ha_time until[NODES_MAX]; /* grants in force or over, by peer */
	uint64_t refused_epoch;	  /* 0: not refused */
	uint8_t refused_by;
};
/* What the kernel knows (rule K7). A read of shared memory, no system call. */
bool hb_bpf_is_lease_refused(const struct hb_bpf *kernel); /* it has a refused_epoch */
void hb_bpf_read_lease(const struct hb_bpf *kernel, ha_time now, struct hb_bpf_lease *ret);

/* Readable when a probe of a pacer is late (rule K21), until hb_kernel_bell_heard(); -1: this
 * kernel has no timers. */
int hb_bpf_wakeup_fd(const struct hb_bpf *kernel);
void hb_bpf_ack_wakeup(struct hb_bpf *kernel);
/* When a probe of that node has last set the alarm; HA_TIME_ZERO: never. One system call. */
ha_time hb_bpf_timer_armed_at(const struct hb_bpf *kernel, uint8_t node);

/*
 * Floating IPs under lease (rule K12), by address: `ip` has 4 or 16 bytes in network order.
 * -ENOSPC (over NET_FIPS_MAX), -errno. Protecting twice is fine.
 */
_must_check_ int hb_bpf_protect_address(struct hb_bpf *kernel, int family, const void *ip);
void hb_bpf_unprotect_address(struct hb_bpf *kernel, int family, const void *ip);
/* An address that others have put on this node answers nobody (rule K17), until it is protected or
 * unmuted: to stop it here once more changes nothing. `ip` NULL: all that are muted. Errors as
 * above. */
_must_check_ int hb_bpf_mute_address(struct hb_bpf *kernel, int family, const void *ip);
void hb_bpf_unmute_address(struct hb_bpf *kernel, int family, const void *ip);
/* The address has left its interface, but stays protected until it is pruned. */
void hb_bpf_retire_address(struct hb_bpf *kernel, int family, const void *ip);
/* Takes out what a former agent protected and this one did not, and what was retired: to be called
 * when these addresses were removed from the interfaces. Returns the number. */
unsigned int hb_bpf_prune_addresses(struct hb_bpf *kernel);
/* The same, except for the addresses for which `keep` returns true. Returns how many those are. */
unsigned int hb_bpf_prune_addresses_except(struct hb_bpf *kernel,
				    bool (*keep)(int family, const void *ip, void *userdata),
				    void *userdata);

/*
 * Units under lease (rule K18). hb_kernel_offer() gives the program a name in a BPF file system, in
 * place of a former one, by which systemd puts it at the cgroup of a unit.
 */
_must_check_ int hb_bpf_pin_unit_filter(struct hb_bpf *kernel, const char *path,
				 char error[HB_ERROR_SIZE]);
/* Whether the program for units is in force for this cgroup, both ways, with the lease of this
 * node: 1, 0, -errno. */
_must_check_ int hb_bpf_is_cgroup_filtered(const struct hb_bpf *kernel, int cgroup_fd);
/* The agent ends, and has stopped all: until the next one begins, units are a person's. */
void hb_bpf_release_units(struct hb_bpf *kernel);

/* ---- codec of probes: pure ---- */

struct hb_probe_keys {
	uint8_t n, sign;
	uint32_t id[HB_KEYS_MAX];
	uint64_t key[HB_KEYS_MAX][2];
};
void hb_probe_keys_derive(const struct hb_keys *keys, struct hb_probe_keys *ret);

#define HB_PROBE_BYTES 120
struct hb_probe_route {
	uint64_t cluster_id;
	uint8_t from, to; /* who asks, who answers */
	uint8_t link;
};
void hb_probe_encode(const struct hb_probe_route *route, const struct bpf_probe_request *probe,
		     const struct hb_probe_keys *keys, uint8_t out[HB_PROBE_BYTES]);
/* Whether a packet is one of ours to look at: magic. */
bool hb_is_probe_datagram(const uint8_t *data, size_t n);
/* Checks and decodes an answer to a probe that went by `route`. *ret on HB_OK only. */
enum hb_drop_reason hb_probe_decode_reply(const struct hb_datagram *datagram,
				const struct hb_probe_route *route,
				const struct hb_probe_keys *keys, struct bpf_probe_reply *ret);

/* ---- for the status ---- */

/* Counters of hb/bpf/layout.h (enum kernel_count) by a name; NULL behind the last. */
const char *hb_bpf_counter_name(unsigned int count);
uint64_t hb_bpf_read_counter(const struct hb_bpf *kernel, unsigned int count);
/* What the verifier said of each program: instructions, states. For tests and `--json`. */
struct hb_bpf_program_info {
	char name[32];
	uint32_t id, instructions, jited_bytes, verified;
	uint64_t load_us; /* of all of them together */
};
_must_check_ int hb_bpf_get_program_info(const struct hb_bpf *kernel, unsigned int index,
				   struct hb_bpf_program_info *ret); /* -ENOENT behind the last */

#endif
