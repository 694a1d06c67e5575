/** What the profile `everything` adds to a run with outages: bare machines, backups and restores. */
import type { AgentsPlan } from "./agents.ts";
import { drawMachines } from "./metal.ts";
import { makeStream } from "../world/stream.ts";

type Off = (kind: Parameters<Parameters<typeof drawMachines>[1]>[0] | "backup" | "restore", value: number) => number;

interface Base {
  readonly seed: number;
  readonly members: number;
  readonly agents?: AgentsPlan;
}

export function withEverything<P extends Base>(plan: P, { short = false }: { readonly short?: boolean }, off: Off) {
  const draw = makeStream(plan.seed, "plan/everything");
  const machines = drawMachines(plan.seed, off);
  const computers = short ? 1 : 2;
  return {
    ...plan,
    ...(short && { members: Math.min(plan.members, 3) }),
    ...(short && plan.agents && { agents: { ...plan.agents, boxes: Math.min(plan.agents.boxes, 4) } }),
    // A jump of hours would skip due times, which the rules of jobs take for a fault.
    machines: { ...machines, computers, uses: computers + 1, powerCutsPerS: machines.powerCutsPerS / 3, timeJumpsPerS: 0 },
    backupsPerS: off("backup", draw.between(0.02, 0.06)),
    restorers: off("restore", 1),
    restoreEveryMs: draw.between(2_000, 8_000) * (short ? 1 : 2),
  };
}
