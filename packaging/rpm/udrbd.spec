# scripts/make-rpm.cjs fills in the words between @ signs, and provides the files.
%global __os_install_post %{nil}
%global _build_id_links none
%global debug_package %{nil}
%global _binary_payload w9.zstdio

Name: udrbd
Version: @VERSION@
Release: @RELEASE@
Summary: @SUMMARY@
License: @LICENSE@
AutoReqProv: no
Requires: libatomic, libstdc++, libzstd, lz4-libs, xz-libs, util-linux
Recommends: kmod
# They have the same files, and rpm cannot set files aside.
Conflicts: drbd-utils, drbd84-utils, drbd90-utils, drbd9x-utils, drbd-proxy

%description
DRBD's tools, with a daemon in place of the kernel module.

%install
cp -a "$UDRBD_TREE/." "$RPM_BUILD_ROOT"

%post
systemd-tmpfiles --create udrbd.conf >/dev/null 2>&1 || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :
if [ "$1" = 1 ]; then
  # As the module would be loaded at boot. Bringing up resources is left to drbd.service.
  systemctl --quiet enable drbdd.service || :
  [ ! -d /run/systemd/system ] || systemctl start drbdd.service || :
elif [ -S /run/udrbd/control.sock ]; then
  # A running daemon hands over to the new one. If it cannot, it says why and serves on.
  UDRBD_RUN_DIR=/run/udrbd /usr/sbin/drbdd --reload || :
fi

%preun
[ "$1" = 0 ] || exit 0
set -- remove
@PRERM@
systemctl --quiet disable drbd.service drbdd.service drbd-proxy.service || :

%postun
[ "$1" != 0 ] || find /etc/systemd/system -name 'drbd*' -xtype l -delete || :
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files
%config(noreplace) /etc/drbd.conf
%dir /etc/drbd.d
%config(noreplace) /etc/needrestart/restart.d/drbdd.service
# An agent that an administrator has put there stays.
%config(noreplace) /usr/lib/ocf/resource.d/linbit/drbd
/usr/lib/drbd
/usr/lib/udrbd
%doc /usr/share/doc/udrbd
@OTHER_FILES@
