/** The short form of `npm run deploy-trial`. */
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { chromiumPath, openBrowser } from "./browser.ts";
import { Site } from "./site.ts";
import { control, strategies } from "./stories.ts";
import { faultsIn, forms, runTrial, type Outcome } from "./trial.ts";

const site = new Site(200);
let browser: Browser | undefined;
let outcomes: readonly Outcome[] = [];
const outcomeOf = (service: string): Outcome => outcomes.find((each) => each.service === service)!;

beforeAll(async () => {
  await site.form();
  browser = await openBrowser();
  outcomes = await runTrial(site, forms.short, browser, console.log);
}, 500_000);
afterAll(() => Promise.all([site.stop(), browser?.close()]));

it.each(strategies)("%s goes forwards and back, and loses only what was in flight where something was killed", (strategy) => {
  const outcome = outcomeOf(strategy);
  expect(faultsIn(outcome)).toEqual([]);
  expect(outcome.killed.length).toBeGreaterThan(0);
});

it.skipIf(chromiumPath === undefined).each(strategies)("a browser sees both sides of %s", (strategy) => {
  const seen = outcomeOf(strategy).exchanges.flatMap(({ kind, version }) => (kind === "browser" ? (version ?? []) : []));
  expect(new Set(seen).size).toBeGreaterThan(1);
});

it.each(["crash", "unhealthy", "errors", "slow", "leak"])("a release with the fault %s is taken back in time", (fault) => {
  expect(faultsIn(outcomeOf(fault))).toEqual([]);
});

it("the load notices what a release without a drain loses", () => {
  expect(faultsIn(outcomeOf(control))).toEqual([]);
});
