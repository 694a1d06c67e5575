# Serves one folder of the node to a guest. It needs a mount namespace of its own.

program=$1 name=$2 source=$3 mount_options=$4
# Two programs have the name virtiofsd: QEMU's own up to 7.2, and the one in Rust. Each exits at the other's option for the log level.
case $("$program" --help 2>&1) in
  *--shared-dir*) set -- --shared-dir="$PWD/$name" --log-level=error ;;
  *) set -- -o source="$PWD/$name" -o log_level=err ;;
esac
# The bind mount enforces "ro" on the node, where the guest cannot undo it.
mount -o "$mount_options" -- "$source" "$name" || exit
# shellcheck disable=SC3045 # dash, bash and busybox have these options.
exec "$program" --socket-path="$name.sock" --rlimit-nofile="$(ulimit -Hn)" "$@"
