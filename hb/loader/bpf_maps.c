/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The daemon's access to the BPF maps. The state map is shared memory; only the address map needs
 * system calls.
 */
#include "hb/loader/bpf_load.h"
#include "lib/util/clock.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/mman.h>

/* ---- cluster configuration ---- */

static const struct sockaddr_storage NO_ADDRESS;

/*
 * Converts a socket address to the 16-byte form used in the BPF maps. The result is all zeros if
 * there is no address.
 */
static void sockaddr_to_map_address(const struct sockaddr_storage *from, __u8 ret[16])
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)from;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)from;

	memset(ret, 0, 16);
	if (from->ss_family == AF_INET) {
		memset(ret + 10, 0xff, 2);
		memcpy(ret + 12, &v4->sin_addr, 4);
	} else if (from->ss_family == AF_INET6) {
		memcpy(ret, &v6->sin6_addr, 16);
	}
}

static void write_peer_config(struct kernel_state *s, const struct hb_bpf_config *c, uint8_t n)
{
	struct kernel_peer *peer = &s->peer[n];
	bool configured = false;

	/* A removed node has no address, and a witness may lack some. */
	for (uint8_t k = 0; n < c->n_nodes && n != c->self && k < c->n_links; k++)
		configured = configured || c->address[n][k].ss_family;
	peer->configured = configured;
	for (uint8_t k = 0; k < LINKS_MAX; k++) {
		bool is_there = configured && k < c->n_links;

		sockaddr_to_map_address(is_there ? &c->address[n][k] : &NO_ADDRESS,
					peer->address[k]);
	}
}

/* Writes the nodes and addresses to the state map while the BPF programs may be running. */
static void write_cluster_config(struct kernel_state *s, const struct hb_bpf_config *config)
{
	s->cluster_id = config->cluster_id;
	s->self = config->self;
	s->n_nodes = config->n_nodes;
	s->n_links = config->n_links;
	s->port = config->port;
	for (uint8_t n = 0; n < NODES_MAX; n++)
		write_peer_config(s, config, n);
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		sockaddr_to_map_address(k < config->n_links ? &config->address[config->self][k]
							    : &NO_ADDRESS,
					s->address[k]);
}

void loader_configure_state(struct hb_bpf *kernel, const struct hb_bpf_config *config)
{
	struct kernel_state *s = kernel->state;
	uint8_t addresses[NODES_MAX][sizeof s->peer->address];

	if (s->cluster_id != config->cluster_id || s->self != config->self) {
		/*
		 * Clear the counters and the per-peer state, because they belong to another cluster
		 * or node.
		 */
		memset(s->peer, 0, sizeof s->peer);
		memset(s->count, 0, sizeof s->count);
	}
	for (uint8_t n = 0; n < NODES_MAX; n++)
		memcpy(addresses[n], s->peer[n].address, sizeof addresses[n]);
	write_cluster_config(s, config);
	hb_bpf_set_votes(kernel, config->votes);
	/* The number may now belong to a machine with a lower incarnation. */
	for (uint8_t n = 0; n < NODES_MAX; n++)
		if (memcmp(addresses[n], s->peer[n].address, sizeof addresses[n]) != 0)
			LEASE_WRITE(s->peer[n].seen_incarnation, 0);
	LEASE_WRITE(s->released, 0);
	hb_bpf_set_keys(kernel, config->keys);
}

void loader_resume_state(struct hb_bpf *kernel, const struct hb_bpf_config *config)
{
	kernel->lease_number = config->resume_number;
	kernel->has_lease_number = true;
	/* Nodes or links may have changed (rule J7). The lease depends on the votes, which stay. */
	write_cluster_config(kernel->state, config);
	hb_bpf_set_keys(kernel, config->keys);
}

static void write_key_slot(struct kernel_key *slot, const struct hb_probe_keys *keys, uint8_t i)
{
	bool present = i < keys->n;

	if (slot->present == present &&
	    (!present || (slot->id == keys->id[i] && slot->k0 == keys->key[i][0] &&
			  slot->k1 == keys->key[i][1])))
		return;
	LEASE_WRITE(slot->present, 0);
	LEASE_BARRIER();
	slot->id = present ? keys->id[i] : 0;
	slot->k0 = present ? keys->key[i][0] : 0;
	slot->k1 = present ? keys->key[i][1] : 0;
	LEASE_BARRIER();
	LEASE_WRITE(slot->present, present);
}

