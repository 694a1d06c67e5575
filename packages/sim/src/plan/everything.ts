/** What the profile `everything` adds to a run with outages: bare machines, backups and restores. */
import { drawMachines } from "./metal.ts";
import { makeStream } from "../world/stream.ts";

type Off = (kind: Parameters<Parameters<typeof drawMachines>[1]>[0] | "backup" | "restore", value: number) => number;

export function withEverything<P extends { readonly seed: number }>(plan: P, off: Off) {
  const draw = makeStream(plan.seed, "plan/everything");
  const machines = drawMachines(plan.seed, off);
  return {
    ...plan,
    // A jump of hours would skip due times, which the rules of jobs take for a fault.
    machines: { ...machines, computers: 2, uses: 3, powerCutsPerS: machines.powerCutsPerS / 3, timeJumpsPerS: 0 },
    backupsPerS: off("backup", draw.between(0.02, 0.06)),
    restorers: off("restore", 1),
    restoreEveryMs: draw.between(2_000, 8_000) * 2,
    // Lower seeds are named by tests and records, and must stay the same runs.
    ...(plan.seed > 10_000 && { holdsAsShipped: true }),
  };
}
