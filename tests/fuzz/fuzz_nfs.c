/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of the NFS server: exports, the table of live exports, the records of
 * rpc.statd, and RPC replies. An accepted export must become exactly one line without comments,
 * quotes or escapes.
 */
#include "agent/drivers/nfs/rpc.h"
#include "agent/drivers/nfs/state.h"
#include "lib/config/resource/nfs_export.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_export(const char *text)
{
	char errmsg[NFS_EXPORT_ERRMSG_SIZE];
	_cleanup_free_ char *line = NULL;
	struct nfs_export export;
	size_t n;
	FILE *out;

	if (nfs_export_parse(text, &export, errmsg) < 0)
		return;
	out = open_memstream(&line, &n);
	assert(out);
	nfs_export_print(&export, "/srv", out);
	(void)fclose(out);
	assert(line[0] == '/' && strcspn(line, "\n\t#\"\\") == n - 1 && !strstr(line, " ("));
}

static void fuzz_table(const char *text)
{
	char errmsg[NFS_EXPORT_ERRMSG_SIZE];
	struct nfs_export export;
	int r = nfs_export_parse("/a *(fsid=1) b", &export, errmsg);

	assert(r == 0);
	assert(nfs_export_count_entries(&export, text).own == 0 || strstr(text, "mountpoint="));
}

static void fuzz_reply(const uint8_t *data, size_t size)
{
	struct rpc_message reply = {.n = size < RPC_MESSAGE_SIZE ? size : RPC_MESSAGE_SIZE};
	struct codec results = codec_reader(data, size), copy;

	memcpy(reply.data, data, reply.n);
	if (rpc_decode_reply(&reply, codec_get_u32(&results), &results) < 0)
		return;
	copy = results;
	(void)rpc_decode_port(&results, AF_INET);
	(void)rpc_decode_port(&copy, AF_INET6);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	const char *host;

	assert(text);
	fuzz_export(text);
	fuzz_table(text);
	host = nfs_state_parse_record(text);
	assert(!host || (*host && !strchr(host, ' ')));
	fuzz_reply(data, size);
	return 0;
}
