/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_AREA_H
#define HF_DISK_AREA_H

/* What stands where on a quorum disk (docs/disk.md, "On the disk"). Pure. */

#include "include/quorum_disk.h"
#include "include/store.h"

#define QDISK_BLOCK 4096 /* a multiple of every sector size in use */
#define QDISK_BYTES (16U << 20)

/* ---- the label, at its start ---- */

struct qdisk_label {
	uint64_t id;	/* random: also in everything else that is written there */
	uint64_t bytes; /* that are ours */
	char cluster[NAME_SIZE], name[NAME_SIZE];
};

void qdisk_encode_label(const struct qdisk_label *label, uint8_t out[QDISK_BLOCK]);
/* -ENOENT: this is no label; -EBADMSG: it is damaged, or of another version. */
_must_check_ int qdisk_decode_label(const uint8_t in[QDISK_BLOCK], struct qdisk_label *ret);

/* The identity as people write it. */
#define QDISK_ID_SIZE 17
char *qdisk_format_id(char buf[QDISK_ID_SIZE], uint64_t id);
_must_check_ int qdisk_parse_id(const char *text, uint64_t *ret);

/* ---- what nodes write, each in one of two places in turn ---- */

enum qdisk_record_kind { QDISK_KIND_SLOT, QDISK_KIND_PILL, QDISK_KIND_STATE, QDISK_KIND_COUNT_ };

struct qdisk_record {
	uint64_t serial; /* from 1, grows with each write to these two places */
	/* for people, and for commands that must know whether a node still writes */
	uint64_t wall_us;	/* by the clock of the node that wrote it */
	uint64_t timeout_us;	/* of the disk, as configured there */
	char writer[NAME_SIZE]; /* "": not known */
	union {
		struct qdisk_heartbeat heartbeat;	 /* AREA_SLOT */
		struct qdisk_poison_pill pill; /* AREA_ORDER */
		uint32_t checksum;	 /* AREA_STATE: of what is behind it */
	};
};

#define QDISK_BANK_MAX (QDISK_BLOCK + STATE_SLOT_BYTES)
/* Bytes of one place. A state, STATE_SLOT_BYTES, is behind the block of its record. */
size_t qdisk_bank_size(enum qdisk_record_kind kind);
/* Where on the disk it is. */
uint64_t qdisk_bank_offset(enum qdisk_record_kind kind, unsigned int node, unsigned int bank);

/* `out`: the whole place; a state has been put there before. */
void qdisk_encode_record(uint64_t disk, enum qdisk_record_kind kind, const struct qdisk_record *record,
		 uint8_t *out);

enum qdisk_record_status {
	QDISK_RECORD_EMPTY, /* nothing was ever written */
	QDISK_RECORD_VALID,
	QDISK_RECORD_DAMAGED, /* a part of it was written, or it is of another disk */
};
/* *ret is written only if it is whole. */
enum qdisk_record_status qdisk_decode_record(uint64_t disk, enum qdisk_record_kind kind, const uint8_t *in,
			    struct qdisk_record *ret);

#endif
