/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The tables of all configuration keys, except those specific to a resource type (resource/) or a
 * monitor type (monitors.c). The keys that an administrator writes are in include/schema/.
 */
#include "lib/config/internal.h"

#define STRINGIFY_(x) #x
#define STRINGIFY(x)  STRINGIFY_(x)
#define LIST(s, f, n) AT(s, f), AUX_AT(s, n)
#define ID_MAX	      999999999 /* The largest ID that has nine digits. */

static void print_declared_machine(struct config_slot *slot)
{
	if (*(const uint8_t *)slot->field != MACHINE_DETECTED)
		config_print_keyword(slot);
}

static const struct config_type machine_type = {
	STRING("a word in quotes"), .width = 1, .parse = config_parse_keyword,
	.print = print_declared_machine,
	.choices = (const char *const[]){"auto", "physical", "virtual", NULL}};

/* clang-format off */
static const struct config_key file[] = {
	{.name = "cluster", .section = CONFIG_CLUSTER, .required = true,
	 .help = "Settings of the whole cluster."},
	{.name = "agent", .section = CONFIG_AGENT},
	{.name = "nodes", .section = CONFIG_NODE, .min = 1, .max = NODES_MAX, .required = true,
	 .help = "Nodes of the cluster, in the same order on every node."},
	{.name = "quorum_disk", .section = CONFIG_QUORUM_DISK},
	{.name = "fencing", .section = CONFIG_FENCING},
	{.name = "storage", .section = CONFIG_STORAGE},
	{.name = "site", .section = CONFIG_LOCAL_SITE},
	{.name = "groups", .section = CONFIG_GROUP, .max = GROUPS_MAX},
	{.name = "exclusions", .section = CONFIG_EXCLUSION, .max = EXCLUSIONS_MAX},
	{.name = "monitors", .section = CONFIG_MONITOR, .max = MONITORS_MAX},
	{.name = "managed", .section = CONFIG_MANAGED},
	{.name = "volumes", .section = CONFIG_VOLUME, .max = VOLUMES_MAX},
	{.name = "sites", .section = CONFIG_SITE, .max = SITES_MAX},
	{.name = "pairs", .section = CONFIG_PAIR, .max = VOLUMES_MAX},
	{.name = "accounts", .section = CONFIG_ACCOUNT, .max = ACCOUNTS_MAX},
	{.name = "tokens", .section = CONFIG_TOKEN, .max = TOKENS_MAX},
	{.name = NULL},
};

#include "include/config_systemd.h"
#include "include/schema/as_table.h"
#include "include/schema/cluster.h"
#include "include/schema/quorum_disk.h"
#include "include/schema/fencing.h"
#include "include/schema/fence_device.h"
#include "include/schema/node.h"
#include "include/schema/group.h"
#include "include/schema/resource.h"
#include "include/schema/exclusion.h"
#include "include/schema/monitor.h"
#include "include/schema/storage.h"
#include "include/schema/site.h"

/* ---- sections that Holdfast writes itself ---- */

static const struct config_key managed[] = {
	{KEY("uuid", text), AT(config, managed.uuid), .required = true,
	 .help = "Identity of this cluster."},
	{KEY("last_id", number32), AT(config, managed.last_id), .max = ID_MAX, .default_value = "0",
	 .help = "Highest ID assigned to a volume, site or account."},
	{.name = NULL},
};

static const struct config_key volume[] = {
	{KEY("name", name), AT(volume_config, name), .required = true,
	 .help = "Name of the object."},
	{KEY("id", number32), AT(volume_config, id), .min = 1, .max = ID_MAX, .required = true,
	 .help = "Volume ID, which is never reused."},
	{KEY("size", size), AT(volume_config, bytes), .min = VOLUME_BYTES_UNIT,
	 .max = VOLUME_BYTES_MAX, .required = true, .help = "Size, such as 100GiB."},
	{KEY("nodes", members), LIST(volume_config, nodes, n_nodes), .min = VOLUME_REPLICAS,
	 .max = VOLUME_REPLICAS, .required = true,
	 .help = "Nodes that store a replica of the volume."},
	{KEY("thin", bool), AT(volume_config, thin), .default_value = "false",
	 .help = "Whether the replicas are in the thin pool."},
	{KEY("target", bool), AT(volume_config, target), .default_value = "false",
	 .help = "Whether the volume is a replication target of another site."},
	{KEY("rollback_snapshot", text), AT(volume_config, back), .max = NAME_SIZE - 1,
	 .help = "Snapshot to roll back to before the next use."},
	{KEY("from", text), AT(volume_config, from), .max = NAME_SIZE - 1,
	 .help = "Node from which a replica is being moved."},
	{KEY("to", text), AT(volume_config, to), .max = NAME_SIZE - 1,
	 .help = "Node to which a replica is being moved."},
	{KEY("moved", instant), AT(volume_config, moved_s),
	 .help = "Time at which the current move of a replica to another node started."},
	{KEY("created", instant), AT(volume_config, created_s), .help = "When it was created."},
	{KEY("deleted", instant), AT(volume_config, deleted_s),
	 .help = "Time at which the volume was deleted; its data is kept for 8 hours."},
	{KEY("purged", instant), AT(volume_config, purged_s),
	 .help = "When it was purged."},
	{KEY("notes", notes), AT(volume_config, notes), .max = NOTES_MAX,
	 .help = "Attributes set by storage API clients."},
	{.name = NULL},
};

