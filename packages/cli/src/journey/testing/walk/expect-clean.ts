import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { fixedWalks } from "./fixed-walks.ts";
import { Progress } from "./progress.ts";
import { parseSteps } from "./reduce.ts";
import type { Site } from "./site.ts";
import { Walk } from "./walk.ts";

/** One episode as a test. A failure prints all that the findings hold. */
export async function expectCleanEpisode(
  { expect, onTestFinished }: TestContext,
  openSite: () => Site | Promise<Site>,
  name: keyof typeof fixedWalks,
): Promise<void> {
  const progress = new Progress(mkdtempSync(join(tmpdir(), "aether-walk-")));
  const walk = new Walk(progress, openSite, (line) => process.stderr.write(`${name}, ${line}\n`));
  onTestFinished(() => walk.close().then(() => rmSync(progress.folder, { recursive: true })), 120_000);
  const faults = await walk.replay(parseSteps(fixedWalks[name]));
  for (const finding of progress.findings) process.stderr.write(readFileSync(join(progress.folderOf(finding), "output.txt")));
  // CI keeps only a few lines of a failure, so each fault is one line of the message.
  const lines = progress.findings.map(({ symptom, steps }) => {
    const { message } = faults.find((fault) => fault.symptom === symptom)!;
    return `step ${steps.length}, ${steps.at(-1)}: ${message.replaceAll("\n", " | ").slice(0, 1_500)}`;
  });
  expect(lines.length, lines.join("\n")).toBe(0);
  expect([...progress.moves.values()].reduce((sum, count) => sum + count)).toBe(fixedWalks[name].length);
}
