/** Whether each level of a node would work now. It switches nothing. */
import { leaseWaitOf } from "@aether/core/internal/fencing/fence/steps";
import type { LeaseLevel, PowerLevel } from "@aether/core/internal/fencing/levels/levels";
import { levelsOf } from "@aether/core/internal/fencing/levels/state";
import type { World } from "@aether/core/internal/kernel/world";
import type { PowerStatus } from "@aether/core/internal/fencing/power/routes";
import type { FencePorts } from "./level-run.ts";
import type { PowerReading, PowerSwitch } from "../devices/power-switch.ts";

type Ports = Pick<FencePorts, "timers" | "openSwitch">;
type Reading = PowerStatus["readings"][number];

const readMs = 15_000;

export async function readLevels(p: Ports, world: World, node: string): Promise<Omit<PowerStatus, "readBy">> {
  const readings = await Promise.all(
    levelsOf(world, node).map((level) =>
      level.type === "lease" ? Promise.resolve(ofLease(world, node, level)) : ofSwitch(p, node, level),
    ),
  );
  return { node, power: readings.find(({ usable, power }) => usable && power !== null)?.power ?? "unknown", readings };
}

function ofLease(world: World, node: string, level: LeaseLevel): Reading {
  const wait = leaseWaitOf(world, node, level);
  const usable = typeof wait === "number";
  return { level: "lease", usable, power: null, evidence: usable ? `proves after ${Math.ceil(wait / 1_000)} s` : wait };
}

async function ofSwitch({ timers, openSwitch }: Ports, node: string, level: PowerLevel): Promise<Reading> {
  const [abort, late] = [new AbortController(), Promise.withResolvers<PowerReading>()];
  const cancel = timers.after(readMs, () => {
    late.resolve({ power: "unknown", evidence: `no answer within ${readMs / 1_000} s` });
    abort.abort();
  });
  const { power, evidence } = await Promise.race([late.promise, readOnce(() => openSwitch(node, level, abort.signal))]);
  cancel();
  return { level: level.type, usable: power !== "unknown", power, evidence };
}

async function readOnce(open: () => Promise<PowerSwitch>): Promise<PowerReading> {
  let power: PowerSwitch | undefined;
  try {
    power = await open();
    return await power.read();
  } catch (error) {
    return { power: "unknown", evidence: error instanceof Error ? error.message : String(error) };
  } finally {
    await power?.close();
  }
}
