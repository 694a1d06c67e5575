# Runs systemd-socket-activate with these options until the script's input ends, and for ten minutes at most. The listener is no child of
# `timeout`, because the Rust one does not pass a signal on, and the listener would keep the port from the node.

set -- "${options?}"
exec 4<&0
export LC_ALL=C SYSTEMD_LOG_TARGET=console SYSTEMD_LOG_LEVEL=info
systemd-socket-activate "$@" 2>&1 4<&- &
listener=$!
{ timeout 600 cat <&4; kill $listener; } >/dev/null 2>&1 &
wait $listener
