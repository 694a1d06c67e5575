import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { Progress } from "./progress.ts";
import type { Site } from "./site.ts";
import { Walk, type Plan } from "./walk.ts";

/** One episode as a test. A failure prints all that the findings hold. */
export async function expectCleanEpisode(
  { expect, onTestFinished }: TestContext,
  openSite: () => Site | Promise<Site>,
  plan: Plan,
): Promise<void> {
  const progress = new Progress(mkdtempSync(join(tmpdir(), "aether-walk-")));
  const walk = new Walk(progress, openSite, (line) => process.stderr.write(`seed ${plan.seed}, ${line}\n`));
  onTestFinished(() => walk.close().then(() => rmSync(progress.folder, { recursive: true })), 120_000);
  await walk.explore(plan);
  for (const finding of progress.findings) process.stderr.write(readFileSync(join(progress.folderOf(finding), "output.txt")));
  expect(progress.findings.map(({ symptom, steps }) => `${symptom}: --steps ${steps.join()}`)).toEqual([]);
  expect(progress.pairs.size).toBeGreaterThan(plan.length);
}
