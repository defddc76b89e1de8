/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast volume verify` compares the checksums that the two nodes compute of their replicas
 * (docs/design/volumes.md, U19). A block that is being written differs for a moment, so a
 * difference counts only if neither side of it changes.
 */
#include "cli/call.h"
#include "cli/text.h"
#include "include/ipc/volume.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define PARTS	      VOLUME_CHECKSUM_PARTS
#define RANGE_BYTES   VOLUME_CHECKSUM_BYTES_MAX
#define SUSPECT_BYTES (RANGE_BYTES / PARTS)
#define BLOCK_BYTES   ((uint64_t)SUSPECT_BYTES / PARTS)
#define SUSPECTS_MAX  256
#define DEFAULT_RATE  "50M"
/* Together the pauses outlast the 10.5 s for which DRBD lets a write wait for its peer (U16). */
#define CONFIRMATIONS	 2
#define CONFIRM_PAUSE_US (8 * USEC_PER_SEC)
#define READ_TIMEOUT_US	 (120 * USEC_PER_SEC)
#define PROGRESS_STEP	 5

struct checksums {
	uint32_t of[2][PARTS]; /* by replica */
};

/* A part of a range whose checksums have differed once. */
struct suspect {
	uint64_t offset;
	uint64_t differing; /* a bit for each of its own parts that differs and has not changed */
	struct checksums sums;
};

struct verification {
	struct cli *cli;
	const char *name, *nodes[2];
	json_int_t id;
	uint64_t bytes, differing_bytes, first_difference;
	size_t n_suspects;
	struct suspect suspects[SUSPECTS_MAX];
};

/* Returns false after printing why a node has not answered. */
static bool fetch_checksums(const struct verification *v, uint64_t offset, uint64_t bytes,
			    struct checksums *ret)
{
	for (size_t r = 0; r < 2; r++) {
		struct cli target = cli_copy_nonfatal(v->cli);

		target.json = false;
		target.host = v->nodes[r];
		json_auto_t *reply =
			call_agent(&target, "VolumeChecksums",
				   json_pack("{s:I, s:I, s:I}", "volume", v->id, "offset",
					     (json_int_t)offset, "bytes", (json_int_t)bytes),
				   READ_TIMEOUT_US);
		const json_t *output = json_object_get(reply, "output");
		const json_t *sums = field_get_array(output, "checksums");

		if (output && json_array_size(sums) != PARTS)
			text_printf(v->cli->err, "volume %s on %s: %s\n", v->name, v->nodes[r],
				    field_get_string(output, "failure"));
		if (json_array_size(sums) != PARTS)
			return false;
		for (size_t i = 0; i < PARTS; i++)
			ret->of[r][i] = (uint32_t)json_integer_value(json_array_get(sums, i));
	}
	return true;
}

static bool examine_suspect(const struct verification *v, struct suspect *s, bool first)
{
	struct checksums now;

	if (!fetch_checksums(v, s->offset, SUSPECT_BYTES, &now))
		return false;
	if (first)
		s->sums = now;
	for (size_t i = 0; i < PARTS; i++)
		if (now.of[0][i] == now.of[1][i] || now.of[0][i] != s->sums.of[0][i] ||
		    now.of[1][i] != s->sums.of[1][i] || now.of[0][i] == VOLUME_CHECKSUM_IGNORED ||
		    now.of[1][i] == VOLUME_CHECKSUM_IGNORED)
			s->differing &= ~(1ULL << i);
	return true;
}

/* Adds the suspects' lasting differences to the result, and empties the list. */
static bool confirm_suspects(struct verification *v)
{
	for (int round = 0; v->n_suspects && round <= CONFIRMATIONS; round++) {
		size_t kept = 0;

		if (round)
			(void)usleep(CONFIRM_PAUSE_US);
		for (size_t i = 0; i < v->n_suspects; i++) {
			if (!examine_suspect(v, &v->suspects[i], round == 0))
				return false;
			if (v->suspects[i].differing)
				v->suspects[kept++] = v->suspects[i];
		}
		v->n_suspects = kept;
	}
	if (v->n_suspects)
		v->first_difference =
			v->suspects[0].offset +
			(uint64_t)__builtin_ctzll(v->suspects[0].differing) * BLOCK_BYTES;
	for (; v->n_suspects; v->n_suspects--)
		v->differing_bytes +=
			(uint64_t)__builtin_popcountll(v->suspects[v->n_suspects - 1].differing) *
			BLOCK_BYTES;
	return true;
}

static void print_progress(const struct verification *v, uint64_t done, ha_time began)
{
	uint64_t step = done * 100 / v->bytes / PROGRESS_STEP;
	double us_per_byte = (double)ha_time_since(clock_boottime(), began) / (double)done;
	FILE *out = cli_progress_stream(v->cli);

	if (done >= v->bytes || step == (done - RANGE_BYTES) * 100 / v->bytes / PROGRESS_STEP)
		return;
	text_printf(out, "volume %s: %d %% compared, %s left\n", v->name,
		    (int)(done * 100 / v->bytes),
		    text_duration((json_int_t)(us_per_byte * (double)(v->bytes - done))));
	fflush(out);
}

/* Ends at the first confirmed differences, because one is enough to need a full resync. */
static bool compare_replicas(struct verification *v, uint64_t bytes_per_second)
{
	ha_time began = clock_boottime();
	struct checksums sums;

	for (uint64_t offset = 0; offset < v->bytes && !v->differing_bytes; offset += RANGE_BYTES) {
		ha_time next = ha_time_add(clock_boottime(),
					   RANGE_BYTES * USEC_PER_SEC / bytes_per_second);

		if (!fetch_checksums(v, offset, RANGE_BYTES, &sums))
			return false;
		for (size_t i = 0; i < PARTS; i++)
			if (sums.of[0][i] != sums.of[1][i])
				v->suspects[v->n_suspects++] =
					(struct suspect){.offset = offset + i * SUSPECT_BYTES,
							 .differing = UINT64_MAX};
		if (v->n_suspects > SUSPECTS_MAX - PARTS && !confirm_suspects(v))
			return false;
		print_progress(v, offset + RANGE_BYTES, began);
		if (offset + RANGE_BYTES < v->bytes)
			(void)usleep((useconds_t)ha_time_since(next, clock_boottime()));
	}
	return confirm_suspects(v);
}

static bool store_result(const struct verification *v)
{
	char bytes[24];
	bool stored = true;

	(void)snprintf(bytes, sizeof bytes, "%" PRIu64, v->differing_bytes);
	for (size_t r = 0; r < 2; r++) {
		struct cli target = cli_copy_nonfatal(v->cli);

		target.json = false;
		target.host = v->nodes[r];
		json_decref(call_agent(&target, "VolumeStep",
				       json_pack("{s:I, s:s, s:s}", "volume", v->id, "step",
						 "verified", "name", bytes),
				       READ_TIMEOUT_US));
		stored &= !target.failure;
	}
	return stored;
}

static void print_result(const struct verification *v)
{
	if (!v->differing_bytes) {
		text_printf(v->cli->out, "volume %s: the replicas are identical\n", v->name);
		return;
	}
	text_printf(v->cli->out,
		    "volume %s: the replicas differ in at least %" PRIu64
		    " KiB, first at byte %" PRIu64 "\n"
		    "Find out which disk is damaged, and keep the other one: holdfast volume heal "
		    "%s --keep NODE\n",
		    v->name, v->differing_bytes / 1024, v->first_difference, v->name);
}

/* Returns the volume's entry in the JSON output. */
static json_t *verify_volume(struct cli *cli, const json_t *volume, uint64_t bytes_per_second)
{
	const json_t *replicas = field_get_array(volume, "replicas");
	static struct verification state;
	struct verification *v = &state;
	bool complete;

	*v = (struct verification){.cli = cli,
				   .name = field_get_string(volume, "name"),
				   .nodes = {field_get_string(json_array_get(replicas, 0), "node"),
					     field_get_string(json_array_get(replicas, 1), "node")},
				   .id = field_get_int(volume, "id"),
				   .bytes = (uint64_t)field_get_int(volume, "bytes")};
	complete = compare_replicas(v, bytes_per_second);
	if (complete && !cli->json)
		print_result(v);
	complete = complete && store_result(v);
	if (!complete)
		text_printf(cli->err, "volume %s: the verification is incomplete\n", v->name);
	return json_pack("{s:s, s:b, s:I}", "volume", v->name, "complete", complete,
			 "differing_bytes", (json_int_t)v->differing_bytes);
}

/* The timer runs on all nodes, so each volume is left to the node with its first replica. */
static bool is_due(const json_t *volume, const char *self, uint64_t age_us)
{
	const json_t *replicas = field_get_array(volume, "replicas");
	json_int_t last_us = field_get_int(volume, "verified_wall_us")
				     ?: field_get_int(volume, "created_wall_us");

	return field_equals(json_array_get(replicas, 0), "node", self) &&
	       field_equals(json_array_get(replicas, 0), "state", "in-sync") &&
	       field_equals(json_array_get(replicas, 1), "state", "in-sync") &&
	       (uint64_t)llabs((json_int_t)clock_wall_us() - last_us) >= age_us;
}

enum cli_exit cli_volume_verify(struct cli *cli, const struct cli_args *args)
{
	const char *rate = cli_option_value(args, "rate") ?: DEFAULT_RATE;
	uint64_t age_us = cli_option_duration_us(cli, args, "older-than", 0), bytes_per_second;
	json_t *results = json_array();
	const json_t *list, *volume, *result;
	const char *self;
	bool ok = true;

	if (parse_size(rate, &bytes_per_second) < 0 || bytes_per_second < SUSPECT_BYTES)
		cli_usage_error(cli, "--rate needs a size of at least 1M, such as 100M");
	self = field_get_string(call_get_status(cli), "self");
	list = call_agent(cli, "VolumeList", json_pack("{s:s*}", "volume", args->arg[0]),
			  CALL_TIMEOUT_US);
	field_each (volume, list, "volumes") {
		if (age_us ? !is_due(volume, self, age_us)
			   : !args->arg[0] && field_get_int(volume, "deleted_wall_us"))
			continue;
		(void)json_array_append_new(results, verify_volume(cli, volume, bytes_per_second));
		result = json_array_get(results, json_array_size(results) - 1);
		ok &= field_get_bool(result, "complete") &&
		      !field_get_int(result, "differing_bytes");
	}
	if (!cli->json && !json_array_size(results))
		fputs("There is no volume to verify.\n", cli->out);
	if (cli->json)
		(void)cli_print_json(cli, json_pack("{s:o}", "volumes", results));
	return ok ? CLI_OK : CLI_FAILED;
}
