# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks up facts about the local machine, for an import that runs on a node of the old cluster.
Nothing is queried over the network."""
import ipaddress
import pwd
import socket
import subprocess

from .target import parse_unicast_address


def query_running_cib():
    """Returns the live CIB, or None if Pacemaker is not running. Unlike the file, it shows where
    each resource runs.
    """
    try:
        done = subprocess.run(
            ['/usr/sbin/cibadmin', '--query'],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=20,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):
        return None
    return done.stdout if done.returncode == 0 and b'<cib' in done.stdout else None


def local_host_name():
    return socket.gethostname()


def has_user(name):
    try:
        return bool(pwd.getpwnam(name))
    except KeyError:
        return False


def lookup_in_hosts_file(name):
    """Returns the address of a node from /etc/hosts, or None."""
    try:
        with open('/etc/hosts', encoding='utf-8', errors='replace') as file:
            lines = [line.partition('#')[0].split() for line in file]
    except OSError:
        return None
    return next(
        (
            words[0]
            for words in lines
            if name in words[1:]
            and parse_unicast_address(words[0])
            and not ipaddress.ip_address(words[0]).is_loopback
        ),
        None,
    )


def default_gateway():
    """Returns the gateway of the default route, or None."""
    try:
        with open('/proc/net/route', encoding='ascii') as file:
            routes = [line.split() for line in file]
    except OSError:
        return None
    found = [route[2] for route in routes[1:] if route[1] == '00000000' and int(route[3], 16) & 2]
    return str(ipaddress.ip_address(bytes.fromhex(found[0])[::-1])) if found else None
