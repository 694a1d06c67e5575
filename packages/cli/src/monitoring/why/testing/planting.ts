/** Runs what faults need, plants them side by side, and asks `aether why` once for each. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Fault } from "./faults.ts";
import type { Scene } from "./scene.ts";

export async function runFirstFiles(scene: Scene, faults: readonly Fault[]): Promise<void> {
  for (const [name, text] of faults.flatMap(({ files = {} }) => Object.entries(files))) scene.write(`live/${name}.toml`, text);
  await scene.aether(`apply ${join(scene.folder, "live")} --yes --detach`);
  await scene.until("/v1/app-services", /^(?!.*"state":"(?:deploying|empty|degraded)").*"name":/, 120_000);
  await scene.until("/v1/workloads", /^(?!.*"state":"(?:starting|waiting|degraded|failed)")/);
  // What has run for less has not shown that it works.
  await sleep(6_000);
}

/** The lines of the chain and the command at its end. */
export const chainIn = (answer: string): string =>
  answer
    .split("\n")
    .filter((line, at) => at === 0 || /^(?: {2}(?:because|by|the cause) |undo: )/.test(line))
    .join("\n");

/** It prints every answer. */
export function plantAndAsk(scene: Scene, faults: readonly Fault[]) {
  return Promise.all(
    faults.map(async ({ title, plant, ask, names }, position) => {
      // Commands that all start at once would only wait for each other.
      await sleep(position * 700);
      const trouble = await plant().then(
        () => "",
        (error: Error) => `its symptom did not show: ${error.message}\n`,
      );
      const { stdout, stderr } = await scene.operator.run("why", ask);
      const isHit = trouble === "" && names.test(chainIn(stdout));
      process.stderr.write(`\n${isHit ? "named" : "MISSED"}: ${title}\n${trouble}$ aether why ${ask}\n${stdout}${stderr}`);
      return { ask, answer: stdout, isHit };
    }),
  );
}
