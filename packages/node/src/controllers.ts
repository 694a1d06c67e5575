/** Starts the controllers of a member. The daemon and the simulator both do it here, and differ in the ports that they pass. */
import type { Registry } from "@aether/core/internal/kernel/registry";
import { isClusterBelowFloor } from "@aether/core/internal/cluster/old-data/pause";
import { clusterModule } from "./cluster/module.ts";
import { fromPure, type NodeController } from "./cluster/runner/controller.ts";
import { Runner, type RunnerParts } from "./cluster/runner/runner.ts";
import { modules, type ModulePorts } from "./modules.ts";

export interface ControllerPorts
  extends Omit<ModulePorts, "now" | "timers">, Pick<RunnerParts, "timers" | "onError" | "onSweepFoundWork"> {
  readonly registry: Registry;
}

type Controllers = readonly NodeController[];

/** `complete` gets the controllers of the modules and of the nouns, and may add the caller's own. */
export function startControllers(ports: ControllerPorts, complete = (shared: Controllers): Controllers => shared): Runner {
  const p = completePorts(ports);
  const ofModules = modules.flatMap(({ controllers }) => controllers?.(p) ?? []);
  const ofNouns = p.registry.nouns.flatMap(({ controller }) => (controller === undefined ? [] : [fromPure(controller)]));
  return new Runner(complete([...ofModules, ...ofNouns]), p);
}

/**
 * Starts only what keeps the log and writes backups, for the cluster whose state a drill compares. Any other controller could change what
 * was restored, or act on the outside in the real cluster's name.
 */
export function startPassiveControllers(ports: ControllerPorts): Runner {
  const p = completePorts(ports);
  return new Runner(clusterModule.controllers?.(p) ?? [], p);
}

const completePorts = (ports: ControllerPorts) => ({
  ...ports,
  store: ports.member.store,
  now: () => ports.timers.now(),
  isPaused: () => isClusterBelowFloor(ports.member.store.world),
});
