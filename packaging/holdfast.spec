# SPDX-License-Identifier: GPL-3.0-or-later
# For RHEL 9 and 10, and openSUSE. This is a template: packaging/project fills in the names between
# at signs. Debian's rpm can build it too, but lacks the systemd macros.
# The Modbus fence agent is optional, because only EPEL has its library.
%bcond_with modbus
%{!?_unitdir: %global _unitdir /usr/lib/systemd/system}
%global no_modbus %{?with_modbus:%{nil}}%{!?with_modbus:1}
%global libexec %{_prefix}/libexec/holdfast
# Only optional helpers need Python and libpq (docs/decisions/050-optional-dependencies.md).
%global __requires_exclude ^(/usr/bin/python3|libpq[.]so.*)$

Name:           holdfast
Version:        @VERSION@
Release:        1%{?dist}
Summary:        High-availability agent for server clusters
License:        GPL-3.0-or-later
Group:          System Environment/Daemons
Packager:       @MAINTAINER@
URL:            @URL@
Source0:        @URL@holdfast-%{version}.tar.gz
# Dependencies are named by capability, because package names differ between distributions.
BuildRequires:  gcc >= 11, make, clang, llvm, python3, pkgconfig, pam-devel, (sg3_utils-devel or libsgutils-devel)
@RPM_BUILD_REQUIRES@
Recommends:     rsync
Suggests:       python3 libpq net-snmp-utils
Requires:       systemd

%description
One agent runs on each node. The agents agree on where services run, and move
floating IPs and services when a node is lost.
After installation, "holdfast setup" creates a cluster.

%package rest
Summary:        API server and web UI for a Holdfast cluster
Group:          System Environment/Daemons
Requires:       holdfast >= %{version}-%{release}
Recommends:     python3
%description rest
Shows and controls a cluster through HTTPS, compatible with the REST API of
CLUSTERPRO X, with metrics for Prometheus. It is not started by itself.

%package compat
Summary:        CLUSTERPRO X compatible commands for a Holdfast cluster
Group:          System Environment/Daemons
Requires:       holdfast >= %{version}-%{release}
# CLUSTERPRO X, which is sold as EXPRESSCLUSTER X outside Japan, has the same commands and paths.
Conflicts:      clusterpro clusterprosss expresscls expressclssss
%description compat
Provides clpstat, clpgrp and other commands of CLUSTERPRO X, so that existing
scripts can show and control a Holdfast cluster.

%if %{with modbus}
%package modbus
Summary:        Holdfast's fence agent for PDUs and relays with Modbus
Group:          System Environment/Daemons
Requires:       holdfast >= %{version}-%{release}
%description modbus
Switches the outlets of a failed node off through Modbus TCP or RTU.
%endif

%prep
%setup -q

%build
%{?set_build_flags}
make %{?_smp_mflags} V=1 NO_MODBUS=%{no_modbus} shipped

%install
DESTDIR=%{buildroot} PREFIX=/usr NO_MODBUS=%{no_modbus} SYSTEM=%{?suse_version:suse}%{!?suse_version:rhel} packaging/install-files
rm %{buildroot}/usr/share/doc/holdfast/COPYING

# The test suite needs namespaces and many more packages. These checks need neither, and run the
# code that the distribution's compiler and flags have produced.
%check
%{?set_build_flags}
make %{?_smp_mflags} NO_MODBUS=%{no_modbus} build/bin/holdfast-sim
for theme in --kernel --fence --volumes --databases; do
	build/bin/holdfast-sim --runs 20 $theme
done
for agent in %{buildroot}%{_prefix}/sbin/fence_holdfast_*; do
	"$agent" --action metadata | grep -q '</resource-agent>'
done
# The daemon needs privileges, which builders such as mock do not have.
if [ "$(id -u)" = 0 ]; then
	PATH=%{buildroot}%{_prefix}/bin:%{buildroot}%{_prefix}/sbin:$PATH packaging/debian/tests/one-node
fi

%post
systemd-sysusers holdfast.conf holdfast-witness.conf || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%preun
if [ $1 -eq 0 ]; then
	%{libexec}/remove-node || exit 1
	[ ! -d /run/systemd/system ] || systemctl disable --now holdfast.service holdfast-nfs.service holdfast-shutdown.service holdfast-witness.service || :
	/usr/sbin/holdfastd --ebpf-detach || :
	%{libexec}/holdfast-selinux remove || :
