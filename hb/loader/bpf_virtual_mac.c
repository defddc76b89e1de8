/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Maintains the BPF map of virtual MAC addresses (docs/design/virtual-mac.md). A floating IP has
 * one entry for sending, and shares an entry for receiving with the other floating IPs that have
 * the same MAC address on the same interface. The entry for sending is added first and removed
 * last, so that the successor of a killed daemon finds all entries through the floating IPs.
 */
#include "hb/loader/bpf_load.h"

#include <bpf/bpf.h>
#include <string.h>

static int put_receive_entry(struct hb_bpf *kernel, const struct kernel_virtual_mac *entry)
{
	__u8 key[16];

	kernel_virtual_mac_key(entry, key);
	return bpf_map_update_elem(kernel->virtual_macs_fd, key, entry, BPF_ANY);
}

void loader_clear_virtual_mac(struct hb_bpf *kernel, struct kernel_address *a)
{
	unsigned int users = 0;
	__u8 key[16];

	if (!a->virtual_mac.link)
		return;
	for (unsigned int i = 0; i < kernel->n_addresses; i++)
		users += !memcmp(&kernel->address[i].virtual_mac, &a->virtual_mac,
				 sizeof a->virtual_mac);
	kernel_virtual_mac_key(&a->virtual_mac, key);
	/* A deletion from a hash map fails only if the entry does not exist. */
	if (users == 1)
		(void)bpf_map_delete_elem(kernel->virtual_macs_fd, key);
	(void)bpf_map_delete_elem(kernel->virtual_macs_fd, a->key);
	a->virtual_mac = (struct kernel_virtual_mac){};
}

int loader_set_virtual_mac(struct hb_bpf *kernel, struct kernel_address *a,
			   const struct kernel_virtual_mac *entry)
{
	int r;

	loader_clear_virtual_mac(kernel, a);
	r = bpf_map_update_elem(kernel->virtual_macs_fd, a->key, entry, BPF_ANY);
	if (r < 0)
		return r;
	a->virtual_mac = *entry;
	r = put_receive_entry(kernel, entry);
	if (r < 0)
		loader_clear_virtual_mac(kernel, a);
	return r;
}

void loader_inherit_virtual_mac(struct hb_bpf *kernel, struct kernel_address *a)
{
	if (bpf_map_lookup_elem(kernel->virtual_macs_fd, a->key, &a->virtual_mac) < 0)
		a->virtual_mac = (struct kernel_virtual_mac){};
	else if (put_receive_entry(kernel, &a->virtual_mac) < 0)
		loader_clear_virtual_mac(kernel, a);
}

void loader_empty_virtual_mac_map(int fd)
{
	__u8 key[16];

	while (bpf_map_get_next_key(fd, NULL, key) >= 0 && bpf_map_delete_elem(fd, key) >= 0) {
	}
}
