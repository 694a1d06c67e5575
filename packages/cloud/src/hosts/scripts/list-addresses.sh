# Prints a host's routes, addresses and name servers.
# It reads /proc, since `ip` may not be installed yet. With systemd-resolved, the second file has the servers behind the stub.

sed -n '2,$s/^/route=/p' /proc/net/route
sed -n '/|-- /{s/.*|-- /address=/;h;}; /32 host LOCAL/{g;p;}' /proc/net/fib_trie
sed -n 's/^nameserver[[:space:]]*/resolver=/p' /etc/resolv.conf /run/systemd/resolve/resolv.conf 2>/dev/null
