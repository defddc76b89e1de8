#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# If GnuTLS puts the header and the body of a libmicrohttpd reply into one record, each reply is 200 ms late.
#
# libmicrohttpd sends the header and the body separately, which takes two TLS records and two
# packets. Calling gnutls_record_cork() before the reply and gnutls_record_uncork() after it merges
# them, but the data then stays in the kernel for 200 ms. The library has set TCP_CORK on the
# socket, and has tried to flush with TCP_NODELAY while GnuTLS still held the data. TCP_NODELAY
# flushes only once and does not clear TCP_CORK (tcp(7)). A test that checks only the content of
# replies misses the delay.
#
# Workaround: set TCP_NODELAY again after gnutls_record_uncork().
#
# Seen with libmicrohttpd 0.9.75-6 and GnuTLS 3.7.9-2+deb12u7 of Debian 12, over a persistent connection:
#   as it comes: at once, in one record: 200 ms late, with TCP_NODELAY: at once
# Needs gcc, openssl and python3.
set -eu
tmp=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill $server 2>/dev/null || true; rm -rf "$tmp"' EXIT
mkdir "$tmp/deb" "$tmp/root"
(cd "$tmp/deb" && apt-get -qq -o APT::Sandbox::User=root download libmicrohttpd12=0.9.75-6 libmicrohttpd-dev=0.9.75-6 libgnutls30=3.7.9-2+deb12u7 \
	libgnutls28-dev=3.7.9-2+deb12u7 >/dev/null)
for deb in "$tmp"/deb/*.deb; do dpkg-deb -x "$deb" "$tmp/root"; done
lib=$tmp/root/usr/lib/$(gcc -print-multiarch)

cat >"$tmp/serve.c" <<'END'
#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const char *how;

static gnutls_session_t session(struct MHD_Connection *c)
{
	return MHD_get_connection_info(c, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
}

static enum MHD_Result answer(void *cls, struct MHD_Connection *c, const char *url, const char *method, const char *version, const char *data,
			      size_t *size, void **seen)
{
	struct MHD_Response *r;
	enum MHD_Result ret;

	if (!*seen) {
		*seen = c;
		return MHD_YES;
	}
	if (strcmp(how, "plain") != 0)
		gnutls_record_cork(session(c));
	r = MHD_create_response_from_buffer(4, "done", MHD_RESPMEM_PERSISTENT);
	ret = MHD_queue_response(c, MHD_HTTP_OK, r);
	MHD_destroy_response(r);
	return ret;
}

static void sent(void *cls, struct MHD_Connection *c, void **seen, enum MHD_RequestTerminationCode code)
{
	const int on = 1;

	if (strcmp(how, "plain") == 0)
		return;
	if (gnutls_record_uncork(session(c), GNUTLS_RECORD_WAIT) < 0)
		puts("not sent");
	if (strcmp(how, "nodelay") == 0)
		setsockopt(gnutls_transport_get_int(session(c)), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

static char *text_of(const char *path)
{
	static char text[2][8192];
	static int n;
	FILE *f = fopen(path, "r");

	fread(text[n], 1, sizeof text[n] - 1, f);
	fclose(f);
	return text[n++];
}

int main(int argc, char **argv)
{
	struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct MHD_Daemon *d;

	how = argv[1];
	d = MHD_start_daemon(MHD_USE_TLS | MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL, 0, NULL, NULL, answer, NULL,
			     MHD_OPTION_HTTPS_MEM_CERT, text_of(argv[2]), MHD_OPTION_HTTPS_MEM_KEY, text_of(argv[3]), MHD_OPTION_NOTIFY_COMPLETED, sent,
			     NULL, MHD_OPTION_SOCK_ADDR, &here, MHD_OPTION_END);
	if (!d)
		return 1;
	printf("%d\n", MHD_get_daemon_info(d, MHD_DAEMON_INFO_BIND_PORT)->port);
	fflush(stdout);
	pause();
	return 0;
}
END
gcc -o "$tmp/serve" "$tmp/serve.c" -I"$tmp/root/usr/include" -I"$tmp/root/usr/include/$(gcc -print-multiarch)" -L"$lib" -Wl,-rpath-link,"$lib" \
	-lmicrohttpd -lgnutls
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$tmp/key" -out "$tmp/cert" -subj /CN=localhost -days 2 2>/dev/null

cat >"$tmp/ask.py" <<'END'
import socket, ssl, statistics, sys, time
context = ssl.create_default_context(cafile=sys.argv[2])
s = context.wrap_socket(socket.create_connection(('127.0.0.1', int(sys.argv[1]))), server_hostname='localhost')
took = []
for _ in range(15):
    begin, text = time.monotonic(), b''
    s.sendall(b'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
    while not text.endswith(b'\r\n\r\ndone'):
        text += s.recv(4096)
    took.append(time.monotonic() - begin)
print('200 ms late' if statistics.median(took) > 0.19 else 'at once')
END
got=
for how in plain cork nodelay; do
	LD_LIBRARY_PATH=$lib "$tmp/serve" "$how" "$tmp/cert" "$tmp/key" >"$tmp/port" &
	server=$!
	for _ in $(seq 100); do [ -s "$tmp/port" ] && break; sleep 0.1; done
	got="$got$how: $(python3 "$tmp/ask.py" "$(cat "$tmp/port")" "$tmp/cert")
"
	kill $server
done
printf %s "$got"
[ "$got" = "plain: at once
cork: 200 ms late
nodelay: at once
" ] || { echo "it behaves otherwise now"; exit 1; }
