# Sets a guest up from its template at each boot, and has its command started once cloud-init is done. It runs from the seed.

: "${exit_line?}" "${power_off?}" "${unit?}" "${environment?}" "${start_script?}"
: "${stop_script?}"
set -e
trap '[ $? = 0 ] || { echo "aether: the volumes, mounts or files could not be set up"; echo "${exit_line}125"; "$power_off" -f; }' EXIT

# NAME TEXT
write_private() {
  umask 077
  printf %s "$2" >"$1"
  umask 022
}

# NAME TEXT MODE FOLDER PATH. The path is only a link, so that a secret never reaches the guest's disk.
place_file() {
  write_private "$1" "$2"
  chmod "$3" "$1"
  mkdir -p "$4"
  ln -sfT "/run/aether/$1" "$5"
}

cd /run/aether
umask 022
eval "${mount_folders?}"
eval "${place_files?}"
eval "${engine_commands?}"
write_private environment "$environment"
eval "${update_hosts?}"
write_private start "$start_script"
write_private stop "$stop_script"
if [ -d /run/systemd/system ]; then
  printf %s "$unit" >/run/systemd/system/aether-workload.service
  systemctl start --no-block aether-workload.service
elif command -v cloud-init >/dev/null; then
  setsid sh -c 'cloud-init status --wait; exec sh /run/aether/start' >/dev/null &
fi
