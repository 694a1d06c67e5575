/** Carries out the cluster's order `test`. Nothing here writes to a disk. */
import { randomBytes } from "node:crypto";
import { factText } from "@aether/core/internal/metal/hardware/facts";
import type { Order } from "@aether/core/internal/metal/install-protocol/calls";
import { testedParts, testLimits } from "@aether/core/internal/metal/install-protocol/hardware-tests";
import type { TestedPart, TestResult, TestSuite } from "@aether/core/internal/metal/install-protocol/hardware-tests";
import type { Bench } from "./attempt.ts";
import { Refused } from "./cluster.ts";
import { faultText } from "./fault.ts";
import { testDisks } from "./hardware-tests/disks.ts";
import { evaluateLinks, readLinks } from "./hardware-tests/links.ts";
import { testMemory } from "./hardware-tests/memory.ts";
import { startPart, type ReportProgress } from "./hardware-tests/progress.ts";

/** Full frames in both directions, so that a bad cable shows in the NIC's counters. A call's body may have 16 KiB. */
const echo = { calls: 64, randomBytes: 9_000 };

type TestBench = Pick<Bench, "cluster" | "inform"> & { readonly box: Pick<Bench["box"], "root"> };

/** Rejects only if the cluster is away or no longer wants the tests. Any other error fails the tests, so that an operator hears of it. */
export async function testHardware(bench: TestBench, { suite, digest }: Order & { readonly order: "test" }): Promise<void> {
  let part = testedParts.find((each) => suite[each] !== null) ?? "memory";
  const start = (next: TestedPart): Promise<ReportProgress> => {
    part = next;
    return startPart(bench, digest, next);
  };
  try {
    await sendResults(bench, digest, await runSuite(bench, suite, start));
  } catch (error) {
    if (error instanceof Refused && error.refusal.reason !== "invalid") throw error;
    // The cluster takes results only of tests that have begun.
    await start(part);
    await sendResults(bench, digest, [{ part, passed: false, text: `${part}: the test broke off: ${faultText(error)}` }]);
  }
}

async function runSuite(
  { box, cluster }: TestBench,
  suite: TestSuite,
  start: (part: TestedPart) => Promise<ReportProgress>,
): Promise<readonly TestResult[]> {
  const linksBefore = readLinks(box.root);
  const results: TestResult[] = [];
  if (suite.memory !== null) results.push(await testMemory(box.root, suite.memory, await start("memory")));
  if (suite.disks !== null) results.push(...(await testDisks(box.root, suite.disks, await start("disks"))));
  if (suite.links !== null) {
    const report = await start("links");
    for (let sent = 1; sent <= echo.calls; sent++) {
      await cluster.call("echo", { text: randomBytes(echo.randomBytes).toString("base64") });
      await report(sent / echo.calls);
    }
    results.push(...evaluateLinks(suite.links, linksBefore, readLinks(box.root)));
  }
  return results;
}

async function sendResults({ cluster, inform }: TestBench, digest: string, results: readonly TestResult[]): Promise<void> {
  for (const { passed, text } of results) inform(`${passed ? "passed" : "FAILED"}: ${text}`);
  const shortened = results.map((result) => ({ ...result, text: factText(result.text, testLimits.textChars) }));
  await cluster.call("test-results", { suite: digest, results: shortened });
}
