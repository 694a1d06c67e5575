/** The dashboard follows restores, releases, copies, proposals and drains to their ends. The steps build on each other. */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { deployNotes, repositoryPassword } from "../../journey/testing/lost-cluster.ts";
import { Operator } from "../../testing/operator.ts";
import { Tab } from "./testing/tab.ts";

const operator = new Operator("acts", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const repository = join(operator.folder, "restic");
const phoneSize = { viewport: { width: 390, height: 844 } };
let browser: Browser;
let tab: Tab;
let url: string;
let backup: string;

const aether = async (line: string): Promise<string> => (await operator.succeed(...line.split(" "))).stdout;
const visit = async (path = "", method = "GET"): Promise<string> => (await fetch(new URL(path, url), { method })).text();
const dialog = () => tab.page.getByRole("dialog");
const act = (title: string | RegExp) => tab.page.locator(".act").filter({ hasText: title });
const expectNoBarriers = async (where = tab) => expect.soft(await where.barriers()).toEqual([]);

function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

/** The blueprint of `notes` with another value of one variable. Its version stays the same. */
const notesWith = (colour: string): string =>
  write("next.toml", `${readFileSync(join(operator.folder, "notes.toml"), "utf8")}environment.COLOUR = "${colour}"\n`);

async function agree(label: string, word: string): Promise<void> {
  await dialog().getByLabel(`Type ${word} to confirm`).fill(word);
  await tab.confirm(label);
}

async function backUpState(): Promise<string> {
  return (await operator.json<{ commit: string }>("backup", "create")).commit.slice(0, 12);
}

async function openOnPhone(hash: string, flags = ""): Promise<Tab> {
  const phone = await Tab.open(browser, (await aether(`dashboard --print${flags}`)).trim(), phoneSize);
  onTestFinished(() => phone.page.context().close());
  await phone.sees("Live from");
  await phone.goTo(hash);
  return phone;
}

describe.skipIf(chromiumPath === undefined || pathOf("restic") === undefined)("the dashboard", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    await aether(`cluster bootstrap ${operator.file}`);
    await aether("cluster scale --agents 1");
    await aether("ingress open a1");
    makeQuickRepository(repository, repositoryPassword);
    await deployNotes(operator, process.execPath, repository);
    url = /http:\S+/.exec(await aether("app list"))?.[0] ?? expect.unreachable();
    await visit("/saved", "POST");
    const diary = `name = "diary"
deployment = { healthy_for = "0s", observe = "0s" }
[[services]]
name = "writer"
command = "echo dear >data/page; exec sleep 3000"
cpu = 0.1
memory = "64MiB"
volumes = [{ name = "data", path = "data", size = "8MiB" }]`;
    await aether(`deploy ${write("diary.toml", diary)}`);
    browser = (await openBrowser())!;
    tab = await Tab.open(browser, (await aether("dashboard --print")).trim());
    await tab.sees("Live from");
  }, 300_000);

  afterEach(async () => {
    await tab.page.keyboard.press("Escape");
    expect(tab.faults).toEqual([]);
  });

  afterAll(async () => {
    await browser?.close();
    await operator.dispose();
  });

  it("begins Backups with what is not protected, and follows a backup", async () => {
    await backUpState();
    await tab.link("Backups").click();
    const unprotected = tab.region("Not protected");
    await tab.sees(
      /diary\/writer.0.data: it has no backup.*notes\/web.0.data: its first.*The cluster's state: only/,
      unprotected,
    );
    await tab.button("Back up now").click();
    await tab.sees("Backup has succeeded", tab.region("Data of notes"));
    await unprotected.getByText("notes/web.0.data").waitFor({ state: "detached" });
    backup = (await operator.json<SetsShown>("app", "backup", "list", "notes")).backups.at(-1)!.id;
    await tab.sees(backup, tab.region("Data of notes").getByRole("combobox"));
    await expectNoBarriers();

    await unprotected.getByRole("link", { name: "Set up backups" }).click();
    await tab.page.getByLabel("Backup repository").fill("s3:https://s3.example/bucket");
    await tab.page.getByLabel("S3 access key").waitFor();
    await expectNoBarriers();
    await tab.button("Discard my changes").click();
    await tab.goTo("#/volumes/web.0.data");
    await tab.sees("notes/web.0.data", tab.page.locator("h1"));
    await tab.sees(backup, tab.region("Backups"));
  });

  it("shows that a restore has failed, and why, also after a reload", async () => {
    await visit("/later", "POST");
    renameSync(repository, `${repository}-away`);
    onTestFinished(() => renameSync(`${repository}-away`, repository));
    await tab.goTo("#/volumes/web.0.data");
    await tab.region("Backups").getByRole("button", { name: "Restore…" }).click();
    await agree("Restore", "notes/web.0.data");
    await tab.sees(/has failed.*no such file or directory/, act(`Restore of backup ${backup}`));
    expect(await tab.page.locator(".notice, .act.good").count()).toBe(0);
    await tab.page.reload();
    await tab.sees(/has failed.*no such file or directory/, act(`Restore of backup ${backup}`));
    await expectNoBarriers();
    expect(await visit()).toBe("rows: /saved/later");
  });

  it("restores a moment of the timeline by keyboard, until it serves, and undoes that", async () => {
    await aether("app backup create notes");
    await tab.goTo("#/backups");
    const moments = tab.region("Data of notes").getByRole("combobox");
    await tab.page.getByRole("img", { name: /^Timeline with 2 backups/ }).waitFor();
    await tab.tabTo(moments);
    await tab.page.keyboard.press("End");
    await tab.tabTo(tab.button("Restore…"));
    await tab.page.keyboard.press("Enter");
    await tab.sees(`aether app restore notes --backup ${backup}`, dialog());
    await agree("Restore", "notes");
    await tab.sees(/has succeeded.*notes serves/, act(`Restore of backup ${backup}`));
    expect(await visit()).toBe("rows: /saved");
    await tab.page.reload();
    await tab.page.getByRole("img", { name: /and 1 restore$/ }).waitFor();
    await expectNoBarriers();
    await tab.button("Undo the restore…").click();
    await agree("Undo the restore", "notes");
    await tab.sees(/has succeeded.*notes serves/, act("Undo of a restore"));
    expect(await visit()).toBe("rows: /saved/later");
  });

  it("restores a moment as a copy on a phone, and deletes the copy", async () => {
    const phone = await openOnPhone("#/backups");
    const line = phone.page.getByRole("img", { name: /^Timeline with/ });
    await line.click({ position: { x: 1, y: 20 } });
    expect(await phone.page.evaluate("document.documentElement.scrollWidth")).toBe(390);
    await phone.button("Restore as a copy…").click();
    const asking = phone.page.getByRole("dialog");
    await asking.getByLabel("Name of the copy").fill("trial");
    await asking.getByLabel("Let the copy reach the outside").check();
    await phone.sees(`trial gets backup ${backup}`, asking);
    await expectNoBarriers(phone);
    await phone.confirm("Restore as a copy");
    await phone.sees(/Copy of notes has succeeded.*trial serves/);
    await expectNoBarriers(phone);
    expect(await aether("exec trial/web -- cat data/rows")).toBe("/saved");
    await phone.button("Delete the copy…").click();
    await asking.getByLabel("Type trial to confirm").fill("trial");
    await phone.confirm("Delete the copy");
    await phone.sees("There is no application trial");
    expect(phone.faults).toEqual([]);
  });

  it("plans a restore of the state for a viewer too, follows the cluster, and undoes it", async () => {
    await aether(`secret set motto @${write("motto", "calm")}`);
    const commit = await backUpState();
    await tab.goTo(`#/backups/${commit}`);
    await tab.sees("Nothing: the cluster is as it was then");
    await aether("secret remove motto --yes");
    await aether(`deploy ${notesWith("red")}`);
    await aether("app stop diary");
    await aether("ingress maintenance on notes/web");
    const expected = [
      /web would return to release 1/,
      "secret motto comes back",
      /stays as it is: it is stopped/,
      /in maintenance/,
    ];
    const viewer = await openOnPhone(`#/backups/${commit}`, " --role viewer");
    for (const text of expected) await Promise.all([tab.sees(text), viewer.sees(text)]);
    const listThings = (where: Tab) => where.page.locator(".changes b").allInnerTexts();
    expect(await listThings(viewer)).toEqual(await listThings(tab));
    expect(await tab.page.locator("main").innerText()).not.toMatch(/sealed|is gone/);
    expect(await viewer.page.evaluate("document.documentElement.scrollWidth")).toBe(390);
    await expectNoBarriers(viewer);
    await aether("ingress maintenance off notes/web");
    await aether("app start diary");

    await tab.button("Restore…").click();
    await tab.sees("secret motto comes back", dialog());
    await aether("setting set colour blue");
    await tab.sees("setting colour is removed", dialog());
    expect(await dialog().locator("form:invalid").count()).toBe(1);
    await dialog().getByLabel("The plan has changed").check();
    await expectNoBarriers();
    await tab.confirm("Restore");
    await tab.sees(/has succeeded.*Every application serves/, act("Restore of the cluster's state"));
    await tab.sees("Nothing: the cluster is as it was then");
    expect(await tab.button("Restore…").count()).toBe(0);
    await tab.page.reload();
    await tab.button("Undo the restore…").click();
    await tab.sees("setting colour comes back", dialog());
    await tab.confirm("Undo the restore");
    await tab.sees(/to entry \d+ has succeeded/, act("Restore of the cluster's state"));
    expect(await aether("setting show colour")).toContain("blue");
  });

  it("keeps a proposal's plan when somebody else approves it, and tells the person who was typing", async () => {
    const accessFile = join(operator.folder, "assistant.pem");
    await aether(`operator add assistant --propose --program --file ${accessFile}`);
    const asAssistant = (...words: string[]) => operator.begin(words, { AETHER_HOME: join(operator.folder, "assistant") }).ended;
    await asAssistant("context", "import", accessFile);
    const propose = async (colour: string): Promise<string> => {
      const { stdout, stderr } = await asAssistant("proposal", "create", notesWith(colour), "--reason", "because");
      return /proposal approve (\w+)/.exec(stdout + stderr)?.[1] ?? expect.unreachable(stdout + stderr);
    };
    const id = await propose("green");
    const rival = await propose("black");
    await tab.goTo(`#/proposals/${id}`);
    await tab.button("Reject…").click();
    await dialog().getByLabel("Reason, for the author").fill("too gr");
    await aether(`proposal approve ${id} --yes`);
    await tab.sees("no longer applies", tab.page.locator(".notice"));
    await tab.page.reload();
    await tab.sees('+ services.web.environment.COLOUR = "green"', tab.region("The cluster's plan"));
    await tab.sees(/has succeeded.*notes serves/, act("Release of web"));
    await expectNoBarriers();

    await tab.goTo(`#/proposals/${rival}`);
    await tab.sees("stale", tab.page.locator(".heading"));
    await tab.sees('COLOUR = "black"', tab.region("The cluster's plan"));
    await tab.goTo("#/");
    await tab.sees(new RegExp(`roposal ${rival} .* is stale`));
    await aether(`proposal reject ${rival}`);
  });

  it("blames no release for a later outage, and takes the card Why away once its cause is mended", async () => {
    await aether(`deploy ${notesWith("pink")}`);
    await tab.goTo("#/applications/notes");
    await tab.sees(/has succeeded.*notes serves/, act("Release of web"));
    await aether("ingress close a1");
    await tab.region("Why").waitFor();
    await act("notes serves").waitFor({ state: "detached" });
    expect(await act("Release of web").innerText()).toContain("has succeeded");
    await expectNoBarriers();
    await aether("ingress open a1");
    await tab.sees(/has succeeded.*notes serves/, act("Release of web"));
    await tab.region("Why").waitFor({ state: "detached", timeout: 20_000 });
  });

  it("follows a drain, and says what it has left down", async () => {
    await tab.goTo("#/nodes/a1");
    await tab.button("Drain…").click();
    await dialog().getByLabel("Leave the volumes here").check();
    await tab.confirm("Drain");
    await tab.sees(/has ended, but something does not serve.*notes\/web/, act("Drain"));
    await expectNoBarriers();
    await tab.button("Put back on duty").click();
    await act("Drain").waitFor({ state: "detached" });
  });

  it("follows a scaling to its end, also after a reload", async () => {
    const clock = `name = "clock"
deployment = { healthy_for = "0s", observe = "0s" }
[[services]]
name = "tick"
command = "sleep 3000"
cpu = 0.05
memory = "32MiB"`;
    await aether(`deploy ${write("clock.toml", clock)}`);
    await tab.goTo("#/applications/clock");
    await tab.button("Scale…").click();
    await dialog().getByLabel("Instances").fill("2");
    await tab.confirm("Scale");
    await tab.page.reload();
    await tab.sees(/has succeeded.*clock serves/, act("Scaling of tick to 2 instances"));
    await expectNoBarriers();
  });

  it("follows a removal, and shows a backup as whole after the application was deployed again", async () => {
    await tab.goTo("#/applications/notes");
    await tab.button("Remove…").click();
    await tab.sees("is left unused", dialog());
    for (const box of await dialog().getByRole("checkbox").all()) await box.check();
    await agree("Remove", "notes");
    await tab.sees("has succeeded", act("Removal of web"));
    await tab.page.reload();
    await tab.sees("has succeeded", act("Removal of web"));
    await expectNoBarriers();
    await aether(`deploy ${notesWith("white")}`);
    await tab.goTo("#/applications/notes");
    await tab.region("Backups").getByRole("combobox").selectOption(backup);
    await tab.sees(/2 volumes, .*(consistent|several moments)/, tab.region("Backups"));
    expect(await tab.region("Backups").innerText()).not.toContain("lack");
    await expectNoBarriers();
  });

  it("shows a backup as whole after a volume was added, also when it was read from the repository", async () => {
    const cache = '[[services]]\nname = "cache"\ncommand = "sleep 3000"\ncpu = 0.05\nmemory = "32MiB"\n';
    const volumes = 'volumes = [{ name = "data", path = "data", size = "1MiB" }]';
    await aether(`deploy ${write("more.toml", readFileSync(notesWith("white"), "utf8") + cache + volumes)}`);
    expect(await aether("app backup list notes --refresh")).not.toContain("lacks");
    await tab.region("Backups").getByRole("button", { name: "Restore…" }).click();
    await tab.sees("the restore has no data for notes/cache.0.data, and changes nothing there", dialog());
  });
});
