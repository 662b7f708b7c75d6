# For RHEL 9. packaging/rpm sets the version, and builds it.
# It uses no macro of meson or systemd, so that Debian's rpmbuild can check it.
Name:           galera-lease
Version:        0
Release:        1%{?dist}
Summary:        Leader election for the copies of a controller, by a Galera cluster
License:        Apache-2.0
Source0:        %{name}-%{version}.tar.gz

# The gcc of RHEL 9 only brings the linker and the headers. meson demands GCC 16, as cc or in CC.
BuildRequires:  gcc
BuildRequires:  meson >= 0.56
BuildRequires:  pkgconfig(jansson)
BuildRequires:  pkgconfig(libconfig)
BuildRequires:  pkgconfig(libcrypto)
BuildRequires:  pkgconfig(libcurl)
BuildRequires:  pkgconfig(libmariadb)
BuildRequires:  pkgconfig(libmicrohttpd)
BuildRequires:  pkgconfig(libsystemd)
BuildRequires:  pkgconfig(smartcols)
BuildRequires:  python3
BuildRequires:  scdoc
Requires:       diffutils
Requires:       libcurl%{?_isa}
Requires:       libmicrohttpd%{?_isa}
Requires:       procps-ng
Requires(pre):  coreutils findutils grep procps-ng sed util-linux
Requires(preun): grep sed
Suggests:       mariadb

%description
Keeps a controller (a cluster manager, a scheduler, a queue runner) running on
one host at a time, and starts it on another when that host fails. A sidecar
on each host competes for one row in the MariaDB Galera cluster that is
already there. The controller itself is not changed.

%prep
%autosetup

%build
%set_build_flags
meson setup build --prefix=%{_prefix} --libexecdir=%{_libexecdir} --buildtype=plain \
    -Dtests=false -Dwerror=false
meson compile -C build
# An upgrade and a removal do the same as on Debian. rpm passes the number of versions that will be there.
script() { sed -e '/^#!/d' -e '/^#DEBHELPER#/d' -e 's/%%/%%%%/g' "packaging/debian/$1"; }
{
    echo '[ "$1" -gt 1 ] || exit 0'
    echo 'set -- upgrade "$(%{_bindir}/galera-lease version | cut -d " " -f 2)"'
    script preinst
} >build/pre
{
    echo '[ "$1" -eq 0 ] || exit 0'
    echo 'set -- remove'
    script prerm
} >build/preun

%install
DESTDIR=%{buildroot} meson install -C build --no-rebuild
mkdir examples
xargs cp -r -t examples <packaging/debian/examples

# No sidecar is restarted: a leader would stop its controller.
%post
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%pre -f build/pre

%preun -f build/preun

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files
%license LICENSE
%doc README.md ARCHITECTURE.md CONTRIBUTING.md CHANGELOG.md docs examples
%{_bindir}/galera-lease
%{_libexecdir}/galera-lease/
%{_prefix}/lib/systemd/system/galera-lease@.service
%{_datadir}/galera-lease/
%dir %{_datadir}/ansible
%dir %{_datadir}/ansible/roles
%{_datadir}/ansible/roles/galera_lease/
%dir %{_datadir}/bash-completion
%dir %{_datadir}/bash-completion/completions
%{_datadir}/bash-completion/completions/galera-lease
%{_mandir}/man1/galera-lease.1*
%{_mandir}/man5/galera-lease.conf.5*
%{_mandir}/man7/galera-lease-sql.7*

%changelog
