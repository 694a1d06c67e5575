/** Where a failure shows: in the commands, in Chromium and at the forge, on a real cluster of one. The steps build on each other. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { FakeForge } from "@aether/node/internal/sources/git/testing/fake-forge";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { Tab } from "./testing/tab.ts";

const shell = new PageShell();
const upstream = new Upstream(join(shell.folder, "served/ops/fleet"));
const forge = new FakeForge("forge-token");
const server = await serveGit(join(shell.folder, "served"), { user: "aether", token: "forge-token", before: forge.take });
const patiently = { timeout: 60_000, interval: 500 };
const broken = join(shell.folder, "broken");
let browser: Browser;
let tab: Tab;

async function typed(line: string, expectedCode: number = exit.done): Promise<string> {
  const { code, printed } = await shell.run(`${line} 2>&1`);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(expectedCode);
  return printed.join("\n");
}

const blueprint = (webCommand: string, more = ""): string => `name = "blog"
[deployment]
healthy_for = "2s"
[[services]]
name = "web"
command = ${JSON.stringify(webCommand)}
cpu = 0.05
memory = "32MiB"
environment = { KEY = "\${secrets:key}" }
${more}
[[services]]
name = "db"
command = "while ! [ -e ${broken} ]; do sleep 0.5; done; echo 'FATAL: the data files are damaged'; exit 1"
cpu = 0.05
memory = "32MiB"
volumes = [{ name = "data", path = "data", size = "1MiB" }]
`;

describe.skipIf(chromiumPath === undefined)("a failure", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    shell.runMs = 240_000;
    await typed("sed 's/size = 3/size = 1/' fixtures/clusters/start.toml > one.toml && aether cluster bootstrap one.toml");
    await typed("printf planted-value | aether secret set key - && printf forge-token > token");
    upstream.commit("Begin", { "blueprint.toml": blueprint("exec sleep 600"), "package.json": '{ "name": "blog" }' });
    await typed(`aether git add ${server.url}ops/fleet --ref HEAD --token @token --forge github --forge-logs on`);
    browser = (await openBrowser())!;
    tab = await Tab.open(browser, await typed("{ aether dashboard --print 2>/dev/null; }"));
  }, 300_000);

  afterEach(() => expect(tab.faults).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    await server.close();
    await shell.dispose();
  });

  it("of a release shows its last lines, without the secret, wherever a person looks", async () => {
    const line = "error: <b>db</b> refuses the key ***";
    const crashing = blueprint('echo starting; echo "error: <b>db</b> refuses the key $KEY" >&2; exit 1');
    const commit = upstream.commit("Break the site", { "blueprint.toml": crashing });
    const synced = await typed("aether git sync", exit.failed);
    expect(synced).toContain(`| ${line}`);
    expect(await typed(/aether logs .*/.exec(synced)![0])).toContain("refuses the key planted-value");
    for (const command of ["git status", "app deployment show web.2"]) expect(await typed(`aether ${command}`)).toContain(line);
    await expect.poll(() => forge.descriptions.get(commit), patiently).toMatch(/^web-r2.0 failed: .*refuses the key \*\*\*$/);
    expect(await typed("aether events -o json")).toMatch(/^(?![^]*planted)[^]*PlacementLinesKept/);

    await tab.goTo("#/git/fleet");
    await tab.sees(line, tab.page.getByRole("log"));
    expect(await tab.barriers()).toEqual([]);
    await tab.goTo("#/deployments/web.2");
    await tab.sees("The service went back to release 1.");
    await tab.sees(line, tab.page.getByRole("log"));
    expect(await tab.barriers()).toEqual([]);
  });

  it("to become healthy shows what the program printed before it was stopped", async () => {
    const checked = 'health = { command = ["false"], grace = "10m" }\ndeployment = { healthy_within = "4s" }';
    upstream.commit("Hang", { "blueprint.toml": blueprint("echo waiting for the queue; exec sleep 600", checked) });
    expect(await typed("aether git sync", exit.failed)).toContain("| waiting for the queue");
  });

  it("is not invited by scaling a database: the command and the dialog say what starts empty", async () => {
    const warning = "volume blog/db.1.data starts empty; the data is in blog/db.0.data";
    await typed("aether git suspend fleet --reason scaling");
    await tab.goTo("#/applications/blog");
    await tab.page.getByRole("row", { name: /^db / }).getByRole("button", { name: "Scale…" }).click();
    await tab.page.getByLabel("Instances", { exact: true }).fill("2");
    await tab.sees(warning, tab.page.getByRole("dialog"));
    await tab.page.keyboard.press("Escape");
    expect(await typed("aether app scale db --instances 2 --confirm-volume db.1.data --detach")).toContain(warning);
  });

  it("of a database makes its application failing", async () => {
    writeFileSync(broken, "");
    await expect.poll(() => typed("aether app show blog"), patiently).toMatch(/db +failing[^]*\| FATAL: the data files/);
    await tab.sees(/db is failing: db\.\d keeps crashing: exited with code 1/);
    await tab.sees("failing", tab.page.locator(".heading > .status"));
    await tab.sees("FATAL: the data files are damaged", tab.page.getByRole("log"));
    await tab.sees(/because blog\/db\.\d on n1 keeps crashing: exited with code 1/, tab.region("Why"));
    expect(await tab.barriers()).toEqual([]);
    await tab.keep("failing");
  });
});
