/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_QUORUM_LAYOUT_H
#define HF_DISK_QUORUM_LAYOUT_H

/*
 * Encodes and decodes the on-disk format of a quorum disk (docs/design/disk.md). This module does
 * no I/O.
 */

#include "include/ipc/qdisk.h"
#include "include/store.h"

#define QDISK_BLOCK 4096 /* a multiple of every sector size in use */
#define QDISK_BYTES (16U << 20)

/* ---- The label, at the start of the disk ---- */

struct qdisk_label {
	uint64_t id;	/* random ID of the quorum disk, repeated in every record */
	uint64_t bytes; /* size of the area that Holdfast uses */
	char cluster[NAME_SIZE], name[NAME_SIZE];
};

void qdisk_encode_label(const struct qdisk_label *label, uint8_t out[QDISK_BLOCK]);
/*
 * Decodes the label of a quorum disk. Returns 0, -ENOENT if the block is not a label, or -EBADMSG
 * if the label is damaged or of another version.
 */
_must_check_ int qdisk_decode_label(const uint8_t in[QDISK_BLOCK], struct qdisk_label *ret);

/* The disk ID as text: 16 hexadecimal digits. */
#define QDISK_ID_SIZE 17
char *qdisk_format_id(char buf[QDISK_ID_SIZE], uint64_t id);
_must_check_ int qdisk_parse_id(const char *text, uint64_t *ret);

/* ---- Records. Each is stored in two places (banks), which are written alternately. ---- */

enum qdisk_record_kind { QDISK_KIND_SLOT, QDISK_KIND_PILL, QDISK_KIND_STATE, QDISK_KIND_COUNT_ };

struct qdisk_record {
	uint64_t serial; /* starts at 1, and increases with each write to either bank */
	/*
	 * The next three fields play no part in quorum. `disk status` shows them, and `disk init`
	 * and `disk wipe` use them when they check for a node that is still writing.
	 */
	uint64_t wall_us;	/* time of the write, by the writing node's wall clock */
	uint64_t timeout_us;	/* the quorum disk timeout that is configured on the writing node */
	char writer[NAME_SIZE]; /* name of the writing node; "": unknown */
	union {
		struct qdisk_heartbeat heartbeat; /* valid for QDISK_KIND_SLOT */
		struct qdisk_poison_pill pill;	  /* valid for QDISK_KIND_PILL */
		/* for QDISK_KIND_STATE: checksum of the saved state in the following blocks */
		uint32_t checksum;
	};
};

#define QDISK_BANK_MAX (QDISK_BLOCK + STATE_SLOT_BYTES)
/*
 * Returns the size in bytes of one copy (bank) of a record. For QDISK_KIND_STATE, that includes the
 * node's saved state of STATE_SLOT_BYTES, which follows the record's block.
 */
size_t qdisk_bank_size(enum qdisk_record_kind kind);
/* Returns the byte offset of a bank on the disk. */
uint64_t qdisk_bank_offset(enum qdisk_record_kind kind, unsigned int node, unsigned int bank);

/*
 * Encodes a record into `out`, which has the size of a whole bank. For QDISK_KIND_STATE, the caller
 * must already have copied the node's saved state into `out`.
 */
void qdisk_encode_record(uint64_t disk, enum qdisk_record_kind kind,
			 const struct qdisk_record *record, uint8_t *out);

enum qdisk_record_status {
	QDISK_RECORD_EMPTY, /* never written */
	QDISK_RECORD_VALID,
	QDISK_RECORD_DAMAGED, /* partially written, or from another disk */
};
/*
 * Decodes one bank, and returns whether it is empty, valid or damaged. *ret is written only if it
 * is valid.
 */
enum qdisk_record_status qdisk_decode_record(uint64_t disk, enum qdisk_record_kind kind,
					     const uint8_t *in, struct qdisk_record *ret);

#endif
