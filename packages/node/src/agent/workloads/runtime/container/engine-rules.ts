/** Brings back the firewall rules of the node's container engine after a flush. */
import type { AgentPorts } from "../../../ports.ts";
import type { Task } from "../runtime.ts";
import type { DockerRules } from "./docker/rules.ts";
import { chooseEngine } from "./engine-choice.ts";
import { PodmanRules } from "./podman-rules.ts";

/** Call `check` every few seconds. */
export function engineRules(dataDir: string, tasks: () => readonly Task[], log: AgentPorts["log"]): { check(): Promise<void> } {
  const ofPodman = new PodmanRules(dataDir, tasks, (why) => log.warn("not-measured", { why }));
  let ofDocker: DockerRules | undefined;
  return {
    async check() {
      if (chooseEngine(dataDir)?.name !== "docker") return ofPodman.check();
      ofDocker ??= new (await import("./docker/rules.ts")).DockerRules(dataDir);
      return ofDocker.check();
    },
  };
}
