import { describe, expect, it } from "vitest";
import { builtDaemon, withOwnBuild } from "../builds.ts";
import type { Saved } from "../results.ts";
import { waitRows, waitsBlock, waitsSummaryBlock, type WaitsData } from "./tables.ts";

const saved = <T>(data: T) => ({ data }) as Saved<T>;

const samplesOf = (side: string, ...times: number[]) => times.map((seconds) => ({ row: waitRows.process, side, seconds }));

const starts: WaitsData = {
  samples: [...samplesOf("Aether", 0.9, 0.4, 0.3), ...samplesOf("0.7.0", 0.8), ...samplesOf("Nomad", 0.5)],
  peers: ["Nomad"],
};

describe("the tables of waits", () => {
  it("have no figure before anything is measured", () => {
    expect(waitsSummaryBlock({})).not.toMatch(/\d s|×|\?/);
  });

  it("give the median of each side, and its range where there is one", () => {
    expect(waitsBlock(starts)).toContain("| 0.40 s (0.30 to 0.90) | 0.80 s | 0.50 s |");
  });

  it("divide this build's time by that of each other program", () => {
    const summary = waitsSummaryBlock({ "waits-process": saved(starts) });
    expect(summary).toContain(`| ${waitRows.process} | 0.40 s | Nomad: 0.50 s (0.80×) |`);
  });

  it("compare this checkout once, whether --build names it or not", () => {
    const old = { name: "0.7.0", program: "/old/packages/node/dist/aetherd.js" };
    const both = [{ name: "Aether", program: builtDaemon }, old];
    expect(withOwnBuild([old])).toEqual(both);
    expect(withOwnBuild([old, { name: "new", program: builtDaemon }])).toEqual(both);
  });
});
