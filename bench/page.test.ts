import { describe, expect, it } from "vitest";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { separate, parseBench } from "./options.ts";
import { evidencePage, partBlock, partNames, readMeasured, summaries, withBlocks } from "./page.ts";
import { isNamedBy, parts } from "./parts.ts";
import { loadResult } from "./results.ts";
import { countsOf } from "./inspector.ts";
import { minimums } from "./guards.ts";
import { growthSteps } from "./growth.ts";
import { withRoom } from "./roomy-build.ts";
import { windowOf } from "./snapshot.ts";

const page = ["# Speed", "<!-- measured: reads -->", "old", "<!-- /measured -->", "prose stays"].join("\n");

const results = join(import.meta.dirname, "results");

const listNumbers = (text: string): readonly number[] =>
  (text.match(/\b\d[\d,]*(?:\.\d+)?/g) ?? []).map((digits) => Number(digits.replaceAll(",", "")));

describe("the page of results", () => {
  const text = readFileSync(evidencePage, "utf8");

  it("replaces what was measured and keeps what was written", () => {
    const written = withBlocks(page, { reads: "new" });
    expect(written).toContain("new");
    expect(written).not.toContain("old");
    expect(written).toContain("prose stays");
    expect(withBlocks(written, { reads: "new" })).toBe(written);
  });

  it("refuses a block that it has nothing for, or that has no end", () => {
    expect(() => withBlocks(page, {})).toThrow("reads");
    expect(() => withBlocks("<!-- measured: reads -->\nold", { reads: "new" })).toThrow("reads");
    expect(() => withBlocks(`<!-- measured: reads -->\n${page}`, { reads: "new" })).toThrow("reads");
  });

  it("says of a part that was not measured how to measure it", () => {
    expect(partBlock("growth", undefined)).toContain("npm run bench -- growth");
  });

  it("has each summary, as the saved results give it", () => {
    const texts = summaries(readMeasured(results));
    const blocks = [...text.matchAll(/<!-- measured: ([a-z-]+) -->/g)].map(([, name]) => name);
    expect(blocks).toEqual(Object.keys(texts));
    expect(withBlocks(text, texts)).toBe(text);
  });

  it("quotes in a part's row only figures of that part's saved result", () => {
    const rows = [...text.matchAll(/\| ([^|\n]+) \| `([a-z-]+)` \|$/gm)];
    const quoted = partNames.flatMap((part) =>
      rows.filter(([, , name]) => name === part).map(([, figures = ""]) => ({ part, figures })),
    );
    expect(quoted.length).toBeGreaterThan(10);
    for (const { part, figures } of quoted) {
      const saved = listNumbers(partBlock(part, loadResult(results, part)));
      expect(saved, `${part}: ${figures}`).toEqual(expect.arrayContaining([...listNumbers(figures)]));
    }
  });

  it("leaves a part's tables to the command show", { timeout: 120_000 }, () => {
    const printed = execFileSync(process.execPath, [join(import.meta.dirname, "run.ts"), "show", "failover"], {
      encoding: "utf8",
    });
    expect(printed.trim()).toBe(`## failover\n\n${partBlock("failover", loadResult(results, "failover"))}`);
  });

  it("has tables for every part that can be measured", () => {
    expect(parts.map(({ name }) => name).toSorted()).toEqual([...partNames].toSorted());
  });

  it("names no command that the bench does not take", () => {
    const known = [...partNames, "page", "show", ...Object.keys(separate)];
    const commands = [...text.matchAll(/npm run bench -- ([^`\n#|]+)/g)].map(([, args = ""]) => args.trim());
    expect(commands.length).toBeGreaterThan(3);
    for (const command of commands) {
      const args = command.split(/\s+/).filter((arg) => arg !== "PART" && arg !== "");
      const parsed = parseBench(args, { program: "p", results: "r", scratch: "s" });
      expect(parsed, command).toMatchObject({ ok: true });
      if (parsed.ok) expect(parsed.request.parts.filter((word) => !known.some((name) => isNamedBy(word, name)))).toEqual([]);
    }
  });
});

describe("what parts make of what they see", () => {
  it("memory comes before restart, which would spoil it", () => {
    const names = parts.map(({ name }) => name);
    expect(names.indexOf("memory")).toBeLessThan(names.indexOf("restart"));
  });

  it("growth changes one thing from step to step", () => {
    const steps = growthSteps(100, 1_000, 5_000, 2_000);
    expect(steps).toEqual([
      { entries: 20, rows: 1 },
      { entries: 120, rows: 100 },
      { entries: 1_000, rows: 100 },
      { entries: 5_000, rows: 100 },
      { entries: 7_000, rows: 2_000 },
    ]);
  });

  it("a snapshot's window holds whole writes of the other members only", () => {
    const samples = [
      { asked: 5, acknowledged: 12, place: 0 },
      { asked: 10, acknowledged: 14, place: 0 },
      { asked: 11, acknowledged: 13, place: 1 },
      { asked: 12, acknowledged: 19, place: 2 },
      { asked: 18, acknowledged: 30, place: 0 },
    ];
    expect(windowOf({ samples }, 1, 10, 20)).toEqual({ seconds: 0.01, count: 2, p50: 4, p99: 7, p999: 7 });
  });

  it("a heap that rises and falls has a floor; one that leaks raises it", () => {
    expect(minimums([30, 38, 34, 31, 37, 35, 30, 39, 33])).toMatchObject({ before: 30, after: 30, growth: 0 });
    expect(minimums([30, 38, 34, 40, 48, 44, 45, 58, 54]).growth).toBe(0.5);
    expect(minimums([30, 31]).growth).toBeNaN();
  });

  it("the daemon with room for many rows differs in one number, which must be there once", () => {
    expect(withRoom("var settingsMax = 1e5, other = 1e5;")).toBe("var settingsMax = 4000000, other = 1e5;");
    expect(() => withRoom("var rowsMax = 1e5;")).toThrow("0 times");
    expect(() => withRoom("settingsMax = 1e5; settingsMax = 1e5;")).toThrow("2 times");
  });

  it("calls are counted in the daemon's script alone", () => {
    const ranges = [{ count: 3 }];
    const of = (url: string) => ({ url, functions: [{ functionName: "encodeEntry", ranges }] });
    const coverage = { result: [of("file:///x/aetherd.js"), of("node:internal/other")] };
    expect(countsOf(coverage, "aetherd.js", ["encodeEntry", "gone"])).toEqual({ encodeEntry: 3, gone: 0 });
  });
});
