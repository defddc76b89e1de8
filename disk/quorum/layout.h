/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_DISK_QUORUM_LAYOUT_H
#define HF_DISK_QUORUM_LAYOUT_H

/* The on-disk format of a quorum disk (docs/design/disk.md). Pure. */

#include "include/ipc/qdisk.h"
#include "include/store.h"

#define QDISK_BLOCK 4096 /* a multiple of every sector size in use */
#define QDISK_BYTES (16U << 20)

/* ---- The label, at the start of the disk ---- */

struct qdisk_label {
	uint64_t id;	/* random; repeated in every record */
	uint64_t bytes; /* size of the area that Holdfast uses */
	char cluster[NAME_SIZE], name[NAME_SIZE];
};

void qdisk_encode_label(const struct qdisk_label *label, uint8_t out[QDISK_BLOCK]);
/*
 * Returns -ENOENT if the block is not a label, or -EBADMSG if it is damaged or of another version.
 */
_must_check_ int qdisk_decode_label(const uint8_t in[QDISK_BLOCK], struct qdisk_label *ret);

/* The disk ID as text: 16 hexadecimal digits. */
#define QDISK_ID_SIZE 17
char *qdisk_format_id(char buf[QDISK_ID_SIZE], uint64_t id);
_must_check_ int qdisk_parse_id(const char *text, uint64_t *ret);

/* ---- Records. Each has two banks, which are written alternately. ---- */

enum qdisk_record_kind { QDISK_KIND_SLOT, QDISK_KIND_PILL, QDISK_KIND_STATE, QDISK_KIND_COUNT_ };

struct qdisk_record {
	uint64_t serial; /* starts at 1, and increases with each write to either bank */
	/* For administrators, and for commands that must know whether a node is still writing. */
	uint64_t wall_us;	/* by the writer's clock */
	uint64_t timeout_us;	/* the disk timeout as configured on the writer */
	char writer[NAME_SIZE]; /* "": unknown */
	union {
		struct qdisk_heartbeat heartbeat; /* QDISK_KIND_SLOT */
		struct qdisk_poison_pill pill;	  /* QDISK_KIND_PILL */
		uint32_t checksum;		  /* QDISK_KIND_STATE: of the state that follows */
	};
};

#define QDISK_BANK_MAX (QDISK_BLOCK + STATE_SLOT_BYTES)
/* Returns the size of one bank. A state of STATE_SLOT_BYTES follows the block with its record. */
size_t qdisk_bank_size(enum qdisk_record_kind kind);
/* Returns the byte offset of a bank on the disk. */
uint64_t qdisk_bank_offset(enum qdisk_record_kind kind, unsigned int node, unsigned int bank);

/*
 * `out` is the whole bank. For QDISK_KIND_STATE, the caller has already copied the state into it.
 */
void qdisk_encode_record(uint64_t disk, enum qdisk_record_kind kind,
			 const struct qdisk_record *record, uint8_t *out);

enum qdisk_record_status {
	QDISK_RECORD_EMPTY, /* never written */
	QDISK_RECORD_VALID,
	QDISK_RECORD_DAMAGED, /* partially written, or from another disk */
};
/* *ret is written only if the record is valid. */
enum qdisk_record_status qdisk_decode_record(uint64_t disk, enum qdisk_record_kind kind,
					     const uint8_t *in, struct qdisk_record *ret);

#endif
