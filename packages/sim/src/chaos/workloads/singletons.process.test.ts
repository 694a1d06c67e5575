import { rmSync } from "node:fs";
import { expect, it } from "vitest";
import { Round } from "./round.ts";

it("singletons of failed nodes move, and only a false declaration lets one run twice", { timeout: 900_000 }, async () => {
  const { findings, counts, kept } = await new Round({
    members: { failpoint: "beforeFencePowerOff" },
    agents: [
      // The shared file refuses no epoch, so without a deadman this level proves nothing.
      { strike: "hang", level: "lease", atMs: 0 },
      { strike: "stop", level: "lease", atMs: 0 },
      { strike: "hang", level: "provider", atMs: 6_000 },
      { strike: "blackhole", level: "provider", atMs: 6_000 },
      { strike: "kill", level: "provider", atMs: 6_000, backAt: "FenceReadOff" },
    ],
  }).run();
  expect(findings, `logs: ${kept}`).toEqual([expect.stringMatching(/^no overlap: from-a1, /)]);
  expect(counts["singletons: moves"]).toBeGreaterThanOrEqual(4);
  rmSync(kept!, { recursive: true });
});
