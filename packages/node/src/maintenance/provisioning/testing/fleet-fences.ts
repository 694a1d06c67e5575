/** The controller of fences, for a fleet at a vendor's fake. */
import { fences } from "@aether/core/internal/fencing/fence/state";
import type { Step } from "@aether/core/internal/fencing/fence/steps";
import { CloudFenceDevice } from "../../../fencing/fence/cloud-device.ts";
import { FenceLevelRun } from "../../../fencing/fence/level-run.ts";
import type { FleetWorld } from "./fleet-world.ts";

const never = new AbortController().signal;

export function switchOf(world: FleetWorld, node: string, signal = never, { compute } = world.vendor.client()): CloudFenceDevice {
  const parts = { world: world.world, own: "n1", compute, now: world.vendor.clock.now, pace: 1 };
  return new CloudFenceDevice({ ...parts, isAwake: async () => world.isAwake, close: async () => {} }, node, signal);
}

/** Reviews each fence, and runs the level that is due to its end. */
export async function runFences(world: FleetWorld): Promise<void> {
  const { clock } = world.vendor;
  const after = (ms: number, wake: () => void) => {
    void clock.sleep(ms, never).then(wake);
    return () => {};
  };
  const ports: ConstructorParameters<typeof FenceLevelRun>[0] = {
    timers: { now: clock.now, after, immediate: setImmediate },
    gateway: { barrier: async () => 1 },
    openSwitch: async (node) => switchOf(world, node),
    submit: async (command) => world.submitAs(command),
  };
  for (const { id } of world.world.all(fences)) {
    world.submitAs({ type: "ReviewFences", id, names: [id] });
    const started = world.submitAs({ type: "StartFenceLevel", id });
    if (started.ok && started.answer !== undefined) await new FenceLevelRun(ports, id, started.answer as Step, never).run();
  }
}
