/** A day's work without a terminal, in Chromium and in Firefox. Commands only start the cluster of three and print the link. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { canRunGuestbook, guestbookHost } from "../../journey/testing/guestbook.ts";
import { Journey } from "../../journey/testing/journey.ts";
import { firefoxPath, openFirefox } from "./testing/firefox.ts";
import { painted, painterDisk, screenColour } from "./testing/painter.ts";
import { Tab } from "./testing/tab.ts";

const patiently = { timeout: 120_000, interval: 500 };
const browsers = [
  ["Chromium", chromiumPath, openBrowser],
  ["Firefox", firefoxPath, openFirefox],
] as const;

for (const [name, path, open] of browsers)
  describe.skipIf(path === undefined || !canRunGuestbook || !canRunGuests)(`a day in ${name}`, { timeout: 600_000 }, () => {
    let [journey, browser, tab, visitor] = [] as unknown as [Journey, Browser, Tab, Tab];
    let hasFailed = false;

    const dialog = () => tab.page.getByRole("dialog");
    const field = (label: string) => tab.page.getByLabel(label, { exact: true });
    const state = () => tab.page.locator(".heading > .status");
    const row = (card: string, text: RegExp) => tab.region(card).getByRole("row", { name: text });
    const colour = () => tab.page.evaluate<string | false>(screenColour);

    async function apply(planned: string | RegExp): Promise<void> {
      await tab.button("Show the plan").click();
      await tab.sees(planned, dialog());
      await tab.keep("plan");
      await tab.confirm("Apply");
    }

    async function openGuestbook(): Promise<void> {
      await tab.link("Applications").click();
      await tab.sees("Applications", tab.page.locator("h1"));
      await tab.link("guestbook").click();
    }

    async function sign(text: string): Promise<void> {
      await visitor.page.getByLabel("Your entry").fill(text);
      await visitor.button("Sign").click();
      await visitor.sees(text, visitor.page.getByRole("listitem"));
    }

    beforeAll(async () => {
      journey = new Journey();
      journey.operator.env["AETHER_VM_NETWORK"] = "isolated";
      await journey.begin();
      browser = (await open())!;
      tab = await Tab.open(browser, (await journey.operator.run("dashboard", "--print")).stdout.trim());
      tab.page.setDefaultTimeout(patiently.timeout);
    }, 400_000);

    // Each step needs those before it, and would only wait for its time limit.
    beforeEach(({ skip, onTestFailed }) => {
      skip(hasFailed, "an earlier step has failed");
      onTestFailed(() => void (hasFailed = true));
    });

    afterAll(async () => {
      await browser?.close();
      await journey?.operator.run("cluster", "destroy", "--yes", "--volumes");
      await journey?.operator.dispose();
    }, 300_000);

    it("the reference application gets its secrets, and is deployed from its folder", async () => {
      await tab.link("Secrets").click();
      for (const secret of ["db", "key"]) {
        await tab.button("Set a secret…").click();
        await field("Name").fill(`guestbook/${secret}`);
        await field("Value").fill(`the-${secret}`);
        await tab.confirm("Set a secret");
      }
      await tab.link("Overview").click();
      await tab.link("Create").click();
      await tab.choose("Open a folder", journey.folder);
      for (const variable of ["DB_USER", "DB_PROGRAMS"]) await field(variable).fill(journey.operator.env[variable]!);
      await apply("Adds the application guestbook");
      await tab.sees(/Ready8 of 8/);
      await tab.sees("serves", state());
      await tab.keep("deployed");
    });

    it("the first screen has its URL, where a visitor signs", async () => {
      await tab.link("Overview").click();
      const link = tab.region("Applications").getByRole("link", { name: guestbookHost });
      visitor = await Tab.open(browser, (await link.getAttribute("href"))!);
      await sign("Hello");
      await tab.page.bringToFront();
      await tab.keep("first screen");
    });

    it("its API is scaled", async () => {
      await openGuestbook();
      await row("Services", /^api/).getByRole("button", { name: "Scale…" }).click();
      await dialog().locator("input:focus").waitFor();
      await tab.page.keyboard.type("3");
      expect(await dialog().locator(".same code").innerText()).toBe("aether app scale guestbook/api --instances 3");
      await tab.confirm("Scale");
      await tab.sees("3 of 3", row("Services", /^api/));
    });

    it("the log of the new instance is read, and a shell in it finds the entry", async () => {
      await row("Services", /^api/).getByRole("link", { name: "api", exact: true }).click();
      await tab.sees(/api-r1\.2 [^\n]*Listening at/, tab.page.getByRole("log"));
      await tab.keep("log");
      await row("Instances", /api-r1\.2/)
        .getByRole("link", { name: "Terminal" })
        .click();
      await tab.sees("Connected to api-r1.2");
      await tab.page.keyboard.type(`echo "$AETHER_INSTANCE has $(psql -Atc 'select text from entries')"\n`);
      await tab.sees("api-r1.2 has Hello", tab.page.locator(".xterm-rows > div"));
      await tab.keep("shell");
    });

    it("a canary of the API serves some visitors, and after its promotion all", async () => {
      journey.editFile("api/app.py", 'VERSION = "1"', 'VERSION = "2"');
      await openGuestbook();
      await tab.link("New release").click();
      await tab.choose("Open a folder", journey.folder);
      for (const variable of ["DB_USER", "DB_PROGRAMS"]) await field(variable).fill(journey.operator.env[variable]!);
      await tab.page.getByText("Service api", { exact: true }).click();
      const api = tab.page.getByRole("group", { name: "Service api" });
      await api.getByLabel("Strategy").selectOption("canary");
      await api.getByLabel("Canary steps, in percent").fill("50");
      await api.getByLabel("Time of each step").fill("1h");
      await apply(/deploys release 2 of api(?!,)/);
      await tab.sees("Stable 50% Candidate 50%");
      const versions = async (): Promise<string> => {
        // Without the cookie that keeps a visitor on one side.
        const post = `fetch("/api/entries", { method: "POST", credentials: "omit", body: new URLSearchParams({ text: "Hello" }) })`;
        const seen = new Set<string>();
        for (let count = 0; count < 10; count++)
          seen.add(await visitor.page.evaluate(`${post}.then(async (answer) => (await answer.json()).version)`));
        return [...seen].toSorted().join();
      };
      await expect.poll(versions, patiently).toBe("1,2");
      await tab.keep("canary");
      await tab.button("Promote").click();
      await tab.button("Complete…").click();
      await tab.confirm("Complete");
      await tab.sees("completed", state());
      expect(await versions()).toBe("2");
    });

    it("a virtual machine is created from a disk image, shows its screen, and takes a key", async () => {
      const disk = join(journey.operator.folder, "painter.raw");
      writeFileSync(disk, painterDisk());
      await tab.find("new vm", /^Create a virtual machine/);
      await tab.page.keyboard.press("Enter");
      await field("Name").fill("painter");
      await tab.choose("Choose a file as Disk image", disk);
      await field("CPU cores").fill("0.1");
      await field("Memory").fill("64MiB");
      await field("Root disk size").fill("8MiB");
      await tab.keep("machine");
      await apply("Adds the workload painter");
      await tab.link("Screen").click();
      await tab.sees("Connected to painter.0");
      await expect.poll(colour, patiently).toBe(painted.blue);
      await tab.page.keyboard.press("a");
      await expect.poll(colour, patiently).toBe(painted.green);
    });

    it("it migrates with its memory, and an open screen follows it", async () => {
      const from = /on (n\d)/.exec(await tab.region("Screen").getByRole("status").innerText())![1]!;
      const to = from === "n1" ? "n2" : "n1";
      const watcher = tab;
      tab = await watcher.another("#/workloads/painter");
      await tab.button("Migrate…").click();
      await field("To node").fill(to);
      await tab.sees(`aether workload migrate painter.0 --to ${to}`, dialog());
      await tab.keep("migrate");
      await tab.confirm("Migrate");
      await tab.sees("completed", state());
      await tab.keep("migrated");
      watcher.faults.push(...tab.faults);
      await tab.page.close();
      tab = watcher;
      await tab.page.bringToFront();
      await tab.sees(`Connected to painter.0 on ${to}`);
      await expect.poll(colour, patiently).toBe(painted.green);
      await tab.page.keyboard.press("a");
      await expect.poll(colour, patiently).toBe(painted.cyan);
      tab.faults.push(...(await tab.barriers()));
    });

    it("the database's volume is restored, and the entry after its snapshot is gone", async () => {
      await sign("Before");
      await tab.link("Volumes").click();
      await tab.link("guestbook/db.0.data").click();
      await tab.button("Take a snapshot…").click();
      await field("Name").fill("good");
      await tab.confirm("Take a snapshot");
      await tab.sees(/Snapshot good.*succeeded/, tab.page.getByRole("row"));
      await sign("Spam");
      await tab.region("Snapshots").getByRole("button", { name: "Restore…" }).click();
      await field("Type guestbook/db.0.data to confirm").fill("guestbook/db.0.data");
      await tab.confirm("Restore");
      await tab.sees(/Restore of Snapshot.*succeeded/i, tab.page.getByRole("row"));
      const last = () => visitor.page.evaluate(`fetch("/api/entries").then(async (all) => all.ok && (await all.json()).at(-1))`);
      await expect.poll(last, patiently).toBe("Before");
      await openGuestbook();
      await tab.sees(/Ready9 of 9/);
      await tab.page
        .getByRole("img", { name: /^Requests/ })
        .locator("canvas")
        .waitFor();
      if (name === "Chromium") await tab.picture("guestbook", 820);
    });

    it("no script has failed, the policy has refused nothing, and the screen had no barrier", () => {
      // Firefox reports a websocket that the page closes before it is open as a script's error.
      expect(tab.faults.filter((fault) => !/connection to (the server at )?ws:/.test(fault))).toEqual([]);
    });
  });
