/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encodes and decodes what a witness is told about a cluster: the settings, the label of a snapshot
 * and the ticket. One process runs the cores of many clusters, and a core trusts its configuration,
 * so every value is checked here. These functions perform no I/O.
 */
#include "hb/internal.h"
#include "include/witness_wire.h"
#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>

/* These limits include everything that lib/config/keys.c accepts. */
#define INTERVAL_MIN_US (10 * USEC_PER_MSEC)
#define INTERVAL_MAX_US (60 * USEC_PER_SEC)
#define TIMEOUT_MAX_US	(600 * USEC_PER_SEC)
#define LEASE_MAX_US	(6000 * USEC_PER_SEC)
#define DURATION_MAX_US (24 * 3600 * USEC_PER_SEC)
#define DRIFT_MAX_PPM	100000
#define FLAP_LIMIT_MAX	8
#define VOTES_MAX	100

#define TICKET_PREFIX	 "holdfast-witness-"
#define TICKET_VERSION	 "1:"
#define TICKET_BYTES_MAX ((WITNESS_TICKET_SIZE - sizeof TICKET_PREFIX TICKET_VERSION) / 2)

/* A name appears in logs, on terminals and in file names. */
static void codec_name(struct codec *c, char name[NAME_SIZE])
{
	uint8_t n = c->is_reader ? 0 : (uint8_t)strnlen(name, NAME_SIZE - 1);

	codec_u8(c, &n);
	codec_validate(c, n > 0 && n < NAME_SIZE);
	if (c->failed)
		return;
	codec_bytes(c, name, n);
	codec_validate(c, strnlen(name, NAME_SIZE) == n && parse_object_name(name) >= 0);
}

static void codec_duration(struct codec *c, uint64_t *us, uint64_t max_us)
{
	codec_u64(c, us);
	codec_validate(c, *us <= max_us);
}

static void codec_timing(struct codec *c, struct core_timing *timing)
{
	codec_duration(c, &timing->interval_us, INTERVAL_MAX_US);
	codec_duration(c, &timing->timeout_us, TIMEOUT_MAX_US);
	codec_duration(c, &timing->stall_timeout_us, DURATION_MAX_US);
	codec_duration(c, &timing->lease_us, LEASE_MAX_US);
	codec_duration(c, &timing->lease_margin_us, TIMEOUT_MAX_US);
	codec_u32(c, &timing->drift_ppm);
	codec_u32(c, &timing->late_percent);
	codec_duration(c, &timing->startup_wait_us, DURATION_MAX_US);
	codec_duration(c, &timing->request_timeout_us, DURATION_MAX_US);
	codec_u32(c, &timing->flap_limit);
	codec_duration(c, &timing->flap_window_us, DURATION_MAX_US);
	codec_duration(c, &timing->quarantine_us, DURATION_MAX_US);
	codec_duration(c, &timing->quarantine_max_us, DURATION_MAX_US);
	codec_duration(c, &timing->failure_expiry_us, DURATION_MAX_US);
	codec_validate(c, timing->interval_us >= INTERVAL_MIN_US &&
				  timing->timeout_us >= 3 * timing->interval_us &&
				  timing->lease_us >= timing->timeout_us);
	codec_validate(c, timing->drift_ppm <= DRIFT_MAX_PPM && timing->late_percent < 100 &&
				  timing->flap_limit <= FLAP_LIMIT_MAX);
}

static void codec_witness_node(struct codec *c, struct witness_node *node)
{
	struct codec_bits flags;

	codec_name(c, node->name);
	codec_u32(c, &node->votes);
	flags = codec_bits_begin(c);
	codec_bit(c, &flags, &node->hosts);
	codec_bit(c, &flags, &node->keyless);
	codec_bit(c, &flags, &node->removed);
	codec_bits_end(c, &flags);
	codec_validate(c, node->votes <= VOTES_MAX && !(node->keyless && node->hosts));
}

void codec_witness_settings(struct codec *c, struct witness_settings *settings)
{
	codec_timing(c, &settings->timing);
	codec_duration(c, &settings->site_lease_us, DURATION_MAX_US);
	codec_duration(c, &settings->site_margin_us, 2 * DURATION_MAX_US);
	codec_u64(c, &settings->config_hash);
	codec_u64(c, &settings->safety_hash);
	codec_u64(c, &settings->objects_hash);
	wire_codec_bounded_u64(c, &settings->config_generation);
	codec_u8(c, &settings->n_nodes);
	codec_u8(c, &settings->self);
	codec_u8(c, &settings->n_links);
	codec_u8(c, &settings->takeover);
	codec_validate(c, settings->n_nodes >= 2 && settings->n_nodes <= NODES_MAX &&
				  settings->self < settings->n_nodes);
	codec_validate(c, settings->n_links >= 1 && settings->n_links <= LINKS_MAX &&
				  settings->takeover <= TAKEOVER_LEASE);
	for (uint8_t i = 0; !c->failed && i < settings->n_nodes; i++)
		codec_witness_node(c, &settings->nodes[i]);
}

