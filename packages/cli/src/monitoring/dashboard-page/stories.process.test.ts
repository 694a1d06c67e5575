/** The stories of docs/guides/monitoring/dashboard.md, in Chromium on one real cluster. `npm run screenshots` also writes that page's pictures. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dashboardOriginOf } from "@aether/core/internal/identity/dashboard-login/protocol";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { serveLargeFleet } from "@aether/node/internal/monitoring/dashboard-page/testing/large-fleet";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { Tab } from "./testing/tab.ts";
import { bootWaitingMachine } from "./testing/waiting-machine.ts";

const markup = `<img src=x onerror=alert(1)><script>alert(2)</script>"'&amp;`;
const shell = new PageShell();
let [browser, tab, address, backup, usedLink, served] = [] as unknown as [Browser, Tab, string, string, string, string];
let deathIsTold: Promise<void>;

async function typed(line: string): Promise<string> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(0);
  return printed.join("\n");
}

const newLink = (flags = ""): Promise<string> => typed(`aether dashboard --print ${flags} 2>/dev/null`);
const heading = () => tab.page.getByRole("heading", { level: 1 });
const confirm = (label: string) => tab.page.getByRole("dialog").getByRole("button", { name: label, exact: true }).click();

describe.skipIf(chromiumPath === undefined)("the dashboard", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    await typed(
      `(cat fixtures/clusters/start.toml; printf '[members]\\nentrances = false\\n[backup]\\ndebounce = "1h"\\n') > start.toml`,
    );
    await typed("aether cluster bootstrap start.toml && aether ingress open n1");
    await typed("aether run fixtures/workloads/hello.toml");
    await typed('cp fixtures/applications/shop/* . && sed -i \'s/"1m"/"30m"/; s/instances = 2/instances = 1/\' blueprint.toml');
    address = /http:\S+$/.exec(await typed("aether deploy blueprint.toml"))![0];
    browser = (await openBrowser())!;
  }, 300_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    if (existsSync(shell.folder)) await shell.dispose();
  });

  it("a link signs in, and the first screen tells who leads and what has just happened", async () => {
    const { leader, members } = await status();
    // A link holds at every member. The leader's death is the harder one for the page.
    usedLink = dashboardOriginOf(members.find(({ name }) => name === leader)!.address)! + "/" + new URL(await newLink()).hash;
    // The command has waited only for the member that it names.
    await expect.poll(async () => (await fetch(usedLink, { method: "HEAD" })).ok).toBe(true);
    tab = await Tab.open(browser, usedLink);
    await tab.sees(`${leader} leads`, tab.page.getByRole("list", { name: "Members" }));
    expect(tab.page.url()).not.toContain("code=");
    await typed(`sed -i 's/"1"/"2"/' blueprint.toml && aether deploy blueprint.toml --strategy canary`);
    await tab.sees("Release 2 of web is observing", tab.region("Newest events"));
    await tab.sees(/release 2 of web/i, tab.region("Running operations"));
    await tab.picture("overview", 760);
  });

  it("the first screen is kept current by one stream, and asks besides only for what runs", async () => {
    const asked = tab.requests
      .map((request) => request.replace(/http:\/\/[^/]+/, ""))
      .filter((path) => /\/v1\/|session/.test(path));
    expect(asked.filter((path) => !/app-services|workload-states|serving/.test(path))).toEqual([
      "POST /session",
      "GET /v1/overview/stream",
    ]);
  });

  it("the used link still opens the page in the browser that used it", async () => {
    await tab.page.goto("about:blank");
    await tab.page.goto(usedLink);
    await tab.sees(/release 2 of web/i, tab.region("Running operations"));
  });

  it("a deployment shows both versions, and is paused, promoted and rolled back", async () => {
    for (let count = 0; count < 200; count++) await (await fetch(address)).text();
    await tab.link("Operations").click();
    await tab.sees(/^Release 2 of shop\/web.*observing.*Application rollout/, tab.page.getByRole("row").nth(1));
    await tab.page.getByRole("link", { name: "Release 2 of shop/web" }).click();
    await tab.sees("Stable 95% Candidate 5%");
    await tab.sees(/Requests1\d\d/, tab.region("Both versions"));
    await tab.picture("deployment", 760);
    expect(await tab.barriers()).toEqual([]);
    await tab.button("Pause").press("Enter");
    await tab.sees("waiting", tab.page.locator(".heading .status"));
    expect(await tab.page.evaluate("document.activeElement.tagName")).toBe("MAIN");
    await tab.region("Gate").getByRole("button", { name: "Resume" }).click();
    await tab.sees("observing", tab.page.locator(".heading .status"));
    await tab.button("Promote").click();
    await tab.sees("Stable 75% Candidate 25%");
    await tab.button("Roll back…").click();
    await tab.page.keyboard.press("Escape");
    expect(tab.requests.filter((request) => request.endsWith("/rollback"))).toEqual([]);
    await tab.button("Roll back…").click();
    await tab.page.getByLabel("Reason").fill(markup);
    expect(await tab.barriers()).toEqual([]);
    await confirm("Roll back");
    await tab.sees(`Rolled back by request: ${markup}`);
    expect(await (await fetch(address, { headers: { "x-aether-side": "candidate" } })).text()).toMatch(/^shop 1 /);
  });

  it("the keyboard leads to a workload, with its bids and its output as it is written", async () => {
    await tab.link("Workloads").press("Enter");
    await tab.link("hello").press("Enter");
    await tab.sees("listening on port", tab.page.getByRole("log"));
    expect(await tab.page.evaluate("document.activeElement.tagName")).toBe("MAIN");
    const { bids } = JSON.parse(await typed("aether workload auction show hello -o json")) as {
      bids: { node: string; score: number }[];
    };
    for (const { node, score } of bids) await tab.sees(new RegExp(`${node}.* ${score}`), tab.region(/^Auction/).getByRole("row"));
    const [instance] = /127[\d.]+:\d+/.exec(await tab.region("Instances").innerText())!;
    await fetch(`http://${instance}/seen-at-once`);
    await tab.sees("GET /seen-at-once", tab.page.getByRole("log"));
    expect(await tab.barriers()).toEqual([]);

    await tab.region("Instances").getByRole("link", { name: /^n\d$/ }).click();
    await tab.sees("hello.0", tab.region("Workloads"));
    await tab.page
      .getByRole("img", { name: /^Memory over time, at most \d/ })
      .locator("canvas")
      .waitFor();
    expect(await tab.barriers()).toEqual([]);
  });

  it("a backup tells what a restore would change, and restores it", async () => {
    await typed("aether setting set motto calm");
    await tab.link("Backups").click();
    await tab.button("Back up the state").click();
    await tab.sees("The newest backup holds the present state");
    backup = /\b[0-9a-f]{7,}\b/.exec(await typed("aether backup list"))![0];
    await typed(`aether setting set motto ${quoted(markup)}`);
    await tab.page.getByRole("link", { name: backup.slice(0, 7) }).click();
    await tab.sees(`${markup} → calm`);
    expect(await tab.barriers()).toEqual([]);
    await tab.button("Restore…").click();
    await tab.sees(`${markup} → calm`, tab.page.getByRole("dialog"));
    await confirm("Restore");
    await tab.sees(/Restore of the cluster's state to backup \w+ has (succeeded|ended)/);
    await expect.poll(() => typed("aether setting show motto"), { interval: 500 }).toContain("calm");
  });

  it("the log is searched, and shows the world as it was, read-only", async () => {
    await tab.goTo("#/workloads/hello");
    await tab.button("Stop…").click();
    await confirm("Stop");
    await tab.button("Start").waitFor();
    // Typing begins before the view's first frame is drawn, as on a busy computer. Neither the text nor the focus may be lost.
    await tab.page.evaluate(`new MutationObserver((_, observer) => {
      const box = document.querySelector("input[aria-label='Search the log']");
      if (box === null) return;
      observer.disconnect();
      box.focus();
      document.execCommand("insertText", false, "workloadstopped");
    }).observe(document.body, { childList: true, subtree: true })`);
    await tab.link("Log").click();
    await tab.page.waitForURL(/q=workloadstopped/);
    await tab.page.keyboard.type(" HELLO");
    await tab.page.waitForURL(/HELLO/);
    const entries = tab.page.locator("main li");
    await expect.poll(() => entries.allInnerTexts()).toEqual([expect.stringContaining("Workload hello is told to stop · admin")]);
    await entries.getByRole("button").click();
    expect(await tab.barriers()).toEqual([]);
    await tab.link("Show the fleet after this entry").click();
    await tab.link("Workloads").click();
    await tab.link("hello").click();
    const state = tab.page.locator(".heading .status");
    await tab.sees(/stopp/, state);
    await tab.page.getByRole("slider").press("ArrowLeft");
    await tab.sees("running", state);
    await tab.sees("read-only", tab.region("The past"));
    expect(await tab.page.locator(".heading button").count()).toBe(0);
    expect(await tab.barriers()).toEqual([]);
    await tab.page.getByRole("slider").press("Home");
    await tab.sees("There is no workload hello");
    await tab.button("Back to now").click();
    await tab.sees("stopped", state);
  });

  it("markup in output, events, reasons and addresses stays text", async () => {
    writeFileSync(
      join(shell.folder, "odd.toml"),
      `name = "odd"\ncommand = ${JSON.stringify(["sh", "-c", 'echo "$0"; exec sleep 600', markup])}\n`,
    );
    await typed("aether run odd.toml");
    const shown = {
      "#/workloads/odd": tab.page.getByRole("log"),
      "#/log?q=motto": tab.page.locator("main li"),
      "#/deployments": tab.page.getByRole("cell"),
      [`#/nodes/${encodeURIComponent(markup)}`]: heading(),
    };
    for (const [hash, where] of Object.entries(shown)) {
      await tab.goTo(hash);
      await tab.sees(markup, where);
      expect(await tab.page.locator("main img, main script").count(), hash).toBe(0);
    }
  });

  it("a new machine shows where it is in its lifecycle and why it waits; the first screen approves it", async () => {
    await tab.link("Machines").click();
    await tab.sees("No machine has booted");
    onTestFinished(await bootWaitingMachine(shell, markup));
    await tab.link("m-000001").click();
    await tab.sees("commissioned", tab.page.locator("[aria-current=step]"));
    await tab.sees(/waits for .*aether machine approve/);
    await tab.sees(`LAB-${markup}`);
    await tab.sees("chosen", tab.region("Rules and disks"));
    expect(await tab.barriers()).toEqual([]);
    // Its own page has the button even when the first screen has not.
    await tab.sees("machine-held:m-000001 fires", tab.region("Timeline"));
    await typed("aether alert silence add machine-held --for 1h");
    await tab.sees("silenced", tab.region("Timeline"));
    await tab.button("Approve…").waitFor();
    await typed("aether alert silence remove machine-held");
    await tab.link("Overview").click();
    await tab.region("What to do").getByRole("button", { name: "Approve…" }).click();
    await confirm("Approve");
    await tab.sees("Machine m-000001 was installed", tab.region("Newest events"));
  });

  it("when the member that served the page is killed, the page goes on, and shows the command that brings it back", async () => {
    await tab.goTo("#/");
    served = /Live from (\S+)/.exec(await tab.page.getByRole("banner").innerText())![1]!;
    await typed(`kill -9 ${(await status()).members.find(({ name }) => name === served)!.pid}`);
    await tab.sees(`${served} is down`, tab.region("Verdict"));
    await tab.sees(/n\d leads/, tab.region("Verdict"));
    const finding = tab
      .region("What to do")
      .getByRole("listitem")
      .filter({ hasText: `${served} does not answer` })
      .first();
    expect(await finding.locator("code").innerText()).toBe("aether cluster start");
    // Awaited later, and watched from now on: newer events push it out.
    deathIsTold = tab.sees(`Member ${served} has stopped answering`, tab.region("Newest events"));
  });

  // Meanwhile the alert's time passes.
  it("a used link lets nobody else in; a viewer on a dark phone has every view, and no button that changes anything", async () => {
    const link = await newLink("--role viewer");
    const viewer = await Tab.open(browser, new URL(new URL(usedLink).hash, link).href, {
      colorScheme: "dark",
      viewport: { width: 360, height: 740 },
      hasTouch: true,
    });
    onTestFinished(() => viewer.page.context().close());
    await viewer.sees(/used already.*aether dashboard/);
    expect(await viewer.barriers()).toEqual([]);
    await viewer.page.goto(link);
    await viewer.sees("Live from");
    const lists = ["", "nodes", "workloads", "deployments", "machines", "alerts", "backups"];
    for (const view of [
      ...lists,
      "log",
      "nodes/n1",
      "workloads/odd",
      "machines/m-000001",
      "deployments/web.2",
      `backups/${backup}`,
    ]) {
      await viewer.goTo(`#/${view}`);
      const buttons = await viewer.page.locator("main button:not([aria-pressed], [aria-expanded])").allTextContents();
      // The instance may have run on the dead member, which has no output to give.
      const harmless = view === "workloads/odd" ? /^(Copy|Try again|Download)/ : /^(Copy|Search older)/;
      expect(
        buttons.filter((label) => !harmless.test(label)),
        view,
      ).toEqual([]);
      expect(await viewer.page.evaluate("document.documentElement.scrollWidth"), view).toBe(360);
      if (lists.includes(view)) expect(await viewer.barriers(), view).toEqual([]);
    }
    await viewer.sees("workload odd is removed", viewer.page.getByRole("listitem"));
    await viewer.button("Sign out").click();
    await viewer.sees("You have signed out");
    await viewer.page.reload();
    await viewer.sees("You are not signed in");
    expect(viewer.faults).toEqual([]);
  });

  it("the dead member becomes an alert, which is acknowledged and silenced", async () => {
    await deathIsTold;
    await tab.picture("member-down", 760);
    expect(await tab.barriers()).toEqual([]);

    await tab.link("All alerts").click();
    const alert = tab
      .region("Firing")
      .getByRole("listitem")
      .filter({ hasText: `${served} does not answer` })
      .first();
    await alert.getByRole("button", { name: "Acknowledge" }).click();
    await tab.sees("acknowledged by admin", alert);
    await alert.getByRole("button", { name: "Silence…" }).click();
    await tab.page.getByLabel("Reason").fill(markup);
    await confirm("Silence");
    await tab.sees(markup, tab.region("Silences"));
    expect(await tab.barriers()).toEqual([]);
    await tab.goTo(`#/alerts/member-down:${served}`);
    await tab.sees(markup, tab.region("Silences"));
    await tab.sees("was acknowledged", tab.region("Timeline"));
    expect(await tab.barriers()).toEqual([]);
    await tab.button("End now").click();
    await tab.region("Silences").waitFor({ state: "detached" });
    await tab.goTo(`#/nodes/${served}`);
    await tab.sees(`member-down:${served}`, tab.region("Timeline"));
  });

  it("Switch on brings the dead member back", async () => {
    // A node is not switched while it is being fenced, so the story does not leave the time of its fence to chance.
    await typed(`aether fence start ${served} --reason story --yes`);
    await tab.goTo("#/");
    await tab.region("What to do").getByRole("button", { name: "Switch on…" }).first().click();
    await confirm("Switch on");
    await tab.sees(new RegExp(`${served} follows`), tab.page.getByRole("list", { name: "Members" }));
  });

  it("a node is drained and put back on duty; a workload is started and restarted", async () => {
    const state = tab.page.locator(".heading .status");
    await tab.goTo(`#/nodes/${served}`);
    await tab.button("Drain…").click();
    await confirm("Drain");
    await tab.button("Put back on duty").click();
    await tab.button("Drain…").waitFor();
    await tab.goTo("#/workloads/hello");
    await tab.button("Start").click();
    await tab.sees("running", state);
    await tab.button("Restart…").click();
    await confirm("Restart");
    await tab.sees(/Workload hello .*restart/, tab.region("Timeline"));
  });

  // Starting the whole cluster again costs too much for CI.
  it.skipIf(process.env["AETHER_TESTS"] === "short")(
    "without a quorum, and then without any member, it says so; and it comes back by itself",
    async () => {
      await tab.goTo("#/");
      const [first, second, last] = (await status()).members;
      await typed(`kill -9 ${first!.pid} ${second!.pid}`);
      await tab.sees("No quorum", heading());
      await tab.goTo("#/workloads/odd");
      await tab.sees("knows no leader");
      await tab.sees("odd.0", tab.region("Instances"));
      await tab.page.getByRole("group", { name: "Bids, in rank" }).waitFor();
      expect(await tab.page.locator(".heading button").count()).toBe(0);
      await tab.goTo("#/");
      await typed(`kill -9 ${last!.pid}`);
      await tab.sees("Unknown", heading());
      await typed(await tab.page.getByRole("alert").locator("code").innerText());
      await tab.sees(/^(?!.*down).*leads/, tab.page.getByRole("list", { name: "Members" }));
    },
  );

  it("a revoked session ends, and leaves the token of a newer one where it is", async () => {
    await tab.page.evaluate('localStorage.setItem("aether-token", "newer")');
    await typed("aether dashboard session revoke --all");
    await tab.sees("Your session has ended");
    expect(await tab.page.evaluate('localStorage.getItem("aether-token")')).toBe("newer");
  });

  it("5,000 nodes are a map that follows changes, and a list for those who cannot use it", async () => {
    await shell.dispose();
    const fleet = await serveLargeFleet(5_000);
    onTestFinished(fleet.stop);
    await tab.page.goto(fleet.link);
    await tab.sees("5,000 ok");
    const cells = tab.region("Fleet").getByRole("img").first();
    const before = await cells.screenshot();
    fleet.change([2, 4_000], (number) => (number === 2 ? "lost" : "suspected"));
    await expect.poll(() => cells.getAttribute("aria-label")).toMatch(/^1 lost, \d+ ok$/);
    expect((await cells.screenshot()).equals(before)).toBe(false);
    await tab.button("zone").click();
    await tab.link("zone-1").press("Enter");
    await expect
      .poll(() => tab.page.getByRole("rowheader").allInnerTexts())
      .toEqual(expect.objectContaining({ 0: "box2", 1: "box4000", length: 50 }));
    await tab.link("box4000").focus();
    fleet.change([2, 3, 4_000], (number) => (number === 2 ? "ok" : "lost"));
    await tab.sees(/^box3lost/, tab.page.getByRole("row"));
    expect(await tab.page.evaluate("document.activeElement.textContent")).toBe("box4000");
    await tab.goTo("#/");
    // The map moves down when this line appears.
    await tab.sees("5,001 workloads");
    await cells.click({ position: { x: 13, y: 4 } });
    await tab.sees(/^box2$/, heading());
  });
});

interface Status {
  readonly leader: string;
  readonly members: readonly { readonly name: string; readonly address: string; readonly pid?: number | null }[];
}

async function status(): Promise<Status> {
  return JSON.parse((await shell.run("aether cluster status -o json 2>/dev/null")).printed.join("")) as Status;
}
