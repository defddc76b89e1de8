# SPDX-License-Identifier: GPL-3.0-or-later
"""A private libvirtd with QEMU guests, which leaves the libvirt of this machine alone."""
import os
import signal
import subprocess
import tempfile
import uuid
from pathlib import Path
from xml.sax.saxutils import escape

from peers import wait_for

# This shell is the first process of a PID namespace, so the guests end with it. Debian's
# build looks up the account libvirt-qemu even if it is configured not to use it.
START = """
mount -t tmpfs none /run
for name in etc var; do
	mount -t overlay none /$name -o "lowerdir=/$name,upperdir=$1/$name,workdir=$1/$name.work"
done
hostname "$2"
getent group libvirt-qemu >/dev/null || echo libvirt-qemu:x:64055: >>/etc/group
getent passwd libvirt-qemu >/dev/null || echo libvirt-qemu:x:64055:64055::/:/bin/false >>/etc/passwd
mkdir -p /etc/libvirt
printf '%s\\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'namespaces = []' \\
	'cgroup_controllers = []' 'stdio_handler = "file"' 'remember_owner = 0' >/etc/libvirt/qemu.conf
while :; do libvirtd --config "$1/libvirtd.conf" || true; done
"""
START_SSH = """
mount -t overlay none /usr -o "lowerdir=/usr:$2/usr"
chmod 755 "$1"
getent group libvirt >/dev/null || groupadd --system libvirt
getent passwd sshd >/dev/null || useradd --system sshd
useradd --create-home --home-dir /var/fence --shell /bin/bash --groups libvirt --password '*' fence
chgrp libvirt "$1/libvirt-sock"
chmod 770 "$1/libvirt-sock"
mkdir -p /run/sshd /run/libvirt /var/fence/.ssh
ln -s "$1/libvirt-sock" /run/libvirt/
for key in host_key client_key; do ssh-keygen -q -t ed25519 -N '' -f "$1/$key"; done
cp "$1/client_key.pub" /var/fence/.ssh/authorized_keys
/usr/sbin/sshd -f /dev/null -h "$1/host_key" -E "$1/sshd.log" -o "ListenAddress $3" \\
	-o 'SetEnv LIBVIRT_DEFAULT_URI=qemu:///system' -o 'PasswordAuthentication no'
"""
# The guest has no disk, so its firmware only waits.
GUEST = """<domain type='qemu'><name>{name}</name><uuid>{uuid}</uuid><memory unit='MiB'>16</memory>
<os><type arch='x86_64'>hvm</type></os>
<devices><controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


class LibvirtHost:
    """`network` names a network namespace to join; by default the host has an empty one."""

    def __init__(self, name, network=None):
        # The path of a socket is limited to 107 bytes, which pytest's directories can exceed.
        self.temporary = tempfile.TemporaryDirectory(prefix='holdfast-libvirt-')
        self.dir = Path(self.temporary.name)
        self.uri = f'qemu+unix:///system?socket={self.dir}/libvirt-sock'
        for part in 'etc', 'etc.work', 'var', 'var.work':
            (self.dir / part).mkdir()
        (self.dir / 'libvirtd.conf').write_text(
            f'unix_sock_dir = "{self.dir}"\nauth_unix_rw = "none"\nhost_uuid = "{uuid.uuid4()}"\n'
        )
        with open(self.dir / 'log', 'wb') as log:
            self.process = subprocess.Popen(
                ['nsenter', f'--net=/run/netns/{network}'] * bool(network)
                + ['unshare', '--mount', '--uts', '--pid', '--mount-proc', '--kill-child']
                + ['--net'] * (not network)
                + ['sh', '-ec', START, 'sh', self.dir, name],
                stdout=log,
                stderr=log,
            )
        self.wait_ready()

    def wait_ready(self):
        ready = wait_for(lambda: self.run('list').returncode == 0, 120)
        assert ready, (self.dir / 'log').read_text()

    def run(self, *arguments):
        return subprocess.run(
            ['virsh', '-q', '-c', self.uri, *map(str, arguments)],
            capture_output=True,
            text=True,
            env=os.environ | {'LC_ALL': 'C'},
            check=False,
        )

    def virsh(self, *arguments):
        done = self.run(*arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def add_guest(self, name, identifier, verb='define'):
        (self.dir / 'guest.xml').write_text(GUEST.format(name=escape(name), uuid=identifier))
        self.virsh(verb, self.dir / 'guest.xml')

    def state(self, guest):
        return self.virsh('domstate', '--reason', guest)

    def migrate(self, guest, to, *options):
        self.virsh('migrate', '--live', '--p2p', '--tunnelled', *options, guest, to.uri)

    def init_pid(self):
        return subprocess.check_output(['pgrep', '-P', str(self.process.pid)], text=True).strip()

    def daemon_pid(self):
        return int(subprocess.check_output(['pgrep', '-oP', self.init_pid(), '-x', 'libvirtd']))

    def start_ssh_server(self, root, address):
        """Lets the account `fence` use libvirt, as docs/fencing.md describes. The server's
        programs come from the file tree `root`. Returns the private key and a known_hosts line."""
        script = ['sh', '-ec', START_SSH, 'sh', self.dir, root, address]
        subprocess.run(['nsenter', '-a', '-t', self.init_pid(), *script], check=True)
        host_key = (self.dir / 'host_key.pub').read_text()
        return (self.dir / 'client_key').read_text(), f'{address} {host_key}'

    def restart_daemon(self):
        pid = self.daemon_pid()
        os.kill(pid, signal.SIGKILL)
        assert wait_for(lambda: not os.path.exists(f'/proc/{pid}'))
        self.wait_ready()

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.temporary.cleanup()
