# Prints the authorized keys: the CAs in a member's `ca.pem` and rotation file, or in an agent's identity. The last two are JSON, and an
# agent's also has its own certificate. The login must work on a full disk and with damaged files, so no failure ends the script.
# It uses neither openssl nor Node: where one was missing, the machine would go on admitting a retired CA.

: "${state?}" "${kept?}"
root=$AETHER_ROOT
state=$root$state
kept=$root$kept
keys=$(cat "$state/ca.pem" "$state/node.pem.rotation" "$state/agent.json" 2>/dev/null |
  tr -d '\n' | sed 's/\\n//g' | grep -ao 'BEGIN CERTIFICATE-----[^-]*' | cut -d- -f6 | while read -r body; do
    hex=$(echo "$body" | base64 -d | od -An -v -tx1 | tr -d ' \n')
    # These bytes are the extension that marks a CA (RFC 5280).
    echo "$hex" | grep -q 551d130101ff040830060101ff || continue
    # These precede the 65 bytes of a P-256 key (RFC 5480).
    digits=$(printf %s "$hex" | sed 's/.*2a8648ce3d030107034200//' | wc -c)
    # OpenSSH's prefix encodes 39 bytes, so the key's own Base64 can follow it.
    echo "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABB$(echo "$body" | base64 -d | tail -c $((digits / 2)) | head -c 65 | base64 -w0)"
  done)
[ -n "$keys" ] || keys=$(cat "$kept")
[ "$keys" = "$(cat "$kept")" ] || { echo "$keys" >"$kept.$$" && sync "$kept.$$" && mv "$kept.$$" "$kept"; }
echo "$keys" | sed 's/^/cert-authority /'
