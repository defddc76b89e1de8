/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Stores this node's copy of the certificate authority, and shows its public part. */
#include "agent/manager/request.h"

#include "lib/util/authority_file.h"
#include "lib/util/file.h"

#include <errno.h>

#define BEGIN "-----BEGIN CERTIFICATE-----\n"
#define END_  "-----END CERTIFICATE-----\n"

/* Returns the certificate in the text of the file, without the key, or NULL. */
static json_t *extract_certificate(const char *text)
{
	const char *begin = strstr(text, BEGIN), *end = begin ? strstr(begin, END_) : NULL;

	return end ? json_stringn(begin, (size_t)(end - begin) + strlen(END_)) : NULL;
}

json_t *handle_authority_get(struct request_context *req)
{
	const char *node = req->config->nodes[req->self].name;
	_cleanup_free_ char *text = NULL;
	json_t *certificate;
	char path[PATH_MAX];
	size_t n;
	int r = file_load(authority_format_path(req->config->key_file, path), AUTHORITY_FILE_MAX,
			  &text, &n, NULL);

	if (r < 0 && req->config->nodes[req->self].witness)
		fail_exit("bad-target",
			  "%s is a witness, which has no certificate authority. Ask another node "
			  "with --host NODE",
			  node);
	if (r == -ENOENT)
		fail_exit("bad-target",
			  "%s has no certificate authority. To create one for the cluster: "
			  "holdfast certificate renew",
			  node);
	certificate = r < 0 ? NULL : extract_certificate(text);
	if (!certificate)
		fail_exit("failed",
			  "%s on %s is damaged or unreadable. To replace it: holdfast certificate "
			  "renew",
			  path, node);
	return json_pack("{s:o}", "certificate", certificate);
}

json_t *handle_authority_put(struct request_context *req)
{
	const char *text = param_required_string(req, "text");
	const char *node = req->config->nodes[req->self].name;
	json_auto_t *certificate = extract_certificate(text);
	char path[PATH_MAX];
	int r;

	if (!certificate || strlen(text) >= AUTHORITY_FILE_MAX)
		fail_exit_invalid_param("text");
	if (req->config->nodes[req->self].witness)
		fail_exit("bad-target", "%s is a witness, which must not have this key", node);
	/* The new file would inherit a wider mode from the old one. */
	(void)chmod(authority_format_path(req->config->key_file, path), 0600);
	r = file_write_atomic(path, text, strlen(text), NULL);
	if (r < 0)
		fail_exit("failed", "cannot write %s on %s: %s", path, node, strerror(-r));
	return json_object();
}
