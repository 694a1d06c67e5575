/** Creating and changing things in the dashboard, in Chromium on a real cluster of one. The command checks what the page has done. */
import { hash, randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { Tab } from "./testing/tab.ts";

const markup = "<img src=x onerror=alert(1)>";
const shell = new PageShell();
let [browser, tab] = [] as unknown as [Browser, Tab];

async function typed(line: string): Promise<string> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(0);
  return printed.join("\n");
}

function write(files: Readonly<Record<string, string | Uint8Array>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(shell.folder, path)), { recursive: true });
    writeFileSync(join(shell.folder, path), content);
  }
}

const dialog = () => tab.page.getByRole("dialog");
const field = (label: string) => tab.page.getByLabel(label, { exact: true });
const confirm = (label: string) => dialog().getByRole("button", { name: label, exact: true }).click();
const sameCommand = () => dialog().locator(".same code").innerText();
const choose = (button: string, path: string) => tab.choose(button, join(shell.folder, path));
const headingState = () => tab.page.locator(".heading > .status");

async function download(name: string): Promise<void> {
  const [file] = await Promise.all([tab.page.waitForEvent("download"), tab.button(`Download ${name}`).click()]);
  await file.saveAs(join(shell.folder, name));
}

async function scale(count: number): Promise<void> {
  await tab.button("Scale…").click();
  await dialog().locator("input:focus").waitFor();
  await tab.page.keyboard.type(String(count));
  expect(await sameCommand()).toMatch(new RegExp(`--instances ${count}$`));
  await confirm("Scale");
}