void hb_bpf_set_keys(struct hb_bpf *kernel, const struct hb_keys *keys)
{
	struct hb_probe_keys derived;

	hb_probe_keys_derive(keys, &derived);
	/*
	 * Write the second key slot first, so that a key that moves from the first slot to the
	 * second is never missing.
	 */
	for (uint8_t i = HB_KEYS_MAX; i-- > 0;)
		write_key_slot(&kernel->state->key[i], &derived, i);
	explicit_bzero(&derived, sizeof derived);
}

void hb_bpf_set_incarnation(struct hb_bpf *kernel, uint64_t incarnation)
{
	struct kernel_state *s = kernel->state;

	LEASE_WRITE(s->progress, 0);
	LEASE_WRITE(s->progress_at, clock_boottime().us);
	LEASE_BARRIER();
	LEASE_WRITE(s->incarnation, incarnation);
}

void hb_bpf_record_heartbeat(struct hb_bpf *kernel, uint64_t sequence, ha_time now)
{
	LEASE_WRITE(kernel->state->progress, sequence);
	LEASE_WRITE(kernel->state->progress_at, now.us);
}

/* ---- leases ---- */

void hb_bpf_set_lease(struct hb_bpf *kernel, uint64_t number, ha_time until, uint64_t epoch,
		      uint64_t installed)
{
	struct kernel_state *s = kernel->state;
	__u64 generation = lease_unpack_generation(LEASE_READ(s->lease));

	/*
	 * A newly acquired lease gets a new generation, which voids the peers' grants for the
	 * previous lease. A renewal keeps its number, and therefore its generation.
	 */
	if (!kernel->has_lease_number || number != kernel->lease_number)
		generation++;
	kernel->lease_number = number;
	kernel->has_lease_number = true;
	lease_publish(s, generation, until.us, epoch, installed);
}

void hb_bpf_set_votes(struct hb_bpf *kernel, const uint32_t votes[NODES_MAX])
{
	lease_set_votes(kernel->state, votes);
}

void hb_bpf_ignore_grants(struct hb_bpf *kernel, bool ignore)
{
	lease_ignore_grants(kernel->state, ignore);
}

void hb_bpf_delegate_grants(struct hb_bpf *kernel, const struct delegation *delegation,
			    ha_time ret_granted_at[NODES_MAX])
{
	__u64 incarnation[NODES_MAX], excluded[NODES_MAX], granted_at[NODES_MAX];

	for (unsigned int n = 0; n < NODES_MAX; n++) {
		incarnation[n] = delegation->incarnation[n];
		excluded[n] = delegation->excluded[n];
	}
	lease_set_delegations(kernel->state, incarnation, excluded, delegation->lease_us,
			      granted_at);
	for (unsigned int n = 0; n < NODES_MAX; n++)
		ret_granted_at[n] = (ha_time){granted_at[n]};
}

bool hb_bpf_is_lease_refused(const struct hb_bpf *kernel)
{
	return lease_is_ended_by_newer_view(
		kernel->state, lease_unpack_generation(LEASE_READ(kernel->state->lease)));
}

void hb_bpf_read_lease(const struct hb_bpf *kernel, ha_time now, struct hb_bpf_lease *ret)
{
	const struct kernel_state *s = kernel->state;
	__u64 generation = lease_unpack_generation(LEASE_READ(s->lease));

	*ret = (struct hb_bpf_lease){.number = kernel->lease_number,
				     .valid = lease_is_valid_at(s, now.us)};
	for (unsigned int n = 0; n < NODES_MAX; n++)
		ret->until[n] = (ha_time){lease_get_grant_expiry(s, n)};
	if (!lease_is_ended_by_newer_view(s, generation))
		return;
	/*
	 * The BPF program writes the next two fields before it marks the lease as ended. The
	 * barrier ensures that we read them only after seeing that mark.
	 */
	LEASE_BARRIER();
	ret->refused_epoch = LEASE_READ(s->refused_epoch);
	ret->refused_by = (uint8_t)LEASE_READ(s->refused_by);
	/*
	 * Another CPU's store to refused_epoch may not be visible yet. The view that excludes this
	 * node is always newer than the installed view, so report at least the next epoch.
	 */
	if (ret->refused_epoch <= LEASE_READ(s->installed))
		ret->refused_epoch = LEASE_READ(s->installed) + 1;
}

/* ---- addresses that the lease filter covers ---- */

static __u32 address_hint_class(const uint8_t key[16])
{
	__u32 tail;

	memcpy(&tail, key + 12, sizeof tail);
	return kernel_hint_class(tail);
}

