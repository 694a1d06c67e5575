# rpm.ts lays out the files, and defines the macros that begin with aether_.

# The files stay as their makers published them: nothing is stripped or rewritten.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
# The same bytes for the same commit.
%global _buildhost aether
%global source_date_epoch_from_changelog 0
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
# A host in FIPS mode refuses MD5.
%global _binary_filedigest_algorithm 8

Name: aether
Version: %{aether_version}
Release: 1
Summary: %{aether_summary}
License: Apache-2.0
# rpmbuild would offer the modules' libraries to other packages.
AutoReqProv: no
# What the node binary and the modules are linked with.
Requires: libatomic.so.1()(64bit), libc.so.6(GLIBC_2.28)(64bit), libgcc_s.so.1()(64bit), libstdc++.so.6()(64bit)
Requires(pre): /usr/sbin/useradd
Recommends: ca-certificates, conntrack-tools, git-core, iproute, nftables, openssh-clients, perl-interpreter, tar, wireguard-tools

%description
%{aether_description}

%install
cp -al "$AETHER_TREE/." "%{buildroot}"

%pre
if ! getent passwd aether >/dev/null; then
  useradd --system --user-group --no-create-home --home-dir /var/lib/aether --shell /sbin/nologin --comment "Aether node" aether
fi

%post
# The folder is no file of the package: it may hold the last copy of a cluster, and stays until a person removes it.
[ -e /var/lib/aether ] || install -d -m 700 -o aether -g aether /var/lib/aether
# A member's service is neither enabled nor restarted: it needs a configuration first, and members restart one at a time.
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl stop aetherd.service 'aether-agent*.service' || :
  systemctl --no-reload disable aetherd.service aether-agent.service || :
  for folder in /var/lib/aether-agent*; do
    [ ! -d "$folder/tasks" ] || aetherd agent --data-dir "$folder" --stop-workloads || :
  done
fi

%postun
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  # An agent has no vote, so an upgrade restarts it.
  [ "$1" = 0 ] || systemctl try-restart 'aether-agent*.service' || :
fi

%files
%defattr(-,root,root,-)
/usr/bin/aether
/usr/bin/aetherd
/usr/lib/aether
/usr/lib/systemd/system/*.service
/usr/share/bash-completion/completions/aether
/usr/share/fish/vendor_completions.d/aether.fish
/usr/share/zsh/site-functions/_aether
%doc /usr/share/man/man*/*
%doc /usr/share/doc/aether
%license /usr/share/licenses/aether
