/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the encrypted copies of one cluster's configuration, which a witness cannot read (WT14). */
#include "witness/service.h"

#include <errno.h>

static struct witness_kept_copy *find_copy(struct witness_cluster *cluster,
					   const struct config_version *version)
{
	for (size_t i = 0; i < WITNESS_COPIES; i++)
		if (cluster->copies[i].data &&
		    config_version_equal(&cluster->copies[i].version, version))
			return &cluster->copies[i];
	return NULL;
}

/* Returns false, and leaves the entry as it is, if memory is short. */
static bool store_copy(struct witness_kept_copy *entry, const struct config_copy *copy)
{
	uint8_t *data = malloc(copy->n);

	if (!data)
		return false;
	memcpy(data, copy->data, copy->n);
	free(entry->data);
	entry->data = data;
	entry->n = copy->n;
	entry->version = copy->version;
	return true;
}

void witness_copies_free(struct witness_cluster *cluster)
{
	for (size_t i = 0; i < WITNESS_COPIES; i++)
		free(TAKE_PTR(cluster->copies[i].data));
	cluster->copies_due = cluster->copies_unsaved = false;
}

/* ---- the file ---- */

void witness_copies_load(struct witness_cluster *cluster)
{
	struct config_copy copies[WITNESS_COPIES];
	_cleanup_free_ char *data = NULL;
	size_t n;
	int r = witness_copies_read(cluster->id, &data, &n);

	if (r >= 0)
		r = witness_copies_decode((const uint8_t *)data, n, copies);
	for (size_t i = 0; r >= 0 && i < WITNESS_COPIES; i++)
		if (copies[i].n > 0 && !store_copy(&cluster->copies[i], &copies[i]))
			r = -ENOMEM;
	if (r < 0 && r != -ENOENT)
		log_warning("cluster %s: cannot load the copy of its configuration: %s. Its nodes "
			    "will send it again",
			    cluster->id, strerror(-r));
}

struct witness_write *witness_copies_prepare_write(struct witness_cluster *cluster)
{
	_cleanup_free_ struct witness_write *job = malloc(sizeof *job + WITNESS_COPIES_FILE_MAX);
	struct config_copy copies[WITNESS_COPIES] = {};
	int n = -ENOMEM;

	for (size_t i = 0; i < WITNESS_COPIES; i++) {
		const struct witness_kept_copy *kept = &cluster->copies[i];

		if (kept->data)
			copies[i] = (struct config_copy){kept->version, kept->data, kept->n};
	}
	cluster->copies_due = false;
	if (job)
		n = witness_copies_encode(copies, job->data);
	if (n < 0) {
		witness_copies_finish_write(cluster, n);
		return NULL;
	}
	memcpy(job->id, cluster->id, sizeof job->id);
	job->kind = WITNESS_FILE_COPIES;
	job->userdata = cluster;
	job->n = (size_t)n;
	return TAKE_PTR(job);
}

void witness_copies_finish_write(struct witness_cluster *cluster, int result)
{
	cluster->copies_unsaved = result < 0;
	if (result < 0)
		witness_cluster_log(cluster, LOG_LEVEL_WARNING,
				    "cannot write the copy of its configuration: %s",
				    strerror(-result));
}

static void schedule_write(struct witness_cluster *cluster)
{
	cluster->copies_due = true;
	cluster->deadline = cluster->service->now;
}

/* ---- messages ---- */

/* Returns the entry that a new copy replaces. The agreed configuration is never given up. */
static struct witness_kept_copy *choose_entry(struct witness_cluster *cluster,
					      const struct config_version *agreed)
{
	struct witness_kept_copy *first = &cluster->copies[0], *second = &cluster->copies[1];
	const struct witness_kept_copy *needed = find_copy(cluster, agreed);

	if (needed)
		return needed == first ? second : first;
	return !first->data || (second->data &&
				first->version.generation < second->version.generation)
		       ? first
		       : second;
}

void witness_copies_receive(struct witness_cluster *cluster, const struct hb_decoded *decoded,
			    const struct witness_route *route)
{
	const struct cluster_desired *record = &core_witness_get_label(cluster->core)->cluster;
	const struct config_version agreed = {record->config_generation, record->config_hash};
	const struct witness_assembly *assembly =
		witness_snapshots_assemble(cluster, cluster->puts, decoded, route);
	struct witness_kept_copy *entry;
	struct config_copy copy;

	if (!assembly || witness_decode_copy(assembly->data, assembly->size, &copy) < 0 ||
	    copy.n < WITNESS_COPY_OVERHEAD || copy.version.generation < agreed.generation)
		return;
	entry = find_copy(cluster, &copy.version);
	/* Every node sends the same version. Only a new cluster key is a reason to replace it. */
	if (entry && memcmp(entry->data, copy.data, WITNESS_COPY_KEY_ID_BYTES) == 0)
		return;
	if (witness_cluster_spend(cluster, BUDGET_OFFERS, 1) &&
	    store_copy(entry ?: choose_entry(cluster, &agreed), &copy))
		schedule_write(cluster);
}

void witness_copies_answer_query(struct witness_cluster *cluster, const struct hb_decoded *decoded,
				 const struct witness_route *route)
{
	const struct witness_path *path = witness_routes_find_path(cluster, decoded->from, route);
	const struct hb_config_query *query = &decoded->config_query;
	const struct witness_kept_copy *kept = find_copy(cluster, &query->version);
	struct witness_transfer *reply = &cluster->service->scratch->reply;
	struct config_copy copy = {.version = query->version};

	if (kept) {
		copy.data = kept->data;
		copy.n = query->wants_text ? kept->n : WITNESS_COPY_KEY_ID_BYTES;
	}
	/* A query can be replayed with the address of a victim. */
	unsigned int n_chunks =
		witness_count_reply_chunks((uint32_t)(copy.n + sizeof copy.version));
	if (!path || !witness_cluster_spend(cluster, BUDGET_CHUNKS_OUT, n_chunks))
		return;
	witness_prepare_copy(HB_MESSAGE_CONFIG_REPLY, cluster->ticket.settings.self, &copy, reply);
	witness_snapshots_send_reply(cluster, path, route, witness_count_chunks(reply));
	if (cluster->copies_unsaved)
		schedule_write(cluster);
}
