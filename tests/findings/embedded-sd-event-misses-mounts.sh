#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# An sd-event loop that is embedded in another event loop misses all changes of
# /proc/self/mountinfo, although the outer loop wakes up for each of them.
#
# sd_event_get_fd(3) lets a program embed its sd-event loop in that of GLib, libuv or Qt, and
# proc(5) recommends POLLPRI to wait for mount changes. The combination fails, because the kernel
# reports each change only to the first poll. The outer loop consumes the change when it polls the
# inner loop's epoll descriptor, so the inner loop finds no event. The program silently continues
# with an outdated mount table.
#
# Workaround: use EPOLLIN | EPOLLET, as libmount's monitor does. The file is always readable, so the
# outer poll does not consume that event.
#
# Seen with libsystemd0 252.39-1~deb12u2 of Debian 12 on Linux 6.18:
#   alone, EPOLLPRI: 10 of 10 mounts heard
#   in another loop, EPOLLPRI: woken 10 times, 0 of 10 mounts heard
#   in another loop, EPOLLIN | EPOLLET: woken 10 times, 10 of 10 mounts heard
# Needs root. All mounts are made in a private namespace.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download libsystemd0=252.39-1~deb12u2 >/dev/null)
dpkg-deb -x "$tmp"/*.deb "$tmp/root"
cat >"$tmp/loop.py" <<'P'
import ctypes, os, select, sys
libc, sd = ctypes.CDLL(None, use_errno=True), ctypes.CDLL(sys.argv[1])
heard = []
CALLBACK = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_int, ctypes.c_uint32, ctypes.c_void_p)
on_mounts = CALLBACK(lambda *_: heard.append(1) or 0)


def watch(title, events, outer):
    file, loop = os.open('/proc/self/mountinfo', os.O_RDONLY), ctypes.c_void_p()
    assert sd.sd_event_new(ctypes.byref(loop)) >= 0
    assert sd.sd_event_add_io(loop, None, file, ctypes.c_uint32(events), on_mounts, None) >= 0
    while sd.sd_event_run(loop, ctypes.c_uint64(0)) > 0:
        pass
    heard.clear()
    woken = 0
    for _ in range(10):
        assert libc.mount(b'none', b'/mnt', b'tmpfs', 0, None) == 0
        if outer:
            assert sd.sd_event_prepare(loop) == 0
            woken += len(select.select([sd.sd_event_get_fd(loop)], [], [], 0.5)[0])
            if sd.sd_event_wait(loop, ctypes.c_uint64(0)) > 0:
                sd.sd_event_dispatch(loop)
        else:
            sd.sd_event_run(loop, ctypes.c_uint64(500000))
    print(f'{title}: {f"woken {woken} times, " if outer else ""}{len(heard)} of 10 mounts heard')


watch('alone, EPOLLPRI', select.EPOLLPRI, False)
watch('in another loop, EPOLLPRI', select.EPOLLPRI, True)
watch('in another loop, EPOLLIN | EPOLLET', select.EPOLLIN | select.EPOLLET, True)
P
got=$(unshare -m python3 "$tmp/loop.py" "$(find "$tmp/root" -name 'libsystemd.so.0')")
echo "$got"
[ "$got" = "alone, EPOLLPRI: 10 of 10 mounts heard
in another loop, EPOLLPRI: woken 10 times, 0 of 10 mounts heard
in another loop, EPOLLIN | EPOLLET: woken 10 times, 10 of 10 mounts heard" ] || { echo "it behaves otherwise now"; exit 1; }
