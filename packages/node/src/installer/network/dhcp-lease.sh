#!/bin/sh
# Called by udhcpc. Each interface has a default route with a metric of its own, and its own part of resolv.conf.
# shellcheck disable=SC2154 # udhcpc passes the lease as variables.
case $1 in bound | renew) ;; *) exit 0 ;; esac
ip -4 addr show dev "$interface" | grep -qF "inet $ip/" || {
  ip -4 addr flush dev "$interface"
  ip addr add "$ip/${mask:-24}" dev "$interface"
}
metric=$(cat "/sys/class/net/$interface/ifindex")
# shellcheck disable=SC2086 # The value is a list of words.
set -f -- $staticroutes
[ $# != 0 ] || [ -z "$router" ] || set -- 0.0.0.0/0 "${router%% *}"
while [ $# -ge 2 ]; do
  [ "$2" = 0.0.0.0 ] || ip route replace "$2" dev "$interface" metric "$metric"
  ip route replace "$1" via "$2" dev "$interface" metric "$metric"
  shift 2
done
{
  for server in $dns; do echo "nameserver $server"; done
  [ -z "${search:-$domain}" ] || echo "search ${search:-$domain}"
} >"/run/resolv.$interface"
set +f
cat /run/resolv.* >/etc/resolv.conf
