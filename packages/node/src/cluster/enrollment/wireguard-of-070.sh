# A part of packages-of-070.sh.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.

need ip iproute2 iproute
need wg wireguard-tools
need conntrack conntrack conntrack-tools
# RHEL has no package of wireguard-go, and WireGuard in its kernel. The trial interface ends with its namespace.
has dnf || unshare --net ip link add trial type wireguard 2>/dev/null || need wireguard-go wireguard-go
