# A cover's `ask` for a container of Docker, whose daemon may hang. The deadman evaluates it. It forks nothing.
# shellcheck disable=SC2154 # The cover sets `cgroup` and `stopsignal`.

# A start that is under way can no longer make the container's cgroup.
echo 0 >"$cgroup/cgroup.max.descendants"
for procs in "$cgroup"/*/cgroup.procs "$cgroup"/*/*/cgroup.procs; do
  while read -r inner; do
    while read -r key _ inside; do
      # Only the process that is number 1 in the container gets the signal.
      [ "$key$inside" != NSpid:1 ] || kill -s "$stopsignal" "$inner"
    done <"/proc/$inner/status"
  done <"$procs"
done
