# Sends a word to a UDP port of each host: three times, since a datagram may be lost.

: "${port?}" "${word?}"
set -- "${hosts?}"
for _ in 1 2 3; do
  # shellcheck disable=SC2016 # bash expands them.
  for host; do timeout 5 bash -c 'echo "$2" >"/dev/udp/$0/$1"' "$host" "$port" "$word" 2>/dev/null; done
  sleep 0.1
done
