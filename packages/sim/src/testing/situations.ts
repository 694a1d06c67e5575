import type { RunOptions } from "../plan/plan.ts";
import { commandFor } from "../shrink.ts";
import { simulate } from "../simulation.ts";

const seedsMax = 150;

/**
 * Runs the first `seedsMin` seeds, and more until each of the counts has been above 0. Any change of timing changes what a seed meets, so
 * no test may rely on a particular one. Returns what was not met; throws when a run breaks a rule.
 */
export async function unmetSituations(
  options: Omit<RunOptions, "seed">,
  seedsMin: number,
  situations: readonly string[],
): Promise<readonly string[]> {
  let unmet = situations;
  for (let seed = 1; seed <= (unmet.length > 0 ? seedsMax : seedsMin); seed++) {
    const { violation, counts } = await simulate({ ...options, seed });
    if (violation !== null) throw new Error(`${violation.message}\n${commandFor({ ...options, seed })}`);
    unmet = unmet.filter((name) => (counts[name] ?? 0) === 0);
  }
  return unmet;
}