/*
 * Recomputes the bitmap of address hashes that tells the lease filter which addresses to look up.
 * It uses the cached address list, which is accurate because only the daemon changes the address
 * map.
 */
static void write_hint_bitmap(struct hb_bpf *kernel)
{
	__u64 hint[KERNEL_HINT_WORDS] = {};
	__u8 features = 0;

	for (unsigned int i = 0; i < kernel->n_addresses; i++) {
		__u32 class = address_hint_class(kernel->address[i].key);

		hint[class / 64] |= 1ULL << class % 64;
		if (kernel->address[i].muted)
			features |= KERNEL_FEATURE_MUTED;
		if (kernel->address[i].virtual_mac.link)
			features |= KERNEL_FEATURE_VIRTUAL_MAC;
	}
	LEASE_WRITE(kernel->state->features, features);
	for (unsigned int i = 0; i < KERNEL_HINT_WORDS; i++)
		LEASE_WRITE(kernel->state->hint[i], hint[i]);
	LEASE_BARRIER();
}

static struct kernel_address *find_protected_address(struct hb_bpf *kernel, const uint8_t key[16])
{
	for (unsigned int i = 0; i < kernel->n_addresses; i++) {
		if (memcmp(kernel->address[i].key, key, 16) == 0)
			return &kernel->address[i];
	}
	return NULL;
}

static void remove_cached_address(struct hb_bpf *kernel, struct kernel_address *a)
{
	loader_clear_virtual_mac(kernel, a);
	*a = kernel->address[--kernel->n_addresses];
	write_hint_bitmap(kernel);
}

static bool make_address_key(int family, const void *ip, uint8_t ret[16])
{
	memset(ret, 0, 10);
	memset(ret + 10, 0xff, 2);
	if (family == AF_INET)
		memcpy(ret + 12, ip, 4);
	else if (family == AF_INET6)
		memcpy(ret, ip, 16);
	return family == AF_INET || family == AF_INET6;
}

static int set_address_rule(struct hb_bpf *kernel, int family, const void *ip,
			    enum kernel_address_rule rule)
{
	const __u32 value = rule;
	struct kernel_address *a;
	uint8_t key[16];
	int r;

	if (!make_address_key(family, ip, key))
		return -EAFNOSUPPORT;
	a = find_protected_address(kernel, key);
	/*
	 * Skip the update if the address already has this rule. That is common, because the daemon
	 * calls this repeatedly for each active floating IP.
	 */
	if (a && a->ours && a->muted == (rule == KERNEL_ADDRESS_MUTED))
		return 0;
	if (!a) {
		if (kernel->n_addresses == KERNEL_ADDRESSES_MAX)
			return -ENOSPC;
		a = &kernel->address[kernel->n_addresses++];
		*a = (struct kernel_address){};
		memcpy(a->key, key, sizeof key);
		/*
		 * Set the address's bit in the hint bitmap first, because the filter never looks up
		 * an address whose bit is clear.
		 */
		write_hint_bitmap(kernel);
	}
	if (rule == KERNEL_ADDRESS_MUTED)
		loader_clear_virtual_mac(kernel, a);
	a->ours = true;
	r = bpf_map_update_elem(kernel->addresses_fd, key, &value, BPF_ANY);
	if (r >= 0 && a->muted == (rule == KERNEL_ADDRESS_MUTED))
		return 0;
	if (r >= 0) {
		a->muted = rule == KERNEL_ADDRESS_MUTED;
		write_hint_bitmap(kernel);
		return 0;
	}
	remove_cached_address(kernel, a);
	return r == -E2BIG ? -ENOSPC : r;
}

int hb_bpf_protect_address(struct hb_bpf *kernel, int family, const void *ip)
{
	return set_address_rule(kernel, family, ip, KERNEL_ADDRESS_LEASED);
}

int hb_bpf_set_virtual_mac(struct hb_bpf *kernel, int family, const void *ip, int link,
			   const uint8_t mac[6])
{
	struct kernel_virtual_mac entry = {.link = (__u32)link};
	uint8_t key[16];
	struct kernel_address *a =
		make_address_key(family, ip, key) ? find_protected_address(kernel, key) : NULL;
	int r;

	if (!a || a->muted || link <= 0)
		return -EINVAL;
	memcpy(entry.mac, mac, sizeof entry.mac);
	if (!memcmp(&a->virtual_mac, &entry, sizeof entry))
		return 0;
	r = loader_set_virtual_mac(kernel, a, &entry);
	write_hint_bitmap(kernel);
	return r;
}

