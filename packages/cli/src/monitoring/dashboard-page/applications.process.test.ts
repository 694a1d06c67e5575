/** What the dashboard shows of an application and its workloads, in Chromium on a real cluster of one node. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { serveLargeFleet } from "@aether/node/internal/monitoring/dashboard-page/testing/large-fleet";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { writeMarket } from "./testing/market.ts";
import { Tab } from "./testing/tab.ts";

const markup = `<img src=x onerror=alert(1)>`;
const patiently = { timeout: 90_000, interval: 500 };
const shell = new PageShell();
let [browser, tab, address] = [] as unknown as [Browser, Tab, string];

async function typed(line: string): Promise<string> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(0);
  return printed.join("\n");
}

const get = async (url: string): Promise<string> => (await fetch(url)).text();

/** The highest value that a chart has, as it tells a screen reader. */
async function highest(title: RegExp): Promise<number> {
  const label = await tab.page.getByRole("img", { name: title }).getAttribute("aria-label");
  return Number(/at most ([\d,.]+)/.exec(label ?? "")?.[1]?.replace(",", ""));
}

describe.skipIf(chromiumPath === undefined)("applications in the dashboard", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    shell.runMs = 300_000;
    for (const line of await writeMarket(shell.folder)) address = /http:\S+$/.exec(await typed(line))?.[0] ?? "";
    browser = (await openBrowser())!;
    tab = await Tab.open(browser, await typed("aether dashboard --print 2>/dev/null"), { timezoneId: "Asia/Kolkata" });
  }, 600_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    if (existsSync(shell.folder)) await shell.dispose();
  });

  it("the first screen has the application with its state, and its URL answers", async () => {
    const card = tab.region("Applications");
    await tab.sees(/market.*3 of 3 ready.*running/, card);
    await tab.sees(/4 workloads:.*2 running/, card);
    const url = await card.getByRole("link", { name: /^http:/ }).getAttribute("href");
    expect(url).toBe(address);
    expect(await get(url!)).toMatch(/^web-r1\.\d/);
  });

  it("the application's page draws who uses whom, and has its traffic and releases", async () => {
    await tab.link("market").click();
    const box = (name: string) =>
      tab
        .region("Who uses whom")
        .getByRole("listitem")
        .filter({ hasText: new RegExp(`^\\s*${name}`) });
    await tab.sees("2 of 2 ready, uses db", box("web"));
    await tab.sees("uses db", box("migrate"));
    const tops = await Promise.all(["Visitors", "web", "db"].map(async (name) => (await box(name).boundingBox())!.y));
    expect(tops).toEqual([...new Set(tops)].toSorted((a, b) => a - b));
    await tab.sees(/Release 1 of webstable.*completed.*1\.4\.0/, tab.region("Releases"));
    const visit = async (): Promise<number> => {
      await Promise.all(["", "", "", "fail"].map((path) => get(address + path)));
      return highest(/^Errors/);
    };
    await expect.poll(visit, patiently).toBeGreaterThan(10);
    expect(await highest(/^Requests/)).toBeGreaterThan(0);
    expect(await highest(/^Latency/)).toBeGreaterThan(0);
    expect(await tab.barriers()).toEqual([]);
  });

  it("lists refused connections there, with the line that would allow them", async () => {
    // A local cluster has no routers, so none is ever counted.
    const allow = { workload: "report", line: 'uses = ["market/db"]' };
    const refusal = { caller: markup, callee: "market/db", protocol: "tcp", port: 5432, reason: "not-used", count: 3, allow };
    const reads = /network\/refusals\?.*application=market/;
    await tab.page.route(reads, (route) => route.fulfill({ json: { refusals: [{ ...refusal, wasAllowed: false }] } }));
    await tab.page.reload();
    await tab.sees(/<img src=x.*5432.*refused 3×.*in report: uses = \["market\/db"\]/, tab.region("Who uses whom"));
    expect(await tab.barriers()).toEqual([]);
    await tab.page.unroute(reads);
    await tab.page.reload();
  });

  it("a job is run from there, and its failed run leads to its output", async () => {
    const row = (job: string) => tab.region("Jobs").getByRole("row", { name: new RegExp(`^${job}`) });
    await tab.sees(/before a release of web.*succeeded/, row("migrate"));
    await row("report").getByRole("button", { name: "Run now…" }).click();
    await tab.page.getByRole("dialog").getByRole("button", { name: "Run now", exact: true }).click();
    await row("report").getByRole("link", { name: "failed (exit 3)" }).click();
    await tab.sees("the printer is on fire", tab.page.getByRole("log"));
  });

  it("a workload has its definition, volumes and secrets, and the memory of each instance", async () => {
    await tab.goTo("#/workloads?q=market");
    await tab.link("db").click();
    await tab.sees(/64 MiB.*n1.*everything/, tab.region("Volumes"));
    await tab.goTo("#/workloads/web-r1");
    await tab.sees(/market\/db.*ready/, tab.region("Secrets"));
    await tab.sees("PASSWORD=${secrets:market/db}", tab.region("Definition"));
    expect(await tab.page.content()).not.toContain("swordfish");
    const memory = tab.region("CPU and memory").locator("figure").filter({ hasText: "Memory" });
    const of = async (instance: string): Promise<number> =>
      Number.parseFloat(await memory.getByRole("listitem").filter({ hasText: instance }).locator("b").innerText());
    const grown = await get(`${address}grow`);
    const other = grown === "web-r1.0" ? "web-r1.1" : "web-r1.0";
    await expect.poll(async () => (await of(grown)) - (await of(other)), patiently).toBeGreaterThan(25);
    expect(await tab.barriers()).toEqual([]);
    await tab.picture("workload", 900);
  });

  it("the output of all instances is followed, searched back to its first line, and saved", async () => {
    const output = tab.page.getByRole("log");
    for (const instance of ["web-r1.0", "web-r1.1"]) await tab.sees(`${instance} warming up 300`, output);
    await tab.sees(`${await get(address + encodeURIComponent(markup))} /${markup}`, output);
    expect(await output.textContent()).not.toContain("very first");
    await tab.page.getByLabel("Search the output").fill("VERY first");
    await tab.sees("Found 2 lines.");
    await expect.poll(() => output.locator("mark").allTextContents()).toEqual(["very first", "very first"]);
    expect(await output.textContent()).not.toContain("warming");
    const [download] = await Promise.all([tab.page.waitForEvent("download"), tab.button("Download").click()]);
    const saved = readFileSync(await download.path(), "utf8");
    expect(download.suggestedFilename()).toBe("market-web.log");
    expect(saved.match(/^==> web-r1\.\d on n1 <==\nthe very first line$/gm)).toHaveLength(2);
    expect(saved.match(/^warming up \d+$/gm)).toHaveLength(600);
  });

  it("the list of nodes has the load and what runs", async () => {
    await tab.link("Nodes").click();
    await tab.sees(/^n1.* \d+% \d+%3 instances: market\/db, market\/web/, tab.page.getByRole("row"));
  });

  it("the search finds an object and an action by keyboard, and changes nothing by itself", async () => {
    await tab.find("MARKET", /^market.*Application/);
    expect(await tab.barriers()).toEqual([]);
    await tab.page.keyboard.press("Enter");
    await tab.sees("market", tab.page.getByRole("heading", { level: 1 }));
    await tab.find("restart web", /^Restart market\/web/);
    await tab.page.keyboard.press("Enter");
    await tab.sees("Restart market/web?", tab.page.getByRole("dialog"));
    await tab.page.keyboard.press("Escape");
    await tab.page.getByRole("dialog").waitFor({ state: "detached" });
    await tab.find("back up state", /^Back up the cluster's state/);
    await tab.page.keyboard.press("Enter");
    await tab.sees("Back up the state", tab.page.locator("button:focus"));
    expect(tab.requests.filter((request) => /^POST .*(web-r1|backups)/.test(request))).toEqual([]);
  });

  it("of more instances than are followed, each line comes once, and the search reads all", async () => {
    const command = `echo early; until [ -e ${shell.folder}/go ]; do sleep 2; done; echo late; exec sleep 600`;
    writeFileSync(
      join(shell.folder, "many.toml"),
      `name = "many"\ncommand = "${command}"\nreplicas = 22\ncpu = 0.01\nmemory = "16MiB"`,
    );
    await typed("aether run many.toml");
    await tab.goTo("#/workloads/many");
    const count = async (word: string) => (await tab.page.getByRole("log").innerText()).split(word).length - 1;
    await expect.poll(() => count("early"), patiently).toBe(22);
    writeFileSync(join(shell.folder, "go"), "");
    await expect.poll(() => count("late"), patiently).toBe(22);
    expect(await count("early")).toBe(22);
    await tab.page.getByLabel("Search the output").fill("early");
    await tab.sees("Found 22 lines.");
    await tab.keep("searched");
  });

  it("times are the browser's, and UTC on request, also after a reload", async () => {
    await tab.goTo("#/log?q=ClusterReady");
    const shift = async (): Promise<number> => {
      const time = tab.page.locator("main time").first();
      const text = await time.innerText();
      const utc = await time.getAttribute("datetime");
      const minutes = (Date.parse(`${utc!.slice(0, 10)}T${text.slice(-8)}Z`) - Date.parse(utc!)) / 60_000;
      return (minutes + 1_440) % 1_440;
    };
    await tab.sees("times in UTC+5:30");
    expect(await shift()).toBe(330);
    await tab.button("UTC").click();
    await tab.page.reload();
    expect(await shift()).toBe(0);
  });

  it("on a phone the menu leads to every view, and no page is wider than the screen", async () => {
    await tab.page.setViewportSize({ width: 360, height: 740 });
    await tab.button("Menu").click();
    await tab.link("Applications").click();
    await tab.page.getByRole("navigation").waitFor({ state: "hidden" });
    const views = { applications: address, "applications/market": "Visitors", "workloads/web-r1": "warming up", "": address };
    for (const [view, text] of Object.entries(views)) {
      await tab.goTo(`#/${view}`);
      await tab.sees(text);
      expect(await tab.page.evaluate("document.documentElement.scrollWidth"), view).toBe(360);
    }
  });

  it("among 5,000 nodes and 10,000 instances the busiest node and any workload are found", async () => {
    await shell.dispose();
    const fleet = await serveLargeFleet(5_000);
    onTestFinished(fleet.stop);
    await tab.page.setViewportSize({ width: 1_280, height: 800 });
    await tab.page.goto(fleet.link);
    await tab.link("Nodes").click();
    await tab.button("CPU").click();
    await tab.sees(/^box99.* 99%/, tab.page.getByRole("row").nth(1));
    await tab.find("worker-4321", /^worker-4321/);
    await tab.page.keyboard.press("Escape");
    await tab.goTo("#/workloads/wide");
    await tab.sees("10 of 5,000", tab.region("Instances"));
  });
});
