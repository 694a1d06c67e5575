/** Brings back the firewall rules of the node's container engine after a flush. */
import type { Task } from "../runtime.ts";
import { chooseEngine } from "./engine-choice.ts";
import { PodmanRules } from "./podman-rules.ts";

/** Call `check` every few seconds. */
export function engineRules(dataDir: string, tasks: () => readonly Task[]): { check(): Promise<void> } {
  const ofPodman = new PodmanRules(dataDir, tasks);
  return {
    async check() {
      if (chooseEngine(dataDir)?.name !== "docker") return ofPodman.check();
      const { checkDockerRules } = await import("./docker/rules.ts");
      return checkDockerRules(dataDir);
    },
  };
}