describe.skipIf(chromiumPath === undefined)("changing things in the dashboard", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    shell.runMs = 240_000;
    await typed("sed 's/size = 3/size = 1/' fixtures/clusters/start.toml > one.toml && aether cluster bootstrap one.toml");
    browser = (await openBrowser())!;
    tab = await Tab.open(browser, await typed("aether dashboard --print 2>/dev/null"));
  }, 300_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    await shell.dispose();
  });

  it("a form creates a process: a fault stands at its field, and nothing changes before the plan is applied", async () => {
    await tab.goTo("#/workloads");
    await tab.link("Create").click();
    await tab.button("Process").click();
    await field("Name").fill("clock");
    await field("Command").fill('echo "$WORD"; exec sleep 600');
    await field("Variables").fill(`WORD=${markup}`);
    await field("CPU cores").fill("0.05");
    await field("Memory").fill("much");
    await tab.sees("memory must be", tab.page.locator(".field", { has: field("Memory") }));
    expect(await tab.barriers()).toEqual([]);
    await field("Memory").fill("32MiB");
    await tab.button("Show the plan").click();
    await tab.sees(`+ environment.WORD = "${markup}"`, dialog());
    // A busy node may miss the second that it has to bid.
    await tab.sees(/There are nodes for 1 instance|clock would wait.*did not answer in time/, dialog());
    expect(await tab.barriers()).toEqual([]);
    expect((await shell.run("aether workload show clock")).code).toBe(3);
    expect(tab.requests.filter((request) => request.includes("code-mirror"))).toEqual([]);
    await download("clock.toml");
    const command = await sameCommand();
    await confirm("Apply");
    await tab.sees("running", headingState());
    await tab.sees(markup, tab.page.getByRole("log"));
    expect(await typed(command)).toContain("no changes");
  });

  it("the editor completes keys and marks faults; a plan that is out of date is not applied", async () => {
    await tab.link("Edit").click();
    await tab.button("File").click();
    await tab.page.getByRole("textbox", { name: "The file" }).click();
    await tab.page.keyboard.press("Control+Home");
    await tab.page.keyboard.type("\n");
    await tab.page.keyboard.press("ArrowUp");
    await tab.page.keyboard.type("priori");
    await tab.page.getByRole("option", { name: "priority" }).click();
    await tab.page.keyboard.type("700");
    await tab.sees("priority = 700", tab.page.locator(".cm-line", { has: tab.page.locator(".cm-lintRange-error") }));
    await tab.sees(/priority must be.*Line 1/, tab.page.getByRole("list", { name: "Faults" }));
    expect(await tab.barriers()).toEqual([]);
    await tab.picture("editor", 800);
    await tab.page.keyboard.press("Backspace");
    await tab.button("Show the plan").click();
    await tab.sees("- priority = 50 + priority = 70", dialog());
    await typed("aether workload scale clock --instances 2");
    await confirm("Apply");
    await tab.sees("no longer that of revision", dialog());
    await confirm("Plan again");
    await tab.sees("- replicas = 2 + replicas = 1", dialog());
    await confirm("Apply");
    await tab.sees("1 of 1");
    await scale(3);
    await tab.sees("Scaling of clock to 3 instances has succeeded");
    await tab.sees("3 of 3");
    await tab.sees("Instance clock.2", tab.region("Timeline"));
    expect(await typed("aether export workload/clock")).toMatch(/^(?=[^]*priority = 70)[^]*replicas = 3/);
  });

  it("a new file with a name that exists replaces nothing unless that is agreed to", async () => {
    await tab.goTo("#/create?kind=process");
    await choose("Open files", "clock.toml");
    await tab.sees("clock.toml, with 1 file");
    await tab.button("Show the plan").click();
    await tab.sees("clock exists already", dialog());
    const applies = () => tab.requests.filter((request) => /^PUT .*\/v1\/objects$/.test(request)).length;
    const before = applies();
    await confirm("Apply");
    await confirm("Cancel");
    await tab.button("Discard my changes").click();
    expect(applies()).toBe(before);
    await tab.goTo("#/workloads/clock");
    await tab.button("Remove…").click();
    await confirm("Remove");
    await tab.sees("Removal of clock has succeeded");
    await tab.button("Recover").waitFor();
  });

  it("scaling a workload with a volume, and renaming that, say what becomes of the data, and ask", async () => {
    const file = (volume: string): string =>
      `command = "exec sleep 600"\ncpu = 0.05\nmemory = "32MiB"\nvolumes = [{ name = "${volume}", path = "data", size = "1MiB" }]\n`;
    const agree = () => dialog().getByLabel("I agree to what happens to these volumes").check();
    write({ "diary.toml": file("data") });
    await typed("aether run diary.toml");
    await tab.goTo("#/workloads/diary");
    await scale(2);
    await tab.sees("volume diary.1.data starts empty; the data is in diary.0.data", dialog());
    expect(await tab.barriers()).toEqual([]);
    expect(await typed("aether export workload/diary")).not.toContain("replicas = 2");
    await agree();
    await confirm("Scale");
    await tab.sees("Scaling of diary to 2 instances has succeeded");
    await tab.sees("2 of 2");

    write({ "diary.toml": file("pages") });
    await tab.goTo("#/create?kind=process");
    await choose("Open files", "diary.toml");
    await tab.sees("diary.toml, with 1 file");
    await tab.button("Show the plan").click();
    await tab.sees("volume diary.0.data is left unused", dialog());
    expect(await sameCommand()).toContain("--confirm-volume diary.0.data");
    await agree();
    await dialog().getByLabel("I agree to this").check();
    await confirm("Apply");
    await tab.sees("diary.0.pages");
    await typed("aether workload remove diary --purge --volumes --yes");
  });

  it("a folder is deployed as the command would, scaled, and released as a canary from an upload", async () => {
    const program = readFileSync(join(shell.folder, "fixtures/applications/shop/shop.mjs"), "utf8");
    const blueprint = `name = "shop"\n[deployment]\nhealthy_for = "1s"\n[[services]]\nname = "web"\nartifact = "./web"
      command = ["node", "shop.mjs"]\ncpu = 0.1\nmemory = "128MiB"\nenv_file = "web.env"\nenvironment = { RELEASE = "\${env:NUMBER}" }
      routes = [{ path = "/" }]\n`;
    const large = `${program}\n// ${randomBytes(2 ** 20).toString("hex")}\n`;
    write({
      "shop/blueprint.toml": `\uFEFF${blueprint.replaceAll("\n", "\r\n")}`,
      "shop/web.env": "FAULT=none\r\n",
      "shop/web/shop.mjs": program,
      "shop/web/.env": "PASSWORD=private",
      "shop.mjs": large,
    });
    await tab.goTo("#/create");
    await choose("Open a folder", "shop");
    await tab.sees("NUMBER} is not set");
    await field("NUMBER").fill("1");
    await tab.button("Show the plan").click();
    await tab.sees(/Adds the application shop · deploys release 1 of web.*FAULT = "none"/s, dialog());
    expect(await typed("aether artifact list")).not.toContain("web");
    const command = await sameCommand();
    await confirm("Apply");
    await tab.sees("serves", headingState());
    expect(command).not.toContain("NUMBER");
    expect(await typed(`cd shop && NUMBER=1 ${command}`)).toContain("no changes");

    await scale(2);
    await expect.poll(() => typed("aether app list"), { interval: 1_000, timeout: 60_000 }).toContain("2/2");
    await tab.goTo("#/artifacts?do=upload");
    await field("File").setInputFiles(join(shell.folder, "shop.mjs"));
    await field("Version").fill("2");
    expect(await sameCommand()).toBe("aether artifact upload shop.mjs --version 2");
    await confirm("Upload");
    await tab.sees(new RegExp(`shop:2.*${hash("sha256", large).slice(0, 12)}`), tab.page.getByRole("row"));
    expect(await tab.barriers()).toEqual([]);

    await tab.goTo("#/applications/shop");
    await tab.link("New release").click();
    await field("Program").fill("shop:3");
    await tab.sees("there is no artifact", tab.page.locator(".field", { has: field("Program") }));
    await field("Program").fill("shop:2");
    await field("Strategy").selectOption("canary");
    await field("Canary steps, in percent").fill("20, 60");
    await tab.button("Show the plan").click();
    await tab.sees("deploys release 2 of web", dialog());
    await confirm("Apply");
    await tab.sees("Stable 80% Candidate 20%");
  });

  it("a form makes two services; the one that waits for a secret leads to it; their logs are read together", async () => {
    const fill = async (group: string, answers: Readonly<Record<string, string>>): Promise<void> => {
      for (const [label, text] of Object.entries({ ...answers, "CPU cores": "0.05", Memory: "32MiB" }))
        await tab.page.getByRole("group", { name: group, exact: true }).getByLabel(label, { exact: true }).fill(text);
    };
    await tab.goTo("#/create");
    await field("Name").fill("till");
    await field("Program").fill("./absent.py");
    await tab.sees("Open files", tab.page.locator(".field", { has: field("Program") }));
    const Command = 'echo "open with $KEY"; exec sleep 600';
    await fill("Service", { Program: "", Command, Variables: "KEY=${secrets:till/key}", "Public host name": "" });
    await tab.button("Add a service").click();
    await fill("Service", { "Service name": "store", Command: "echo stocked; exec sleep 600", "Volume size": "8MiB" });
    await tab.button("Show the plan").click();
    await tab.sees(/Note:.*till\/key/, dialog());
    await confirm("Apply");
    await tab.sees(/till is deploying.*till\/key/, tab.page.locator(".callout"));
    await tab.link("Release 1 of till").click();
    await tab.sees("till/key", tab.region("Gate"));
    expect(await tab.barriers()).toEqual([]);
    await tab.link("till/key").click();
    await tab.button("Set a new value…").click();
    await field("Value").fill("sesame");
    await tab.confirm("Set a new value");

    await tab.find("logs till application", /^Logs till/);
    await tab.page.keyboard.press("Enter");
    for (const line of ["till-r1.0 open with sesame", "store.0 stocked"]) await tab.sees(line, tab.page.getByRole("log"));
    expect(await tab.barriers()).toEqual([]);
    await tab.find("shell store", /^Terminal till\/store/);
    await tab.find("scale store", /^Scale store/);
    expect(await tab.page.getByRole("option", { name: /^Scale/ }).count()).toBe(1);
    await tab.page.keyboard.press("Escape");
  });

  it("a file with an alert receiver is planned, and left to the command line", async () => {
    write({ "pager.toml": '[receivers.oncall]\ntype = "webhook"\nurl = "http://127.0.0.1:1/"\n' });
    await tab.goTo("#/create?kind=vm&as=file");
    await choose("Open files", "pager.toml");
    await tab.sees("pager.toml, with 1 file");
    await tab.button("Show the plan").click();
    await tab.sees(/Adds the receiver oncall.*only the command line applies/s, dialog());
    expect(await tab.button("Apply").count()).toBe(0);
    await confirm("Back");
    await tab.button("Discard my changes").click();
  });

  it("what git owns is changed by the patch that the page gives; drift is shown with its patch", async () => {
    const commit = "git -c user.name=Ann -c user.email=ann@example.org commit -qam";
    write({ "live/idle.toml": '# Kept.\nname = "idle"\ncommand = "exec sleep 600"\ncpu = 0.05\nmemory = "32MiB"\n' });
    await typed(`cd live && git init -qb main && git add . && ${commit} '${markup}' && aether git add "$PWD" --interval 1h`);
    await tab.goTo("#/workloads/idle");
    await tab.link("git source live").waitFor();
    await scale(2);
    await tab.sees("belongs to the owner git:live", dialog());
    await confirm("Cancel");
    await tab.link("Edit").click();
    await field("Memory").fill("48MiB");
    await tab.button("Show the plan").click();
    await tab.sees('+memory = "48MiB"', dialog());
    expect(await tab.button("Apply").count()).toBe(0);
    await download("live.patch");
    await typed(`cd live && git apply ../live.patch && grep -q Kept idle.toml && ${commit} More`);
    await confirm("Back");
    await tab.link("git source live").click();
    await tab.sees(markup, tab.region("Applied commit"));
    await tab.button("Sync now").click();
    await tab.sees(/More.*changes the workload idle/, tab.region("Applied commit"));
    await tab.button("Suspend…").click();
    await field("Reason, for the log").fill("an incident");
    await confirm("Suspend");
    await tab.sees("Suspended by admin: an incident");
    await typed("aether workload scale idle --instances 0 --detach");
    await tab.sees(/workload idle.*admin.*\+replicas = 0/s, tab.region("Drift"));
    expect(await tab.barriers()).toEqual([]);
    await tab.picture("git", 800);
    await tab.link("Git sources").click();
    await tab.sees(/live.*suspended.*1 object/, tab.page.getByRole("row"));

    await typed(`cd live && ${commit} Rewritten --amend`);
    await tab.link("live").click();
    await tab.button("Resume…").click();
    await confirm("Resume");
    await tab.sees("rewritten", tab.region("A commit waits for approval"));
    await tab.button("Approve…").click();
    await confirm("Approve");
    await tab.sees("Rewritten", tab.region("Applied commit"));
  });

  it("a tenant's person runs a program of their own from a dark phone", async () => {
    write({ "tick.sh": "#!/bin/sh\necho tick\nexec sleep 600\n" });
    await typed("aether node label n1 allow-unconfined-tenants=yes && aether tenant set team --kinds process");
    await typed("aether operator add ann --tenant team && aether context import ann*.pem --name ann");
    const link = await typed("aether --context ann dashboard --print 2>/dev/null");
    await tab.page.context().close();
    tab = await Tab.open(browser, link, { colorScheme: "dark", viewport: { width: 360, height: 740 }, hasTouch: true });
    await tab.page.locator("main h1").waitFor();
    await tab.goTo("#/create?kind=process");
    await tab.sees("The tenant team may run programs.");
    await field("Name").fill("tick");
    await choose("Choose a file as Program", "tick.sh");
    await field("CPU cores").fill("0.05");
    await field("Memory").fill("32MiB");
    expect(await tab.page.evaluate("document.documentElement.scrollWidth")).toBe(360);
    await tab.button("Show the plan").click();
    await tab.sees('+ tenant = "team"', dialog());
    expect(await tab.barriers()).toEqual([]);
    await confirm("Apply");
    await tab.sees("tick", tab.page.getByRole("log"));
    await tab.goTo("#/tenants");
    await tab.sees(/^team1.*process/, tab.page.getByRole("row"));
    await tab.goTo("#/nodes");
    await tab.sees("not open to you");
  });
});
