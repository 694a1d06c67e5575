#!/bin/sh
# Gives a server without a public address a default route, and Hetzner's recursive resolvers.
# Sets only what is missing, so a prepared image keeps its own route and name servers.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2046 # The gateway and its interface are two words.
set -- $(ip -4 route | awk '$2 == "via" && $5 ~ /^e/ && $1 !~ /^169\.254\./ { print $3, $5; exit }')
[ $# = 2 ] || exit 0
if grep -qs '^nameserver 127.0.0.53' /etc/resolv.conf; then
  if ! grep -qs '^nameserver' /run/systemd/resolve/resolv.conf; then
    mkdir -p /etc/systemd/resolved.conf.d
    printf '[Resolve]\nDNS=185.12.64.1 185.12.64.2\n' > /etc/systemd/resolved.conf.d/aether.conf
    systemctl restart systemd-resolved
  fi
elif ! grep -qs '^nameserver' /etc/resolv.conf; then
  printf 'nameserver %s\n' 185.12.64.1 185.12.64.2 >> /etc/resolv.conf
fi
ip -4 route | grep -q '^default' || ip route add default via "$1" dev "$2" onlink
