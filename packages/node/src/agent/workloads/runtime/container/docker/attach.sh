# Starts Docker's container $1, whose cgroup is $2, copies its output, and ends with its exit code.
# The cgroup tells whether the container runs, not the daemon. With `live-restore` a container outlives its daemon, and the loop attaches to
# it again. Without, a daemon that stops asks each container to end, and one that obeys exits with 0. That is not the success of a job, so 0
# counts only if the agent has asked, or if the daemon that it ran under still answers.

trap '' TERM HUP
run_docker() {
  eval "${docker_with_arguments?}"
}
runs() { read -r _ populated <"$2/cgroup.events"; [ "$populated" = 1 ]; }
answers() { run_docker version >/dev/null 2>&1; }
note() { daemon=; [ ! -r /var/run/docker.pid ] || read -r daemon </var/run/docker.pid; }
note
run_docker start --attach "$1"
code=$?
while runs "$@"; do
  code=125
  if answers && runs "$@"; then
    note
    run_docker attach --no-stdin --sig-proxy=false "$1"
    runs "$@" || code=$(run_docker wait "$1") || code=125
  fi
  ! runs "$@" || sleep 1
done
[ "$code" = 0 ] && [ ! -e stopping ] || exit "$code"
before=$daemon
answers && { note; [ "$daemon" = "$before" ]; } && exit 0
echo "aether: Docker has stopped, and has ended the container"
exit 125
