# Starts virtiofsd.sh, whose text is `serve`, beside a machine's engine, and waits for its socket.

: "${serve?}" "${program?}" "${name?}" "${source?}" "${mount_options?}"
mkdir -p "$name"
rm -f "$name.sock"
unshare --mount sh -c "$serve" sh "$program" "$name" "$source" "$mount_options" &
until [ -S "$name.sock" ]; do kill -0 $! 2>/dev/null || exit 1; sleep 0.02; done