fi

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%posttrans
# Not in %%post, because the same transaction may install the system's policy.
%{libexec}/holdfast-selinux install || :
%{libexec}/finish-upgrade

%post rest
systemd-sysusers holdfast-rest.conf || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%preun rest
[ $1 -ne 0 ] || [ ! -d /run/systemd/system ] || systemctl disable --now holdfast-rest.service || :

%postun rest
[ $1 -eq 0 ] || [ ! -d /run/systemd/system ] || systemctl try-restart holdfast-rest.service || :

%files
%license COPYING
%dir /etc/holdfast
%{_unitdir}/holdfast-drill.*
%{_unitdir}/holdfast-nfs.service
%{_unitdir}/holdfast-notify.*
%{_unitdir}/holdfast-reboot.*
%{_unitdir}/holdfast-shutdown.service
%{_unitdir}/holdfast-verify.*
%{_unitdir}/holdfast-witness.service
%{_unitdir}/*.d/holdfast-shutdown.conf
%{_unitdir}/holdfast.service
/usr/bin/holdfast
/usr/sbin/holdfastd
/usr/sbin/holdfast-ocf
/usr/sbin/holdfast-witness
/usr/sbin/fence_holdfast_[!m]*
%dir %{libexec}
%{libexec}/holdfast-channel
%{libexec}/holdfast-connections
%{libexec}/pacemaker
%{libexec}/holdfast-[!c]*
%dir %{_prefix}/share/holdfast
%{_prefix}/share/holdfast/examples
%{_prefix}/share/holdfast/holdfast.*
%{_prefix}/share/holdfast/import
%{_prefix}/share/holdfast/profiles
%{libexec}/finish-upgrade
%{libexec}/remove-node
/usr/lib/NetworkManager/dispatcher.d/50-holdfast
/usr/lib/NetworkManager/dispatcher.d/pre-down.d/50-holdfast
/usr/lib/firewalld/services/*.xml
/usr/lib/sysusers.d/holdfast.conf
/usr/lib/sysusers.d/holdfast-witness.conf
/usr/lib/udev/rules.d/*
/usr/share/bash-completion/completions/holdfast
/usr/share/bash-completion/completions/holdfast-witness
/usr/share/ansible/roles/holdfast
/usr/share/snmp/mibs/HOLDFAST-MIB.txt
/usr/share/doc/holdfast
/usr/share/fish/vendor_completions.d/holdfast.fish
/usr/share/fish/vendor_completions.d/holdfast-witness.fish
/usr/share/man/man5/holdfast-profile.5*
/usr/share/man/man5/holdfast.conf.5*
/usr/share/man/man7/*
/usr/share/man/man8/fence_holdfast_[!m]*
/usr/share/man/man8/holdfast-manager.8*
/usr/share/man/man8/holdfast-ocf.8*
/usr/share/man/man8/holdfast-witness.8*
/usr/share/man/man8/holdfast.8*
/usr/share/man/man8/holdfastd.8*
/usr/share/zsh/site-functions/_holdfast
/usr/share/zsh/site-functions/_holdfast-witness

%files rest
%config(noreplace) /etc/pam.d/holdfast-rest
%{_unitdir}/holdfast-rest.service
/usr/sbin/holdfast-rest
%{_prefix}/share/holdfast/clients
%{_prefix}/share/holdfast/holdfast-rest.conf.example
%{_prefix}/share/holdfast/prometheus
%{libexec}/holdfast-clients
/usr/lib/sysusers.d/holdfast-rest.conf
/usr/share/bash-completion/completions/holdfast-rest
/usr/share/fish/vendor_completions.d/holdfast-rest.fish
/usr/share/man/man5/holdfast-rest.conf.5*
/usr/share/man/man8/holdfast-rest.8*
/usr/share/zsh/site-functions/_holdfast-rest

%files compat
%{libexec}/holdfast-compat
/usr/sbin/clp*
/opt/nec/clusterpro
/usr/share/man/man8/clp*
/usr/share/man/man8/holdfast-compat.8*

%if %{with modbus}
%files modbus
/usr/sbin/fence_holdfast_modbus
/usr/share/man/man8/fence_holdfast_modbus.8*
%endif

%changelog
* @RPM_DATE@ @MAINTAINER@ - @VERSION@-1
- Release @VERSION@. CHANGELOG.md lists the changes.
