/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Adds clusters to the running service, and removes them. */
#include "witness/service.h"

#include "lib/util/clock.h"

#include <errno.h>

static struct witness_cluster *find_cluster(const struct witness_service *service, const char *id)
{
	for (unsigned int i = 0; i < service->n_clusters; i++)
		if (strcmp(service->clusters[i]->id, id) == 0)
			return service->clusters[i];
	return NULL;
}

/* Adds an entry without a core. */
static int append_cluster(struct witness_service *service, const char *id,
			  struct witness_cluster **ret)
{
	struct witness_cluster *cluster;

	if (service->n_clusters == WITNESS_CLUSTERS_MAX)
		return -EUSERS;
	cluster = calloc(1, sizeof *cluster);
	if (!cluster)
		return -ENOMEM;
	cluster->service = service;
	cluster->deadline = HA_TIME_NEVER;
	memcpy(cluster->id, id, strnlen(id, sizeof cluster->id - 1));
	service->clusters[service->n_clusters++] = cluster;
	*ret = cluster;
	return 0;
}

void witness_service_delete_cluster(struct witness_service *service,
				    struct witness_cluster *cluster)
{
	unsigned int kept = 0;

	for (unsigned int i = 0; i < service->n_clusters; i++)
		if (service->clusters[i] != cluster)
			service->clusters[kept++] = service->clusters[i];
	service->n_clusters = kept;
	free(cluster);
}

static void log_load_error(const char *id, int r)
{
	if (r == -EBADMSG)
		log_err("cluster %s is not served: its state file is damaged. To replace the file, "
			"let this witness join the cluster again",
			id);
	else if (r == -EPROTONOSUPPORT)
		log_err("cluster %s is not served: a newer version has written its state file. "
			"Upgrade holdfast-witness",
			id);
	else
		log_err("cluster %s is not served: cannot load its state file: %s", id,
			strerror(-r));
}

int witness_service_load(struct witness_service *service, const char *id, const uint8_t *data,
			 size_t n)
{
	struct witness_cluster *cluster = find_cluster(service, id);
	int r;

	if (service->is_stopping)
		return -ECONNREFUSED; /* The next start reads the file. */
	if (cluster && cluster->is_removed)
		return -EBUSY;
	if (cluster && cluster->core)
		return 0;
	if (!cluster) {
		r = append_cluster(service, id, &cluster);
		if (r < 0) {
			log_load_error(id, r);
			return r;
		}
	}
	cluster->error = witness_cluster_start(cluster, data, n);
	if (cluster->error < 0)
		log_load_error(id, cluster->error);
	else
		log_info("serving cluster %s", id);
	return cluster->error;
}

void witness_service_unload(struct witness_service *service, const char *id)
{
	struct witness_cluster *cluster = find_cluster(service, id);

	if (!cluster)
		return;
	log_notice("cluster %s was removed", id);
	witness_cluster_stop(cluster);
	cluster->is_removed = true;
	if (!cluster->is_writing)
		witness_service_delete_cluster(service, cluster);
}

/* An error affects only this cluster, and shows in the status. */
static void load_cluster_from_disk(struct witness_service *service, const char *id)
{
	struct witness_cluster *cluster;
	_cleanup_free_ char *data = NULL;
	size_t n;
	int r = witness_file_read(id, &data, &n);

	if (r < 0) {
		log_load_error(id, r);
		if (append_cluster(service, id, &cluster) >= 0)
			cluster->error = r;
		return;
	}
	service->now = clock_boottime();
	if (witness_service_load(service, id, (const uint8_t *)data, n) < 0)
		log_debug("continuing without cluster %s", id);
	else
		witness_copies_load(find_cluster(service, id));
}

int witness_service_load_all(struct witness_service *service)
{
	_cleanup_(witness_id_list_done) struct witness_id_list ids = {};
	int r = witness_file_list_ids(&ids);

	if (r < 0) {
		log_err("cannot read the state directory: %s", strerror(-r));
		return r;
	}
	for (int i = 0; i < ids.n; i++)
		load_cluster_from_disk(service, ids.entries[i]->d_name);
	return 0;
}
