# Ends the script if something is mounted inside a folder that the uninstaller deletes, because `rm` would empty that share too. Only the
# kernel's table tells: a bind mount has the device number of its surroundings. The folders themselves may be disks for the node's data.
# The disks of volumes with a limit do not count, because the agent unmounts them.

state=$(realpath -m /var/lib/aether)
agent=$(realpath -m /var/lib/aetherd-agent)
while read -r _ _ _ root point _; do
  [ "$root" != /aether-volume ] || continue
  case $point in
    *@disk/mount) ;;
    "$state"/* | "$agent"/* | /opt/aether/* | /etc/aether/*)
      printf 'nothing was removed: %s is a mount point; unmount it first\n' "$point" >&2
      exit 1
      ;;
  esac
done </proc/self/mountinfo
