/** Secrets, volumes, new nodes, operations, routes and people, in Chromium on one real cluster. Then every view, as a viewer on a phone. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { endWorkIn } from "@aether/node/internal/cluster/configuration/agent-folder";
import type { Browser, Locator } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { writeDataScene } from "./testing/data-scene.ts";
import { isKeepingScreenshots, Tab } from "./testing/tab.ts";

const markup = `<img src=x onerror=alert(1)><script>alert(2)</script>"'&amp;`;
const cutTables = `[...document.querySelectorAll(".table")].filter((box) => box.scrollWidth > box.clientWidth).map((box) => box.ariaLabel)`;
const soon = { timeout: 90_000, interval: 250 };
const slowly = { ...soon, interval: 1_000 };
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
const confirm = (label: string) => tab.confirm(label);

const joinHost = (name: string, line: string): Promise<string> =>
  typed(`${line} --data-dir "$PWD/${name}" --foreground >${name}.log 2>&1 & echo $! >${name}.pid`);

async function killHost(name: string): Promise<void> {
  if (!existsSync(at(`${name}.pid`))) return;
  await shell.run(`kill -9 $(cat ${name}.pid); rm ${name}.pid`);
  await endWorkIn(at(name), "kill");
}

/** Opens a button's question, and agrees. */
async function act(label: string, typedName?: string): Promise<void> {
  await tab.button(`${label}…`).click();
  if (typedName !== undefined) await field(`Type ${typedName} to confirm`).fill(typedName);
  await confirm(label);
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
    for (const host of ["attic", "cellar"]) await killHost(host);
    await shell.dispose();
  });

  it("a secret reaches its workload byte for byte, typed or from a file, and is never shown", async () => {
    const value = `sesame-${"x".repeat(300)}\nzweite Zeile ü`;
    await tab.link("Secrets").click();
    await tab.button("Set a secret…").click();
    await field("Name").fill("alerts/key");
    await field("Value").fill(value);
    await press("Set a secret");
    await tab.sees("only the command line changes it", dialog());
    await tab.sees(/may not change a secret/, dialog().getByRole("alert"));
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

  it("a secret that members use has a command in place of buttons", async () => {
    await tab.goTo("#/secrets/alerts%2Fhook");
    await tab.sees("never shown");
    await tab.sees("aether secret set alerts/hook -");
    expect(await tab.page.locator(".heading button").count()).toBe(0);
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
    await tab.sees("succeeded", row("Snapshot three"));
    await tab.button("Read the repository").click();
    await tab.sees("succeeded", row("Listing of the repository"));
    // The first backup is verified by itself.
    const verified = tab.page.getByRole("row").filter({ hasText: /^Verification.*succeeded/ });
    await verified.waitFor();
    await tab.button("Verify").click();
    await verified.nth(1).waitFor();

    // The instance adds one line to what it finds.
    for (const [card, lines] of [
      ["Backups", 3],
      ["Snapshots", 4],
    ] as const) {
      rmSync(at("lines-seen"));
      // The heading's button offers the newest copy, which is the snapshot.
      await (card === "Backups" ? tab.region(card) : tab.page.locator(".heading"))
        .getByRole("button", { name: "Restore…" })
        .click();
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
    await tab.goTo("#/");
    await tab.find("three", /^three of notes.0.data.*Snapshot/);
    await tab.page.keyboard.press("Enter");
    // The two restores have kept what they replaced.
    const snapshots = tab.region("Snapshots").getByRole("row");
    const three = snapshots.filter({ hasText: /^three/ });
    await three.getByRole("button", { name: "Remove…" }).click();
    await confirm("Remove");
    await three.waitFor({ state: "detached" });
    expect(await snapshots.filter({ hasText: "by a restore, for a day" }).count()).toBe(2);
  });

  it("the keyboard alone grows and deletes a volume, and the focus is never lost", async () => {
    const { keyboard } = tab.page;
    const enter = (control: Locator) => tab.tabTo(control).then(() => keyboard.press("Enter"));
    await enter(tab.link("Volumes"));
    await enter(tab.link("scratch"));
    await enter(tab.button("Grow…"));
    await tab.sees("aether volume grow scratch --size 1GiB", dialog());
    await keyboard.press("Enter");
    await tab.sees(/Size1 GiB/);
    await tab.sees("Grow…", tab.page.locator("button:focus"));
    await enter(tab.button("Delete…"));
    await dialog().waitFor();
    await keyboard.press("Escape");
    await dialog().waitFor({ state: "detached" });
    await keyboard.press("Enter");
    await dialog().locator("input:focus").waitFor();
    await keyboard.type("scratch");
    await enter(dialog().getByRole("button", { name: "Delete" }));
    await tab.page.locator("main:focus").waitFor();
    await expect.poll(async () => (await shell.run("aether volume show scratch")).code, slowly).toBe(3);
  });

  it.skipIf(!has("qemu-system-x86_64"))("a virtual machine is put back to its snapshot, and cloned from it", async () => {
    await typed("aether run pc.toml && aether workload stop pc");
    await tab.goTo("#/workloads/pc");
    await tab.button("Take a snapshot…").click();
    await field("Name").fill("clean");
    await confirm("Take a snapshot");
    await tab.sees("the machine was off", row("clean"));
    await act("Revert", "pc");
    await expect.poll(() => typed("aether volume job list pc"), slowly).toMatch(/rollback.*succeeded/);
    await expectNoBarriers();
    await tab.button("Clone…").click();
    await field("Name of the new workload").fill("twin");
    await confirm("Clone");
    await expect.poll(() => typed("aether volume job list pc"), slowly).toMatch(/clone.*succeeded/);
    await typed("aether workload stop twin");
    await row("clean").getByRole("button", { name: "Remove…" }).click();
    await confirm("Remove");
    await tab.sees("It has no snapshots");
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
    await joinHost("attic", line);
    await tab.sees("1 host has joined", dialog());
    await confirm("Close");
    expect(await tab.page.content()).not.toContain("aether1.");
    await tab.sees("ok", row("attic"));
    expect(await typed("aether node show attic -o json")).toContain('"note":"a=b"');
    await tab.find("revoke token attic", /^Revoke \w+ attic/);
    await tab.page.keyboard.press("Enter");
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

  it("a second host dies with a replicated volume, whose waiting job is cancelled", async () => {
    const made = await typed("aether agent token create --name cellar --label rack=r7 --label shelf=yes");
    await joinHost("cellar", /aether agent join .*/.exec(made)![0]);
    await tab.link("Nodes").click();
    await tab.sees(/^cellarok/, tab.page.getByRole("row"));
    await typed("aether run diary.toml && aether node label attic shelf=yes");
    await tab.goTo("#/volumes/diary.0.data");
    await tab.sees("its replica is on attic");
    await killHost("cellar");
    await tab.goTo("#/nodes/cellar");
    await tab.sees(/suspected|lost/, state());
    await tab.goTo("#/volumes/diary.0.data");
    await act("Take a snapshot");
    await tab.sees(/Snapshot.* is /, tab.page.locator(".callout"));
    await tab.button("Cancel").click();
    await tab.sees(/is being cancelled|cancelled/, tab.page.locator("main :is(.callout, tr)"));
  });

  it("a rollout is approved, fails, is tried again, goes on, is paused, and leaves out the dead host", async () => {
    const gate = tab.region("Gate");
    await typed("aether artifact upload system.img --name debian --version 13 && aether apply fleet.toml --yes");
    await tab.link("Operations").click();
    await row("unapproved").getByRole("link").click();
    await tab.sees("It waits for an approval", gate);
    await tab.sees(/Wave 1.*1 pending.*Wave 2.*1 pending/, tab.region("Waves"));
    await tab.picture("operation", 700);
    await gate.getByRole("button", { name: "Approve…" }).click();
    await tab.sees(/Wave 1: attic.*Wave 2: cellar.*aether operation approve \w{8} \w{16}/s, dialog());
    await expectNoBarriers();
    await confirm("Approve");
    await tab.sees(/check 1 failed/, tab.page.getByRole("list", { name: "Steps" }));
    await expectNoBarriers();
    await act("Retry");
    await tab.sees("was retried", tab.region("Timeline"));
    // The page may still show the first failure.
    const id = tab.page.url().slice(-8);
    await expect
      .poll(async () => JSON.parse(await typed(`aether operation show ${id} -o json || true`)), slowly)
      .toMatchObject({ state: "failed" });
    await tab.page.reload();
    await act("Skip the failed nodes");
    await tab.sees("cellar cannot begin", gate);
    await act("Pause");
    await tab.sees("admin has paused it", gate);
    await tab.button("Resume").click();
    await tab.sees("cellar cannot begin", gate);
    await expectNoBarriers();

    // Only a node that is ready to change its host waits for the budget. So this one blocker is made up; the request is real.
    const blocker = { why: "too many", command: `aether operation resume ${id} --max-unavailable 2`, until: null };
    const answer = JSON.parse(await typed(`aether operation show ${id} -o json`)) as object;
    const reads = new RegExp(`/v1/operations/${id}\\?`);
    await tab.page.route(reads, (route) => route.fulfill({ json: { ...answer, blocker } }));
    await act("Raise the budget");
    await tab.page.unroute(reads);
    await tab.sees("Unavailable at most2");
    await act("Skip cellar");
    await tab.sees("completed", state());
  });

  it("a rollout is called off", async () => {
    await typed("echo more >>system.img && aether artifact upload system.img --name debian --version 14");
    await typed("sed -i s/debian:13/debian:14/ fleet.toml && aether apply fleet.toml --yes");
    await tab.link("Operations").click();
    await row("unapproved").getByRole("link").click();
    await act("Call off");
    await tab.sees("admin has cancelled it", tab.region("Gate"));
  });

  it("the dead host's volume goes on with its replica", async () => {
    // It is refused while the host's last heartbeat is recent.
    await expect.poll(async () => (await shell.run("aether fence confirm cellar --reason unplugged")).code, slowly).toBe(0);
    await tab.goTo("#/volumes/diary.0.data");
    await tab.button("Promote…").waitFor();
    await expectNoBarriers();
    await act("Promote", "diary.0.data");
    await tab.sees(/Nodeattic.*Promoted.*from cellar/);
  });

  it("a route's address leads to its service, and its certificate is renewed", async () => {
    await tab.link("Routes").click();
    const url = await tab.page.getByRole("link", { name: /^http:\/\/127/ }).getAttribute("href");
    expect(await (await fetch(url!)).text()).toMatch(/^shop 1 /);
    await tab.sees("issued", tab.region("Certificates"));
    await tab.sees("serving", tab.region("Entrances"));
    await tab.find("certificate shop", /^shop.localhost.*Certificate/);
    await tab.page.keyboard.press("Enter");
    await tab.button("Renew").click();
    await tab.sees("aether ingress tls renew shop.localhost", tab.page.locator(".notice"));
    await expect.poll(() => typed("aether cluster history certificate/shop.localhost"), soon).toMatch(/Renewal/i);
  });

  it("a person is revoked, and an unused link is voided", async () => {
    const link = await typed("aether dashboard --print 2>/dev/null");
    await tab.link("Tenants").click();
    await tab.sees(/0 of 4.*container, vm/, row("bakery"));
    await tab.link("People").click();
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
      if (isKeepingScreenshots) await tab.goTo(hash).then(() => tab.keep("operator"));
      expect(await phone.page.locator("main").innerText(), hash).not.toMatch(/cannot be drawn|undefined|NaN|\[object/);
      expect(
        await phone.page
          .locator("main button")
          .filter({ hasText: /…$|^(End|Renew|Verify|Back up now|Back up the state)$/ })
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
