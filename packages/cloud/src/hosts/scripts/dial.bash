# Connects to the host $0 at the port $1. It prints "ok" if the listener says the word $2, or if no word is expected.
# shellcheck shell=bash

exec 3<>"/dev/tcp/$0/$1" || exit
[ -z "$2" ] || read -r -n 64 said <&3
[ "$said" = "$2" ] && echo ok || echo other
