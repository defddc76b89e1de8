#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# libmicrohttpd 0.9.72 reports a header size of almost 2^64 bytes for an ordinary request.
#
# MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE is documented as the size of the client's header. In
# version 0.9.72 the value is -2, stored in a size_t. A server that compares it with a limit
# compiles without warnings, and then rejects every request.
#
# Workaround: add up the fields with MHD_get_connection_values_n().
#
# Seen with the packages of Debian 11 and 12 on amd64, for a request of 27 bytes:
#   0.9.72 18446744073709551614
#   0.9.75 27
# Needs python3 and GnuTLS.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cd "$tmp"
# shellcheck disable=SC2016 # APT expands the variable
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)

cat >ask.py <<'END'
import ctypes as c
import socket
import sys

INTERNAL_THREAD, NO_LISTEN_SOCKET, REQUEST_HEADER_SIZE = 8, 256, 10
mhd = c.CDLL(sys.argv[1])
mhd.MHD_get_version.restype = c.c_char_p
mhd.MHD_start_daemon.restype = c.c_void_p
mhd.MHD_get_connection_info.restype = c.POINTER(c.c_size_t)


@c.CFUNCTYPE(c.c_int, *[c.c_void_p] * 8)
def on_request(_, connection, *rest):
    size = mhd.MHD_get_connection_info(c.c_void_p(connection), REQUEST_HEADER_SIZE)[0]
    print(mhd.MHD_get_version().decode(), size)
    return 0


flags = INTERNAL_THREAD | NO_LISTEN_SOCKET
daemon = c.c_void_p(mhd.MHD_start_daemon(flags, 0, None, None, on_request, None, 0))
client, server = socket.socketpair()
mhd.MHD_add_connection(daemon, server.detach(), bytes(16), 16)
client.settimeout(10)
client.sendall(b'GET / HTTP/1.1\r\nHost: a\r\n\r\n')
client.recv(1)
mhd.MHD_stop_daemon(daemon)
END

for version in 0.9.72-2+deb11u1 0.9.75-6; do
	/usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root download-file \
		"${mirror}pool/main/libm/libmicrohttpd/libmicrohttpd12_${version}_amd64.deb" "$version.deb"
	dpkg-deb -x "$version.deb" "$version"
	python3 ask.py "$version/usr/lib/x86_64-linux-gnu/libmicrohttpd.so.12" >>got
done
cat got
[ "$(cat got)" = "0.9.72 18446744073709551614
0.9.75 27" ] || { echo "it behaves otherwise now"; exit 1; }
