/** The part `dashboard`: Chromium opens the page of a real local cluster, and then that of a large fleet whose stream is made up. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pageFiles } from "@aether/node/internal/monitoring/dashboard-page/files";
import { serveLargeFleet } from "@aether/node/internal/monitoring/dashboard-page/testing/large-fleet";
import type { Browser } from "playwright-core";
import { Tab } from "../../packages/cli/src/monitoring/dashboard-page/testing/tab.ts";
import { openBrowser } from "../../packages/cli/src/delivery/deploy/testing/browser.ts";
import { Operator } from "../../packages/cli/src/testing/operator.ts";
import { highest, median, quantile, sum } from "../statistics.ts";
import type { DashboardData } from "./tables.ts";

const nodes = 5_000;
const changedPerFrame = 250;
const framesPerSecond = 4;

export async function measureDashboard({
  options: { quick },
}: {
  readonly options: { readonly quick: boolean };
}): Promise<DashboardData> {
  const browser = await openBrowser();
  if (browser === undefined) throw new Error("chromium must be on the PATH: apt install chromium");
  try {
    const views = await firstViews(browser, quick ? 3 : 9);
    const firstViewMs = views.map(([ms]) => ms);
    const applicationsMs = views.map(([, ms]) => ms);
    const frames = await frameTimes(browser, quick ? 2_000 : 6_000);
    const changesPerSecond = changedPerFrame * framesPerSecond;
    return { firstViewMs, applicationsMs, nodes, changesPerSecond, frames, files: await fileSizes() };
  } finally {
    await browser.close();
  }
}

/** A task that is queued in an animation frame runs after that frame is painted. */
const noteFirstView = `{
  const painted = (isThere) => new Promise((done) => {
    const seen = () => isThere() && requestAnimationFrame(() => setTimeout(() => done(performance.now())));
    new MutationObserver(seen).observe(document, { childList: true, subtree: true });
  });
  const hasApplications = () => document.querySelector("section[aria-label=Applications]:not(:has(.loading))");
  window.firstView = Promise.all([painted(() => document.querySelector(".verdict")), painted(hasApplications)]);
}`;

async function firstViews(browser: Browser, rounds: number): Promise<readonly (readonly [number, number])[]> {
  const operator = new Operator("local", readFileSync(join(import.meta.dirname, "../../fixtures/clusters/start.toml"), "utf8"));
  operator.env["AETHER_WATCHDOG"] = "off";
  try {
    const { code, stderr } = await operator.bootstrap();
    if (code !== 0) throw new Error(stderr);
    const times: [number, number][] = [];
    for (let round = 0; round < rounds; round++) {
      const { page } = await Tab.open(browser, "about:blank");
      await page.addInitScript(noteFirstView);
      await page.goto((await operator.run("dashboard", "--print")).stdout.trim());
      times.push(await page.evaluate<[number, number]>("firstView"));
      await page.context().close();
    }
    return times;
  } finally {
    await operator.dispose();
  }
}

const recordFrames = (ms: number): string => `new Promise((done) => {
  const times = [];
  const frame = (now) => (times.push(now), now - times[0] < ${ms} ? requestAnimationFrame(frame) : done(times));
  requestAnimationFrame(frame);
})`;

/** Five keys a second. The first letters match all nodes and workloads. */
const keepTyping = `{
  const [field, text] = [document.querySelector("[role=combobox]"), "worker-12"];
  let count = 0;
  setInterval(() => {
    field.value = text.slice(0, 1 + (count++ % text.length));
    field.dispatchEvent(new Event("input"));
  }, 200);
}`;

async function frameTimes(browser: Browser, ms: number): Promise<DashboardData["frames"]> {
  const fleet = await serveLargeFleet(nodes);
  let [turn, timer]: [number, NodeJS.Timeout?] = [0];
  const change = (): void => {
    // Every twentieth node fails, and is well again in the next frame.
    const first = 1 + (Math.floor(turn / 2) % (nodes / changedPerFrame));
    const numbers = Array.from({ length: changedPerFrame }, (_, at) => first + (at * nodes) / changedPerFrame);
    fleet.change(numbers, (number) => {
      if (turn % 2 === 1) return "ok";
      return number % 3 === 0 ? "lost" : "suspected";
    });
    turn++;
  };
  try {
    const tab = await Tab.open(browser, fleet.link);
    await tab.sees("5,000 ok");
    const views = {
      "the map, nothing changes": "#/",
      "the map by pool": "#/",
      "the map by 125 racks": "#/?by=rack",
      "the list of nodes": "#/nodes",
      "the list of nodes by CPU": "#/nodes?order=CPU",
      "the list of 5,001 workloads": "#/workloads",
      "a workload of 5,000 instances": "#/workloads/wide",
      "typing into the search": "#/log",
    };
    const frames: DashboardData["frames"][number][] = [];
    for (const [view, hash] of Object.entries(views)) {
      await tab.goTo(hash);
      if (view.includes("search")) {
        await tab.button("Search").click();
        await tab.sees(/\d results\./);
        await tab.page.evaluate(keepTyping);
      }
      await tab.page.evaluate(recordFrames(500));
      const times = await tab.page.evaluate<number[]>(recordFrames(ms));
      const gaps = times.slice(1).map((time, at) => time - times[at]!);
      frames.push({ view, medianMs: median(gaps), p99Ms: quantile(gaps, 0.99), longestMs: highest(gaps) });
      timer ??= setInterval(change, 1_000 / framesPerSecond);
    }
    return frames;
  } finally {
    clearInterval(timer);
    fleet.stop();
  }
}

async function fileSizes(): Promise<DashboardData["files"]> {
  const files = [...(await pageFiles())];
  const html = String(files.find(([path]) => path === "/")?.[1].body);
  const kinds = {
    "JavaScript of the first screen": (path: string) => path.endsWith(".js") && html.includes(`"${path}"`),
    "JavaScript that is loaded later": (path: string) => path.endsWith(".js") && !html.includes(`"${path}"`),
    CSS: (path: string) => path.endsWith(".css"),
  };
  return Object.entries(kinds).map(([what, holds]) => {
    const chosen = files.filter(([path]) => holds(path)).map(([, file]) => file);
    return { what, bytes: sum(chosen.map(({ body }) => body.length)), sentBytes: sum(chosen.map(({ gzip }) => gzip.length)) };
  });
}
