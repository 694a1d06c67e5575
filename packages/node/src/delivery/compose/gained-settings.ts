/** What a project gives to a running service that lacks it. The service restarts for that, so a git source checks that a commit has asked for it. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import type { ClusterState } from "./cluster-state.ts";

type IsGained = (wanted: ParsedWorkload["file"], running: Template) => boolean;

const gains: Readonly<Record<string, IsGained>> = {
  "to get its hostname": ({ hostname }, { container }) => hostname !== undefined && container?.hostname === undefined,
  "to get its ulimits": ({ ulimits }, { container }) => ulimits !== undefined && container?.ulimits === undefined,
  "to get its group_add": ({ groups }, { container }) => groups !== undefined && container?.groups === undefined,
  "without a limit of cores": (wanted, running) => wanted.cpu_limit === 0 && running.cpuLimitMillis === undefined,
  "without a limit of memory": (wanted, running) => wanted.memory_limit === 0 && running.memoryLimitBytes === undefined,
};

/** One line for each service and setting. */
export const listGainedSettings = ({ services }: Blueprint, { specs }: Pick<ClusterState, "specs">): readonly string[] =>
  services.flatMap(({ name, workload }) => {
    const running = specs.get(name)?.template;
    if (running === undefined) return [];
    return Object.entries(gains).flatMap(([what, isGained]) =>
      isGained(workload.file, running) ? `${name} restarts ${what}` : [],
    );
  });