static const struct config_key site[] = {
	{KEY("name", name), AT(site_config, name), .required = true,
	 .help = "Name of that cluster."},
	{KEY("id", number32), AT(site_config, id), .min = 1, .max = ID_MAX, .required = true,
	 .help = "Numeric ID."},
	{KEY("uuid", text), AT(site_config, uuid), .required = true,
	 .help = "ID of the cluster pairing."},
	{KEY("cluster_uuid", text), AT(site_config, cluster_uuid),
	 .help = "Identity of that cluster."},
	{KEY("addresses", addresses), AT(site_config, addresses), .max = NODES_MAX + 1,
	 .help = "Address of the remote cluster."},
	{KEY("port", number16), AT(site_config, port), .max = UINT16_MAX, .default_value = "0",
	 .help = "TCP port of the remote cluster."},
	{KEY("secret", sealed), AT(site_config, secret),
	 .help = "Secret shared by the two clusters, encrypted with the cluster key."},
	{KEY("key_is_local", bool), AT(site_config, key_here), .default_value = "false",
	 .help = "Whether this cluster created the pairing key."},
	{KEY("key_expires", instant), AT(site_config, key_until_s),
	 .help = "Expiry time of the pairing key."},
	{KEY("notes", notes), AT(site_config, notes), .max = NOTES_MAX,
	 .help = "Attributes set by storage API clients."},
	{.name = NULL},
};

static const struct config_key pair[] = {
	{KEY("name", name), AT(pair_config, name), .required = true,
	 .help = "Name of the local volume."},
	{KEY("site", name), AT(pair_config, site), .help = "Name of the other cluster."},
	{KEY("uuid", text), AT(pair_config, uuid), .required = true,
	 .help = "ID of the volume pairing."},
	{KEY("remote_id", number32), AT(pair_config, remote_id), .max = ID_MAX,
	 .default_value = "0", .help = "ID of the remote volume."},
	{KEY("remote_name", text), AT(pair_config, remote_name),
	 .help = "Name of the remote volume."},
	{KEY("mode", pair_mode), AT(pair_config, mode), .default_value = "Async",
	 .help = "Replication mode."},
	{KEY("wait_on_disconnect", bool), AT(pair_config, wait_when_cut), .default_value = "false",
	 .help = "Whether writes are blocked while the other site is unreachable."},
	{KEY("changes", number64), AT(pair_config, changes), .max = ID_MAX, .default_value = "0",
	 .help = "Number of times that the replication mode has changed."},
	{KEY("paused", bool), AT(pair_config, paused), .default_value = "false",
	 .help = "Whether replication is paused."},
	{KEY("term", number64), AT(pair_config, term), .max = ID_MAX, .default_value = "0",
	 .help = "Number of times that the source site has changed."},
	{KEY("source", bool), AT(pair_config, source), .default_value = "false",
	 .help = "Whether the local volume is the primary."},
	{KEY("overwrite", bool), AT(pair_config, over), .default_value = "false",
	 .help = "Whether the source may overwrite data at the other site."},
	{KEY("forced", bool), AT(pair_config, taken), .default_value = "false",
	 .help = "Whether the volume was promoted by force."},
	{KEY("discard_local", bool), AT(pair_config, resigns), .default_value = "false",
	 .help = "Whether to discard the local data in favor of the other site's."},
	{KEY("transfer_snapshot", text), AT(pair_config, refresh),
	 .help = "Snapshot being replicated."},
	{KEY("common_snapshot", text), AT(pair_config, kept),
	 .help = "Latest snapshot that both sites have."},
	{KEY("until", instant), AT(pair_config, until_s),
	 .help = "Deadline of the pending switchover."},
	{KEY("accept_data_loss", bool), AT(pair_config, accept_loss), .default_value = "false",
	 .help = "Complete the switchover even if the primary site fails."},
	{KEY("since", instant), AT(pair_config, since_s), .help = "Creation time."},
	{KEY("notes", notes), AT(pair_config, notes), .max = NOTES_MAX,
	 .help = "Attributes set by storage API clients."},
	{.name = NULL},
};

static const struct config_key account[] = {
	{KEY("name", account_name), AT(account_config, name), .required = true,
	 .help = "Name of the object."},
	{KEY("id", number32), AT(account_config, id), .min = 1, .max = ID_MAX, .required = true,
	 .help = "Numeric ID."},
	{.name = NULL},
};

static const struct config_key token[] = {
	{KEY("name", name), AT(token_config, name), .required = true,
	 .help = "Name of the object."},
	{KEY("role", token_role), AT(token_config, role), .required = true,
	 .help = "Role of the token: view, operate or configure."},
	{KEY("hash", text), AT(token_config, hash), .max = 64, .required = true,
	 .help = "SHA-256 of the token."},
	{KEY("created", instant), AT(token_config, created_s), .help = "When it was created."},
	{KEY("expires", instant), AT(token_config, expires_s), .required = true,
	 .help = "When it expires."},
	{.name = NULL},
};
/* clang-format on */

const struct config_key *const config_section_keys[CONFIG_SECTION_COUNT_] = {
	[CONFIG_FILE] = file,
	[CONFIG_CLUSTER] = cluster,
	[CONFIG_AGENT] = agent,
	[CONFIG_WATCHDOG] = watchdog,
	[CONFIG_QUORUM_DISK] = quorum_disk,
	[CONFIG_FENCING] = fencing,
	[CONFIG_DEVICE] = device,
	[CONFIG_NODE] = node,
	[CONFIG_LEVEL] = level,
	[CONFIG_GROUP] = group,
	[CONFIG_RESOURCE] = resource,
	[CONFIG_EXCLUSION] = exclusion,
	[CONFIG_MONITOR] = monitor,
	[CONFIG_STORAGE] = storage,
	[CONFIG_LOCAL_SITE] = own_site,
	[CONFIG_MANAGED] = managed,
	[CONFIG_VOLUME] = volume,
	[CONFIG_SITE] = site,
	[CONFIG_PAIR] = pair,
	[CONFIG_ACCOUNT] = account,
	[CONFIG_TOKEN] = token,
};
