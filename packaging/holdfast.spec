# SPDX-License-Identifier: GPL-3.0-or-later
# For RHEL 9 and 10 (libmodbus comes from EPEL) and openSUSE. `make rpm` builds in place, and also
# works on Debian, whose rpm lacks the systemd macros. This is a template: packaging/project fills
# in the names between at signs.
%{!?_unitdir: %global _unitdir /usr/lib/systemd/system}
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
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
BuildRequires:  gcc make clang llvm pkgconfig pam-devel (sg3_utils-devel or libsgutils-devel)
BuildRequires:  pkgconfig(libsystemd) pkgconfig(libnl-3.0) pkgconfig(libconfig) pkgconfig(jansson) pkgconfig(expat) pkgconfig(zlib) pkgconfig(gnutls)
BuildRequires:  pkgconfig(nettle) pkgconfig(libbpf) pkgconfig(libseccomp) pkgconfig(libfreeipmi) pkgconfig(libmodbus) pkgconfig(libmicrohttpd) pkgconfig(mount)
BuildRequires:  pkgconfig(blkid) pkgconfig(libcurl) pkgconfig(libpq)
Suggests:       python3 libpq rsync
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
%description compat
Provides clpstat, clpgrp and other commands of CLUSTERPRO X, so that existing
scripts can show and control a Holdfast cluster.

%prep
%setup -q

%build
%{?set_build_flags}
make %{?_smp_mflags} V=1 shipped

%install
DESTDIR=%{buildroot} PREFIX=/usr SYSTEM=%{?suse_version:suse}%{!?suse_version:rhel} packaging/install-files
find %{buildroot}%{_prefix}/sbin %{buildroot}%{_prefix}/bin %{buildroot}%{libexec} -type f -exec sh -c 'head -c 4 "$1" | grep -q ELF && strip --strip-unneeded "$1" || true' sh {} \;
find %{buildroot}/usr/share/man -type f -exec gzip -9n {} +
for link in %{buildroot}/usr/share/man/man8/clp*; do
	ln -s holdfast-compat.8.gz "$link.gz" && rm "$link"
done

%post
systemd-sysusers holdfast.conf || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%preun
if [ $1 -eq 0 ]; then
	%{libexec}/remove-node || exit 1
	[ ! -d /run/systemd/system ] || systemctl disable --now holdfast.service holdfast-nfs.service holdfast-shutdown.service || :
	/usr/sbin/holdfastd --ebpf-detach || :
fi

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%posttrans
# Hot restart: the running daemon hands over to the new version while its groups keep running. If
# that is impossible, the old daemon stays and reports it.
[ ! -d /run/systemd/system ] || ! systemctl -q is-active holdfast.service || /usr/sbin/holdfastd --hand-over || :

%post rest
systemd-sysusers holdfast-rest.conf || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%preun rest
[ $1 -ne 0 ] || [ ! -d /run/systemd/system ] || systemctl disable --now holdfast-rest.service || :

%postun rest
[ $1 -eq 0 ] || [ ! -d /run/systemd/system ] || systemctl try-restart holdfast-rest.service || :

%files
%dir /etc/holdfast
%{_unitdir}/holdfast-drill.*
%{_unitdir}/holdfast-nfs.service
%{_unitdir}/holdfast-notify.service
%{_unitdir}/holdfast-reboot.*
%{_unitdir}/holdfast-shutdown.service
%{_unitdir}/holdfast-verify.*
%{_unitdir}/*.d/holdfast-shutdown.conf
%{_unitdir}/holdfast.service
/usr/bin/holdfast
/usr/sbin/holdfastd
/usr/sbin/holdfast-ocf
/usr/sbin/fence_holdfast_*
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
%{libexec}/remove-node
/usr/lib/NetworkManager/dispatcher.d/50-holdfast
/usr/lib/NetworkManager/dispatcher.d/pre-down.d/50-holdfast
/usr/lib/firewalld/services/*.xml
/usr/lib/sysusers.d/holdfast.conf
/usr/lib/udev/rules.d/*
/usr/share/bash-completion/completions/holdfast
/usr/share/ansible/roles/holdfast
/usr/share/doc/holdfast
/usr/share/fish/vendor_completions.d/holdfast.fish
/usr/share/man/man5/holdfast-profile.5.gz
/usr/share/man/man5/holdfast.conf.5.gz
/usr/share/man/man7/*
/usr/share/man/man8/fence_holdfast_*
/usr/share/man/man8/holdfast-manager.8.gz
/usr/share/man/man8/holdfast-ocf.8.gz
/usr/share/man/man8/holdfast.8.gz
/usr/share/man/man8/holdfastd.8.gz
/usr/share/zsh/site-functions/_holdfast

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
/usr/share/doc/holdfast-rest
/usr/share/fish/vendor_completions.d/holdfast-rest.fish
/usr/share/man/man5/holdfast-rest.conf.5.gz
/usr/share/man/man8/holdfast-rest.8.gz
/usr/share/zsh/site-functions/_holdfast-rest

%files compat
%{libexec}/holdfast-compat
/usr/sbin/clp*
/opt/nec/clusterpro
/usr/share/man/man8/clp*
/usr/share/man/man8/holdfast-compat.8.gz

%changelog
* @RPM_DATE@ @MAINTAINER@ - @VERSION@-1
- Release @VERSION@. CHANGELOG.md lists the changes.
