/** Runs seeds one after the other and tells of each, until one breaks a rule. Started by trial.ts in a copy of the sources. */
import type { RunOptions } from "../plan/plan.ts";
import { simulate } from "../simulation.ts";
import type { FromRuns } from "./trial.ts";

const { seeds, ...options } = JSON.parse(process.argv[2] ?? "") as { seeds: number[] } & Omit<RunOptions, "seed">;
const send = (message: FromRuns): Promise<void> =>
  new Promise((resolve, reject) => {
    process.send?.(message, (error: Error | null) => (error === null ? resolve() : reject(error)));
  });

await send({ kind: "loaded" });
for (const seed of seeds) {
  const { violation } = await simulate({ seed, ...options });
  await send({ kind: "simulated", seed, violation });
  if (violation !== null) break;
}
process.disconnect?.();
