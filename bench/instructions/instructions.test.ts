import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { zstdDecompressSync } from "node:zlib";
import { expect, it } from "vitest";
import { bundleFile, countInstructions, releasedBundle } from "./count.ts";

const hasValgrind = spawnSync("valgrind", ["--version"]).status === 0;

it.skipIf(!hasValgrind)("no scenario takes 2 % more instructions than in the last release", { timeout: 900_000 }, async () => {
  const released = await countInstructions(zstdDecompressSync(readFileSync(releasedBundle)));
  const present = await countInstructions(await bundleFile("modules.ts"));
  expect([...present.keys()]).toEqual(["deciding a batch", "applying entries", "listing workloads"]);
  for (const [scenario, count] of present) {
    const ratio = count / released.get(scenario)!;
    console.log(`${scenario}: ${count} instructions, ${ratio.toFixed(3)} of the release's ${released.get(scenario)}`);
    expect.soft(ratio, scenario).toBeLessThan(1.02);
  }
});
