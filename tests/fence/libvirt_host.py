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
# The guest has no disk, so its firmware only waits.
GUEST = """<domain type='qemu'><name>{name}</name><uuid>{uuid}</uuid><memory unit='MiB'>16</memory>
<os><type arch='x86_64'>hvm</type></os>
<devices><controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


class LibvirtHost:
    def __init__(self, name):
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
                ['unshare', '--mount', '--uts', '--net', '--pid', '--mount-proc', '--kill-child']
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

    def daemon_pid(self):
        shell = subprocess.check_output(['pgrep', '-P', str(self.process.pid)], text=True).strip()
        return int(subprocess.check_output(['pgrep', '-oP', shell, '-x', 'libvirtd']))

    def restart_daemon(self):
        pid = self.daemon_pid()
        os.kill(pid, signal.SIGKILL)
        assert wait_for(lambda: not os.path.exists(f'/proc/{pid}'))
        self.wait_ready()

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.temporary.cleanup()
