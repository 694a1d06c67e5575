/** Secrets, volumes, new nodes, operations, routes and people, in Chromium on one real cluster. Then every view, as a viewer on a phone. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { endWorkIn } from "@aether/node/internal/cluster/configuration/agent-folder";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { writeDataScene } from "./testing/data-scene.ts";
import { isKeepingScreenshots, Tab } from "./testing/tab.ts";

const markup = `<img src=x onerror=alert(1)><script>alert(2)</script>"'&amp;`;
const cutTables = `[...document.querySelectorAll(".table")].filter((box) => box.scrollWidth > box.clientWidth).map((box) => box.ariaLabel)`;
const soon = { timeout: 90_000, interval: 250 };
const shell = Object.assign(new PageShell(), { runMs: 280_000 });
let [browser, tab] = [] as unknown as [Browser, Tab];

async function typed(line: string): Promise<string> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(0);
  return printed.join("\n");
}

const at = (file: string): string => join(shell.folder, file);
const seen = (file: string): string | undefined => (existsSync(at(file)) ? readFileSync(at(file), "latin1") : undefined);
const dialog = () => tab.page.getByRole("dialog");
const field = (label: string) => dialog().getByLabel(label, { exact: true });
const row = (text: string | RegExp) => tab.page.getByRole("row").filter({ hasText: text }).first();
const state = () => tab.page.locator(".heading .status");
const press = (label: string) => dialog().getByRole("button", { name: label, exact: true }).click();

async function confirm(label: string): Promise<void> {
  await press(label);
  await dialog().waitFor({ state: "detached" });
}

async function expectNoBarriers(): Promise<void> {
  expect(await tab.barriers()).toEqual([]);
}

describe.skipIf(chromiumPath === undefined || !has("restic"))("the dashboard's data and access", { timeout: 900_000 }, () => {
  beforeAll(async () => {
    for (const line of await writeDataScene(shell)) await typed(line);
    browser = (await openBrowser())!;
    tab = await Tab.open(browser, await typed("aether dashboard --print 2>/dev/null"));
  }, 400_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    if (existsSync(at("host.pid"))) {
      await shell.run("kill -9 $(cat host.pid)");
      await endWorkIn(at("host"), "kill");
    }
    await shell.dispose();
  });

  it("a secret reaches its workload byte for byte, typed or from a file, and is never shown", async () => {
    const value = `sesame-${"x".repeat(300)}\nzweite Zeile ü`;
    await tab.link("Secrets").click();
    await tab.button("Set a secret…").click();
    await field("Name").fill("notes/../key");
    await field("Value").fill(value);
    await press("Set a secret");
    await dialog().getByRole("alert").waitFor();
    await field("Name").fill("notes/key");
    await tab.sees("aether secret set notes/key -", dialog());
    await expectNoBarriers();
    await confirm("Set a secret");
    await typed("aether run notes.toml");
    await expect.poll(() => seen("key-seen"), soon).toBe(Buffer.from(value).toString("latin1"));

    await tab.link("notes/key").click();
    await tab.sees("notes", tab.region("Used by"));
    expect(await tab.page.content()).not.toContain("sesame");
    await tab.button("Set a new value…").click();
    await tab.sees("What uses it may restart: workload notes", dialog());
    await field("Source").selectOption("file");
    await field("Value").setInputFiles({ name: "key.txt", mimeType: "text/plain", buffer: Buffer.from("open\r\nsesame") });
    await tab.sees("aether secret set notes/key @key.txt", dialog());
    await confirm("Set a new value");
    await expect.poll(() => seen("key-seen"), soon).toBe("open\r\nsesame");
    await tab.sees(/^2set by admin/, tab.region("History").getByRole("row"));
    await expectNoBarriers();
  });

  it("a volume tells what it could lose, and is restored from a snapshot and from a backup", async () => {
    await tab.link("Volumes").click();
    await tab.sees("everything", row("notes.0.data"));
    await tab.link("notes.0.data").click();
    await expect.poll(() => seen("lines-seen"), soon).toBe("started\n".repeat(2));
    await tab.button("Back up now").click();
    await tab.sees(/could lose \d+ (s|min) of writes/);
    await typed("aether workload restart notes");
    await expect.poll(() => seen("lines-seen"), soon).toBe("started\n".repeat(3));
    await tab.button("Take a snapshot…").click();
    await field("Name").fill("three");
    await confirm("Take a snapshot");

    // The instance adds one line to what it finds.
    for (const [card, lines] of [
      ["Backups", 3],
      ["Snapshots", 4],
    ] as const) {
      rmSync(at("lines-seen"));
      await tab.region(card).getByRole("button", { name: "Restore…" }).click();
      const asked = tab.requests.length;
      await field("Type notes.0.data to confirm").fill("notes-0-data");
      await press("Restore");
      await tab.sees(/aether volume restore notes.0.data --(backup \w+|snapshot three)/, dialog());
      expect(tab.requests.slice(asked).filter((request) => request.startsWith("POST"))).toEqual([]);
      await field("Type notes.0.data to confirm").fill("notes.0.data");
      await confirm("Restore");
      await expect.poll(() => seen("lines-seen"), soon).toBe("started\n".repeat(lines));
      await tab.sees("succeeded", row(`Restore of ${card.slice(0, -1)}`));
    }
    await expectNoBarriers();
    await tab.picture("volume", 800);
    await tab.region("Snapshots").getByRole("button", { name: "Remove…" }).click();
    await confirm("Remove");
    await tab.sees("It has no snapshots");
  });

  it.skipIf(!has("qemu-system-x86_64"))("a virtual machine is put back to its snapshot", async () => {
    await typed("aether run pc.toml && aether workload stop pc");
    await tab.goTo("#/workloads/pc");
    await tab.button("Take a snapshot…").click();
    await field("Name").fill("clean");
    await confirm("Take a snapshot");
    await tab.sees("the machine was off", row("clean"));
    await tab.button("Revert…").click();
    await field("Type pc to confirm").fill("pc");
    await confirm("Revert");
    await expect.poll(() => typed("aether volume job list pc"), { ...soon, interval: 1_000 }).toMatch(/rollback.*succeeded/);
    await expectNoBarriers();
  });

  it("a host joins with the line that the page shows, and a token that is left is revoked", async () => {
    await tab.link("Nodes").click();
    await tab.button("Add a node…").click();
    await field("Name").fill("attic");
    await field("Labels").fill("rack=r7 note=a=b");
    await field("Number of hosts").fill("2");
    await tab.sees("aether agent token create --name attic --label rack=r7 --label note=a=b --uses 2", dialog());
    await press("Add a node");
    await tab.sees("No host has joined yet", dialog());
    await expectNoBarriers();
    const line = await dialog().locator("code").innerText();
    await typed(`${line} --data-dir "$PWD/host" --foreground >host.log 2>&1 & echo $! >host.pid`);
    await tab.sees("1 host has joined", dialog());
    await confirm("Close");
    expect(await tab.page.content()).not.toContain("aether1.");
    await tab.sees("ok", row("attic"));
    expect(await typed("aether node show attic -o json")).toContain('"note":"a=b"');
    await tab.link("Join tokens").click();
    await row("1 of 2").getByRole("button", { name: "Revoke…" }).click();
    await confirm("Revoke");
    await tab.sees("revoked", row("1 of 2"));
  });

  it("a volume migrates, and its operation is drawn from its steps", async () => {
    await tab.goTo("#/volumes/notes.0.data");
    await tab.button("Migrate…").click();
    await field("To node").fill("attic");
    await tab.sees("notes.0 runs while most is copied", dialog());
    await confirm("Migrate");
    await tab.sees("completed", state());
    await tab.sees(/choose \(done\).*copy \(done\).*verify \(done\)/, tab.page.getByRole("list", { name: "Steps" }));
    await expectNoBarriers();
    await tab.link("Volumes").click();
    await tab.sees("attic", row("notes.0.data"));
  });

  it("a rollout waits at its gate, is approved, fails, is tried again, and is called off", async () => {
    await typed("aether cluster scale --agents 1 && aether node label a1 rack=r7");
    await typed("aether artifact upload system.img --name debian --version 13 && aether apply fleet.toml --yes");
    await tab.link("Operations").click();
    await row("unapproved").getByRole("link").click();
    await tab.sees("It waits for an approval", tab.region("Gate"));
    await tab.sees(/Wave 1.*1 pending.*Wave 2.*1 pending/, tab.region("Waves"));
    await tab.picture("operation", 700);
    await tab.region("Gate").getByRole("button", { name: "Approve…" }).click();
    await tab.sees(/Wave 1: a1.*Wave 2: attic.*aether operation approve \w{8} \w{16}/s, dialog());
    await expectNoBarriers();
    await confirm("Approve");
    await tab.sees("failed", state());
    await tab.sees(/check \d failed/, tab.page.getByRole("list", { name: "Steps" }));
    await expectNoBarriers();
    await tab.button("Retry…").click();
    await confirm("Retry");
    await tab.sees("was retried", tab.region("Timeline"));
    await tab.button("Call off…").click();
    await confirm("Call off");
    await tab.sees("admin has cancelled it", tab.region("Gate"));
    await tab.button("Call off…").waitFor({ state: "detached" });
  });

  it("a route's address leads to its service, and its certificate is renewed", async () => {
    await tab.link("Routes").click();
    const url = await tab.page.getByRole("link", { name: /^http:\/\/127/ }).getAttribute("href");
    expect(await (await fetch(url!)).text()).toMatch(/^shop 1 /);
    await tab.sees("issued", tab.region("Certificates"));
    await tab.sees("serving", tab.region("Entrances"));
    await tab.button("Renew").click();
    await tab.sees("aether ingress tls renew shop.localhost", tab.page.locator(".notice"));
    await expect.poll(() => typed("aether cluster history certificate/shop.localhost"), soon).toMatch(/Renewal/i);
  });

  it("a person is revoked, and an unused link is voided", async () => {
    const link = await typed("aether dashboard --print 2>/dev/null");
    await tab.link("People").click();
    await tab.sees("0 of 4", row("bakery"));
    await row("ada").getByRole("button", { name: "Revoke…" }).click();
    await field("Reason, for the log").fill(markup);
    await tab.sees(`aether operator revoke ada --reason ${quoted(markup)}`, dialog());
    await confirm("Revoke");
    await tab.sees(markup, row("ada"));
    expect((await shell.run("aether operator list -o json")).printed.join()).toMatch(/"name":"ada".*"state":"revoked"/);
    expect(await row("this browser").getByRole("button").count()).toBe(0);
    await row("an unused link").getByRole("button", { name: "End" }).click();
    await row("an unused link").waitFor({ state: "detached" });
    const late = await Tab.open(browser, link);
    await late.sees("To get a link");
    await late.page.context().close();
  });

  it("every view of the navigation fits a dark phone, has no barrier, and gives a viewer nothing to change", async () => {
    const link = await typed("aether dashboard --print --role viewer 2>/dev/null");
    const phone = await Tab.open(browser, link, { colorScheme: "dark", viewport: { width: 360, height: 740 }, hasTouch: true });
    onTestFinished(() => phone.page.context().close());
    await phone.sees("Live from");
    const views = await phone.page.evaluate<string[]>(`[...document.querySelectorAll("#views a")].map((link) => link.hash)`);
    expect(views).toEqual(expect.arrayContaining(["#/volumes", "#/people", "#/operations"]));
    for (const hash of new Set([
      ...views,
      "#/secrets/notes%2Fkey",
      "#/applications/shop",
      "#/workloads/notes",
      "#/volumes/notes.0.data",
      "#/nodes/n1",
    ])) {
      await phone.goTo(hash);
      await phone.keep(`phone ${hash}`);
      if (isKeepingScreenshots) await tab.goTo(hash).then(() => tab.keep(`desk ${hash}`));
      expect(await phone.page.locator("main").innerText(), hash).not.toMatch(/cannot be drawn|undefined|NaN|\[object/);
      expect(
        await phone.page
          .locator("main button")
          .filter({ hasText: /…$|^(End|Renew|Verify|Back up now)$/ })
          .count(),
        hash,
      ).toBe(0);
      expect(await phone.page.locator("main img, main script").count(), hash).toBe(0);
      expect(await phone.page.evaluate("document.documentElement.scrollWidth"), hash).toBe(360);
      if (views.includes(hash)) expect(await phone.page.evaluate(cutTables), hash).toEqual([]);
      if (views.includes(hash)) expect(await phone.barriers(), hash).toEqual([]);
    }
    expect(phone.faults).toEqual([]);
  });
});
