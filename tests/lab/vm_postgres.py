# SPDX-License-Identifier: GPL-3.0-or-later
"""Installs `database.service`, the PostgreSQL that soak-volume and bench-database run on a
replicated volume.
"""
from vm_service import on_both

BIN = '/usr/lib/postgresql/15/bin/'
POSTGRES = """data_directory = '/srv/database/main'
listen_addresses = '*'
shared_buffers = 16MB
min_wal_size = 32MB
max_wal_size = 64MB
jit = off
"""
# This unit bypasses Debian's wrapper scripts, which take longer to start in the VMs than PostgreSQL
# itself.
SERVICE = f"""[Service]
Type=notify
User=postgres
RuntimeDirectory=postgresql
ExecStart={BIN}postgres -D /srv/database/main -c config_file=/etc/postgresql/15/main/postgresql.conf
KillSignal=SIGINT
TimeoutStartSec=infinity
"""


def install_database():
    """Installs the unit and the configuration, which trusts all clients on the lab's network."""
    on_both(
        f"""cd /etc/postgresql/15/main || exit
echo 'host all all 10.77.0.0/24 trust' >>pg_hba.conf
{{ echo "cluster_name = '$(hostname)'"; cat; }} >>postgresql.conf <<'EOF'\n{POSTGRES}EOF
cat >/etc/systemd/system/database.service <<'EOF'\n{SERVICE}EOF"""
    )
