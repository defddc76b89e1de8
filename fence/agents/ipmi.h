/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_IPMI_H
#define HF_FENCE_AGENTS_IPMI_H

#include "fence/agents/agent_main.h"

#define FENCE_IPMI_KG_MAX    20
#define FENCE_IPMI_HOST_SIZE 280
/* The cipher suites that `auto` tries, best first. */
#define FENCE_IPMI_AUTO_1 17
#define FENCE_IPMI_AUTO_2 3

enum fence_ipmi_interface { FENCE_IPMI_LAN_2_0, FENCE_IPMI_LAN_1_5, FENCE_IPMI_IN_BAND };

struct fence_ipmi_settings {
	enum fence_ipmi_interface interface;
	char host[FENCE_IPMI_HOST_SIZE]; /* HOST:PORT for libfreeipmi, or the device file */
	const char *username;		 /* NULL selects IPMI's anonymous (null) user */
	const char *password;		 /* NULL: none */
	unsigned char kg[FENCE_IPMI_KG_MAX];
	unsigned int kg_bytes;
	uint8_t privilege;	  /* IPMI privilege level: 2 user, 3 operator, 4 administrator */
	bool may_raise_privilege; /* No level is configured, so a higher one may be tried. */
	/* authentication type for IPMI 1.5, numbered as in the specification */
	uint8_t authentication;
	int cipher; /* IPMI 2.0 cipher suite; -1: choose automatically */
	unsigned int workarounds;
	uint64_t login_us;
	const char *sdr_cache; /* NULL: none */
};

/* Parses and validates the parameters, without any I/O. `ret` keeps pointers into `args`. */
_must_check_ int fence_ipmi_parse_settings(const struct fence_args *args,
					   struct fence_ipmi_settings *ret,
					   struct fence_error *error);
#define FENCE_IPMI_PARAMS 17
extern const struct fence_param fence_ipmi_params[FENCE_IPMI_PARAMS];

struct ipmi_ctx;
/*
 * Reads the sensors in an open session. The BMC's list of sensors is kept in the file `cache`,
 * unless that is NULL. Returns NULL, or a static text that describes the failure.
 */
const char *fence_ipmi_read_sensors(struct ipmi_ctx *session, const char *cache,
				    struct fence_faults *faults);

/* A BMC lists its cipher suites without a login, in pages of which only the last is not full. */
#define FENCE_IPMI_SUITES_QUERY_SIZE 26
#define FENCE_IPMI_SUITES_PAGE_SIZE  16
#define FENCE_IPMI_SUITES_PAGES	     64
/* Builds the UDP datagram that asks for `page`, which counts from 0. */
void fence_ipmi_build_suites_query(uint8_t page, uint8_t ret[FENCE_IPMI_SUITES_QUERY_SIZE]);
/* Extracts the records from the reply for `page`. Returns their size in bytes, or -EBADMSG. */
_must_check_ int fence_ipmi_parse_suites_reply(const uint8_t *data, size_t n, uint8_t page,
					       uint8_t ret[FENCE_IPMI_SUITES_PAGE_SIZE]);
/* Returns whether the concatenated records of all pages contain the standard suite `suite`. */
bool fence_ipmi_records_list_suite(const uint8_t *records, size_t n, uint8_t suite);

#endif