static void codec_label_cluster_record(struct codec *c, const struct hb_limits *limits,
				       struct cluster_desired *record)
{
	bool has_voters = !c->is_reader && cluster_needs_voter_format(record);

	codec_cluster_record(c, record, true);
	codec_bool(c, &has_voters);
	codec_cluster_voters(c, record, has_voters);
	codec_validate(
		c, wire_is_valid_record_header(&record->version, &record->request, limits) &&
			   record->mode < CLUSTER_MODE_COUNT_ && record->ratio <= RATIO_MAX &&
			   wire_is_valid_number(record->config_generation) &&
			   record->site < SITE_ROLE_COUNT_ &&
			   wire_is_valid_node_mask(record->voters | record->next_voters, limits));
}

void codec_snapshot_label(struct codec *c, uint8_t n_nodes, struct snapshot_label *label)
{
	const struct hb_limits limits = {.n_nodes = n_nodes};

	if (c->failed)
		return; /* `n_nodes` may come from settings that were rejected. */
	wire_codec_snapshot_id(c, n_nodes, &label->id);
	codec_u64(c, &label->digest);
	wire_codec_bounded_u64(c, &label->newest_epoch);
	codec_label_cluster_record(c, &limits, &label->cluster);
	codec_duration(c, &label->ratio_left_us, RATIO_TIME_MAX_US);
	codec_u32(c, &label->removes);
	codec_validate(c, wire_is_valid_node_mask(label->removes, &limits));
	for (uint8_t i = 0; i < n_nodes; i++) {
		codec_u8(c, &label->groups[i]);
		codec_validate(c, label->groups[i] <= GROUPS_MAX);
		wire_codec_bounded_u64(c, &label->owned_since[i]);
	}
}

struct hb_limits witness_get_limits(const char *cluster_name,
				    const struct witness_settings *settings)
{
	return (struct hb_limits){
		.cluster_id = hash64(HASH64_INIT, cluster_name, strlen(cluster_name)),
		.n_nodes = settings->n_nodes,
		.objects_hash = settings->objects_hash,
	};
}

/* ---- tickets ---- */

void codec_witness_ticket(struct codec *c, struct witness_ticket *ticket)
{
	static const uint8_t no_key[HB_KEY_BYTES];

	codec_name(c, ticket->cluster_name);
	codec_bytes(c, ticket->key, sizeof ticket->key);
	codec_validate(c, memcmp(ticket->key, no_key, sizeof no_key) != 0);
	codec_witness_settings(c, &ticket->settings);
}

void witness_encode_ticket(const struct witness_ticket *ticket, char out[WITNESS_TICKET_SIZE])
{
	uint8_t bytes[TICKET_BYTES_MAX];
	struct codec w = codec_writer(bytes, sizeof bytes);

	codec_witness_ticket(&w, codec_unconst(ticket));
	codec_checksum(&w, bytes);
	assert(!w.failed);
	hex_encode(bytes, (size_t)(w.at - bytes), stpcpy(out, TICKET_PREFIX TICKET_VERSION));
	explicit_bzero(bytes, sizeof bytes);
}

/* Removes `prefix` from the start of a text of *n characters, or returns false. */
static bool skip_prefix(const char **text, size_t *n, const char *prefix)
{
	size_t length = strlen(prefix);

	if (*n < length || memcmp(*text, prefix, length) != 0)
		return false;
	*text += length;
	*n -= length;
	return true;
}

static int decode_ticket_bytes(const uint8_t *bytes, size_t n, struct witness_ticket *ret)
{
	struct codec r = codec_reader(bytes, n);

	memset(ret, 0, sizeof *ret);
	codec_witness_ticket(&r, ret);
	codec_checksum(&r, bytes);
	return r.failed || codec_bytes_left(&r) > 0 ? -EBADMSG : 0;
}

int witness_decode_ticket(const char *text, size_t n, struct witness_ticket *ret)
{
	uint8_t bytes[TICKET_BYTES_MAX] = {};
	char digits[2 * TICKET_BYTES_MAX + 1];
	int r;

	while (n > 0 && isspace((unsigned char)text[0])) {
		text++;
		n--;
	}
	while (n > 0 && isspace((unsigned char)text[n - 1]))
		n--;
	if (!skip_prefix(&text, &n, TICKET_PREFIX))
		return -EINVAL;
	if (!skip_prefix(&text, &n, TICKET_VERSION))
		return -EPROTONOSUPPORT;
	if (n % 2 != 0 || n / 2 > sizeof bytes)
		return -EBADMSG;
	memcpy(digits, text, n);
	digits[n] = '\0';
	if (hex_decode(digits, n / 2, bytes) < 0)
		r = -EBADMSG;
	else
		r = decode_ticket_bytes(bytes, n / 2, ret);
	explicit_bzero(digits, sizeof digits);
	explicit_bzero(bytes, sizeof bytes);
	return r;
}
