# Installs the network tools, as the user data of 0.7.0 does.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2086 # `packages` is a list of words.

has() { command -v "$1" >/dev/null; }
# PROGRAM PACKAGE [PACKAGE_OF_FEDORA_AND_RHEL]
need() { has "$1" || if has dnf; then packages="$packages ${3:-$2}"; else packages="$packages $2"; fi; }
packages=
need nft nftables
eval "${need_wireguard?}"
[ -n "$packages" ] || exit 0
if has dnf; then exec dnf -qy install $packages; fi
# The update fails for any one broken source, which the installation may not need.
apt-get -q update || true
# A first boot's own run of apt may hold the lock.
DEBIAN_FRONTEND=noninteractive apt-get -qy -o DPkg::Lock::Timeout=600 install --no-install-recommends $packages
