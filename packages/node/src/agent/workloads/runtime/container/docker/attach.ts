/** The program that the launcher runs for a container of Docker: it starts the container, copies its output, and ends with its exit code. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { dockerCommand } from "./api.ts";

const attachSource = embed(import.meta.url, "./attach.sh");

export function attachCommand(name: string, cgroup: string): readonly string[] {
  const script = fillScript(attachSource, {
    docker_with_arguments: `${dockerCommand().map(quoted).join(" ")} "$@"`,
  });
  return ["/bin/sh", "-c", script, "aether-docker", name, cgroup];
}