int hb_bpf_mute_address(struct hb_bpf *kernel, int family, const void *ip)
{
	return set_address_rule(kernel, family, ip, KERNEL_ADDRESS_MUTED);
}

bool hb_bpf_is_address_muted(struct hb_bpf *kernel, int family, const void *ip)
{
	uint8_t key[16];
	const struct kernel_address *a =
		make_address_key(family, ip, key) ? find_protected_address(kernel, key) : NULL;

	return a && a->muted;
}

static void delete_address_entry(struct hb_bpf *kernel, struct kernel_address *a)
{
	int r;

	/* Only the lease filter keeps a virtual MAC address off the network without a lease. */
	loader_clear_virtual_mac(kernel, a);
	r = bpf_map_delete_elem(kernel->addresses_fd, a->key);
	/*
	 * If the deletion failed with an error other than ENOENT, the filter still covers the
	 * address, so keep the address in the cached list and the hint bitmap.
	 */
	if (r >= 0 || r == -ENOENT)
		remove_cached_address(kernel, a);
}

void hb_bpf_unprotect_address(struct hb_bpf *kernel, int family, const void *ip)
{
	struct kernel_address *a = NULL;
	uint8_t key[16];

	if (make_address_key(family, ip, key))
		a = find_protected_address(kernel, key);
	if (a && !a->muted)
		delete_address_entry(kernel, a);
}

void hb_bpf_unmute_address(struct hb_bpf *kernel, int family, const void *ip)
{
	uint8_t key[16];

	if (ip && !make_address_key(family, ip, key))
		return;
	for (unsigned int i = kernel->n_addresses; i-- > 0;) {
		struct kernel_address *a = &kernel->address[i];

		if (a->muted && (!ip || memcmp(a->key, key, sizeof key) == 0))
			delete_address_entry(kernel, a);
	}
}

void hb_bpf_retire_address(struct hb_bpf *kernel, int family, const void *ip)
{
	uint8_t key[16];
	struct kernel_address *a =
		make_address_key(family, ip, key) ? find_protected_address(kernel, key) : NULL;

	if (!a || a->muted)
		return;
	a->ours = false;
	loader_clear_virtual_mac(kernel, a);
}

unsigned int hb_bpf_prune_addresses_except(struct hb_bpf *kernel,
					   bool (*keep)(int family, const void *ip, void *userdata),
					   void *userdata)
{
	static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
	unsigned int kept = 0;

	for (unsigned int i = kernel->n_addresses; i-- > 0;) {
		struct kernel_address *a = &kernel->address[i];
		bool v4 = memcmp(a->key, mapped, sizeof mapped) == 0;

		if (a->ours)
			continue;
		loader_clear_virtual_mac(kernel, a);
		if (keep && keep(v4 ? AF_INET : AF_INET6, v4 ? a->key + 12 : a->key, userdata))
			kept++;
		else
			delete_address_entry(kernel, a);
	}
	return kept;
}

unsigned int hb_bpf_prune_addresses(struct hb_bpf *kernel)
{
	unsigned int before = kernel->n_addresses;

	(void)hb_bpf_prune_addresses_except(kernel, NULL, NULL);
	return before - kernel->n_addresses;
}

static void load_protected_addresses(struct hb_bpf *kernel)
{
	uint8_t *last = NULL;

	while (kernel->n_addresses < KERNEL_ADDRESSES_MAX) {
		struct kernel_address *a = &kernel->address[kernel->n_addresses];
		__u32 rule;

		if (bpf_map_get_next_key(kernel->addresses_fd, last, a->key) < 0)
			break;
		a->muted = bpf_map_lookup_elem(kernel->addresses_fd, a->key, &rule) == 0 &&
			   rule == KERNEL_ADDRESS_MUTED;
		last = a->key;
		kernel->n_addresses++;
		loader_inherit_virtual_mac(kernel, a);
	}
	write_hint_bitmap(kernel);
}

int loader_mmap_state(struct hb_bpf *kernel, char error[HB_ERROR_SIZE])
{
	struct kernel_state *s =
		mmap(NULL, sizeof *s, PROT_READ | PROT_WRITE, MAP_SHARED, kernel->state_fd, 0);

	if (s == MAP_FAILED)
		return loader_format_error(error, -errno,
					   "cannot map the memory of the BPF programs");
	kernel->state = s;
	s->bytes = sizeof *s;
	s->abi = KERNEL_ABI;
	load_protected_addresses(kernel);
	return 0;
}
