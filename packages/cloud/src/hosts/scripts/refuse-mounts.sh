# Ends the script if something is mounted inside a folder that the uninstaller deletes, because `rm` would empty that share too. Only the
# kernel's table tells: a bind mount has the device number of its surroundings. The folders themselves may be disks for the node's data.

state=$(realpath -m /var/lib/aether)
agent_state=$(realpath -m /var/lib/aetherd-agent)
while read -r _ _ _ root point _; do
  # The agent unmounts the disks of its own volumes.
  case $root:$point in /aether-volume:* | *@disk/mount) continue ;; esac
  case $point in
    "$state"/* | "$agent_state"/* | /opt/aether/* | /etc/aether/*)
      printf 'nothing was removed: %s is a mount point, and its files would be deleted too; unmount it first\n' "$point" >&2
      exit 1
      ;;
  esac
done </proc/self/mountinfo
