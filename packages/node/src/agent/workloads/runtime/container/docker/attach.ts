/** The program that the launcher runs for a container of Docker: it starts the container, copies its output, and ends with its exit code. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { dockerCommand } from "./api.ts";

const pidFile = "/var/run/docker.pid";

/**
 * The cgroup tells whether the container runs, not the daemon. With `live-restore` a container outlives its daemon, and the loop attaches
 * to it again. Without, a daemon that stops asks each container to end, and one that obeys exits with 0. That is not the success of a job,
 * so 0 counts only if the agent has asked, or if the daemon that it ran under still answers.
 */
export function attachCommand(name: string, cgroup: string): readonly string[] {
  const docker = dockerCommand().map(quoted).join(" ");
  const script = `trap '' TERM HUP
runs() { read -r _ populated <"$2/cgroup.events"; [ "$populated" = 1 ]; }
answers() { ${docker} version >/dev/null 2>&1; }
note() { daemon=; [ ! -r ${pidFile} ] || read -r daemon <${pidFile}; }
note
${docker} start --attach "$1"
code=$?
while runs "$@"; do
  code=125
  if answers && runs "$@"; then
    note
    ${docker} attach --no-stdin --sig-proxy=false "$1"
    runs "$@" || code=$(${docker} wait "$1") || code=125
  fi
  ! runs "$@" || sleep 1
done
[ "$code" = 0 ] && [ ! -e stopping ] || exit "$code"
before=$daemon
answers && { note; [ "$daemon" = "$before" ]; } && exit 0
echo "aether: Docker has stopped, and has ended the container"
exit 125`;
  return ["/bin/sh", "-c", script, "aether-docker", name, cgroup];
}
