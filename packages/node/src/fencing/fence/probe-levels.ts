/** Probes whether each fence level of a node would work now. It only reads, and never changes the power. */
import {
  effectiveFenceLevels,
  deviceName,
  hasPassedReset,
  isVerified,
} from "@aether/core/internal/cluster/fence-levels/effective-levels";
import { requiredLeaseWait } from "@aether/core/internal/fencing/fence/steps";
import type { LeaseFenceLevel, PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import { verifyCommand } from "@aether/core/internal/fencing/levels/verified";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { World } from "@aether/core/internal/kernel/world";
import type { PowerStatus } from "@aether/core/internal/fencing/power/routes";
import type { FencePorts } from "./level-run.ts";
import type { PowerReading, FenceDevice } from "../devices/fence-device.ts";

type Ports = Pick<FencePorts, "timers" | "openSwitch">;
type Reading = PowerStatus["readings"][number];

const timeoutMs = 15_000;

export async function probeFenceLevels(ports: Ports, world: World, node: string): Promise<Omit<PowerStatus, "readBy">> {
  const readings = await Promise.all(
    effectiveFenceLevels(world, node).map((level) =>
      level.type === "lease" ? Promise.resolve(probeLease(world, node, level)) : probeDevice(ports, world, node, level),
    ),
  );
  return { node, power: readings.find(({ usable, power }) => usable && power !== null)?.power ?? "unknown", readings };
}

function probeLease(world: World, node: string, level: LeaseFenceLevel): Reading {
  const waitMsOrReason = requiredLeaseWait(world, node, level);
  const usable = typeof waitMsOrReason === "number";
  const evidence = usable ? `proves after ${Math.ceil(waitMsOrReason / 1_000)} s` : waitMsOrReason;
  return { level: "lease", usable, power: null, evidence };
}

async function probeDevice({ timers, openSwitch }: Ports, world: World, node: string, level: PowerFenceLevel): Promise<Reading> {
  const abort = new AbortController();
  const timedOut = Promise.withResolvers<PowerReading>();
  const cancel = timers.after(timeoutMs, () => {
    timedOut.resolve({ power: "unknown", evidence: `no answer within ${timeoutMs / 1_000} s` });
    abort.abort();
  });
  const { power, evidence, isUnverified } = await Promise.race([
    timedOut.promise,
    readPower(() => openSwitch(node, level, abort.signal)),
  ]);
  cancel();
  // The rows take a Redfish BMC as verified by its UUID until the leader has read it, so this reading may be the first to know.
  const lacksUuid =
    isUnverified === true && isVerified(world, node, level) && !hasPassedReset(world, node, deviceName(world, node, level));
  const doubt = lacksUuid ? `; it names no system UUID, so verify it by a reboot: ${verifyCommand(node)}` : "";
  return { level: level.type, usable: power !== "unknown", power, evidence: evidence + doubt };
}

async function readPower(open: () => Promise<FenceDevice>): Promise<PowerReading> {
  let device: FenceDevice | undefined;
  try {
    device = await open();
    return await device.read();
  } catch (error) {
    return { power: "unknown", evidence: errorText(error) };
  } finally {
    await device?.close();
  }
}
