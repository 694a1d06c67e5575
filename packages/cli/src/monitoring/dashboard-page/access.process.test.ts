/** Who gets into the dashboard and into instances, in Chromium on one real cluster with two tenants and a real OpenID Connect provider. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SessionAnswer } from "@aether/core/internal/identity/dashboard-login/protocol";
import { fillPath, pathPattern } from "@aether/core/internal/kernel/route";
import type { Found } from "@aether/core/internal/monitoring/overview/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { startProvider, type RealProvider } from "@aether/node/internal/identity/login/testing/real-provider";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { chromiumPath, openBrowser } from "../../delivery/deploy/testing/browser.ts";
import { PageShell } from "../../testing/page-shell.ts";
import { foreignRequests } from "./testing/foreign-requests.ts";
import { Tab } from "./testing/tab.ts";

const markup = "<img src=x onerror=alert(1)>";
/** The names of all that is not the tenant shop's. */
const foreign = /ledger|vault|bank|books|combination|rival/;
const soon = { timeout: 90_000, interval: 300 };
const shell = Object.assign(new PageShell(), { runMs: 400_000 });
let [browser, provider, tab, origins] = [] as unknown as [Browser, RealProvider, Tab, string[]];

async function typed(line: string): Promise<string> {
  const { code, printed } = await shell.run(line);
  expect(code, `${line}\n${printed.join("\n")}`).toBe(0);
  return printed.join("\n");
}
const json = async <A>(line: string): Promise<A> => JSON.parse(await typed(`${line} -o json 2>/dev/null`)) as A;

/** One member, until the last story needs three. */
const clusterFile = `[cluster]\nname = "local"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n[raft]\nelection_ticks = 60\n`;
const idle = 'command = ["sleep", "infinity"]\ncpu = 0.1\nmemory = "64MiB"\n';
const workloadFile = (name: string, tenant: string): string =>
  `name = "${name}"\ntenant = "${tenant}"\n${idle}volumes = [{ name = "data", path = "data", size = "16MiB" }]\n`;

async function logIn(subject: string, address = `${origins[0]}/`): Promise<Tab> {
  const own = await Tab.open(browser, address, { ignoreHTTPSErrors: true });
  await own.button("Sign in at 127.0.0.1").click();
  await own.page.locator("[name=login]").fill(subject);
  await own.page.locator("[name=password]").fill("any");
  await own.button("Sign-in").click();
  await own.button("Continue").click();
  await own.page.waitForURL(`${origins[0]}/**`);
  return own;
}

const tokenOf = (own: Tab): Promise<string> => own.page.evaluate('localStorage.getItem("aether-token")');

async function linkedToken(flags = ""): Promise<string> {
  const [, origin, code] = /(\S+)\/#code=(\S+)/.exec(await typed(`aether dashboard --print ${flags}`))!;
  const answer = await fetch(`${origin}/session`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ code }),
  });
  return ((await answer.json()) as { token: string }).token;
}

/** `line` is "METHOD PATH". */
async function ask<A = { message: string }>(token: string, line: string, body?: object): Promise<A & { status: number }> {
  const [method = "", path] = line.split(" ");
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const answer = await fetch(origins[0]! + path, { method, headers, body: body === undefined ? null : JSON.stringify(body) });
  return { ...((await answer.json()) as A), status: answer.status };
}

describe.skipIf(chromiumPath === undefined)("access to the dashboard", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    const person = (name: string, group: string) => ({ email: `${name}@example.org`, email_verified: true, groups: [group] });
    provider = await startProvider({ bob: person("bob", "sellers"), eve: person("eve", "guests") });
    const files = {
      "one.toml": clusterFile,
      "provider.pem": provider.ca,
      "till.toml": workloadFile("till", "shop"),
      "ledger.toml": workloadFile("ledger", "rival"),
      "bank.toml": `name = "bank"\ntenant = "rival"\n[deployment]\nhealthy_for = "1s"\n[[services]]\nname = "vault"\n${idle}`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(shell.folder, name), text);
    await typed("aether cluster bootstrap one.toml && aether node label n1 allow-unconfined-tenants=yes");
    await typed("aether tenant set shop --kinds process && aether tenant set rival --kinds process");
    await Promise.all(["aether run till.toml", "aether run ledger.toml", "aether deploy bank.toml"].map(typed));
    browser = (await openBrowser())!;
  }, 900_000);

  afterEach(() => expect(tab.faults.splice(0)).toEqual([]));

  afterAll(async () => {
    await browser?.close();
    provider?.close();
    if (existsSync(shell.folder)) await shell.dispose();
  });

  it("somebody without a terminal logs in at the provider, and arrives where they wanted to go", async () => {
    const settings = `--issuer ${provider.issuer} --client-id aether --ca provider.pem --grant operator@shop=sellers`;
    origins = (await json<{ dashboard: string[] }>(`aether operator oidc set ${settings} --dashboard`)).dashboard;
    await expect.poll(async () => (await fetch(origins[0]!)).ok, soon).toBe(true);
    tab = await logIn("bob", `${origins[0]}/#/workloads/till`);
    await tab.sees(/bob\+[0-9a-f]{10}@shop/, tab.page.getByRole("banner"));
    await tab.sees("till.0", tab.region("Instances"));
    expect(tab.page.url()).toBe(`${origins[0]}/#/workloads/till`);
  });

  it("nobody gets in without a granted group, or by a login that another has begun", async () => {
    const eve = await logIn("eve");
    onTestFinished(() => eve.page.context().close());
    await eve.sees('No group of eve@example.org has a role in this cluster; groups seen: "guests"');
    expect(await eve.barriers()).toEqual([]);
    const headers = { origin: origins[0]!, "content-type": "application/json" };
    const begun = (await (await fetch(`${origins[0]}/session/login`, { method: "POST", headers, body: "{}" })).json()) as {
      url: string;
    };
    const callback = await provider.browse(begun.url, "bob", true);
    await eve.page.goto(callback);
    await eve.sees("This tab did not begin that login");
    const body = JSON.stringify({ code: new URL(callback).searchParams.get("code"), verifier: "v".repeat(43) });
    expect((await fetch(`${origins[0]}/session/callback`, { method: "POST", headers, body })).status).toBe(401);
  });

  it("a tenant's person finds nothing of others in any view, the search or the stream, and meets no refusal", async () => {
    await typed(
      "echo 1234 | aether secret set tenants/rival/combination - && aether artifact upload till.toml --name books@rival",
    );
    await tab.goTo("#/");
    await typed("aether workload restart ledger && aether workload restart till");
    await tab.sees(/till.*restart/, tab.region("Newest events"));
    const views = await tab.page
      .getByRole("navigation", { name: "Views" })
      .getByRole("link")
      .evaluateAll((links) => links.map((link) => (link as unknown as { hash: string }).hash));
    expect([views.includes("#/workloads"), views.includes("#/nodes")]).toEqual([true, false]);
    for (const view of [...views, "#/workloads/till"]) {
      await tab.goTo(view);
      expect(await tab.page.locator("body").innerText(), view).not.toMatch(
        new RegExp(`${foreign.source}|not open to you|may not`),
      );
    }
    await tab.goTo("#/workloads/ledger");
    await tab.sees("There is no workload ledger");
    const token = await tokenOf(tab);
    const overview = await ask(token, "GET /v1/overview");
    expect(overview).toMatchObject({ nodes: [], members: [] });
    expect(JSON.stringify([overview, await ask(token, "GET /v1/events/search?limit=200")])).not.toMatch(foreign);
    expect(await ask(token, "GET /v1/overview?at=5")).toMatchObject({ status: 403 });
  });

  it("a terminal is loaded when it is opened, follows the window, shows colours and markup as text, and lets the keyboard out", async () => {
    await tab.goTo("#/workloads/till");
    expect(tab.requests.filter((request) => /xterm|novnc/.test(request))).toEqual([]);
    await tab.link("Terminal").click();
    await tab.sees("Connected to till.0");
    const rows = tab.page.locator(".xterm-rows > div");
    await tab.page.keyboard.type(`printf '\\033[38;2;255;200;0mgr%sn\\033[0m\\n' 'ü'; echo '${markup}'$((6*7))\n`);
    await tab.sees(`${markup}42`, rows);
    const coloured = '[...document.querySelectorAll(".xterm-rows span")].find((span) => span.textContent === "grün")';
    expect(await tab.page.evaluate(`getComputedStyle(${coloured}).color`)).toBe("rgb(255, 200, 0)");
    // More than the window of a stream.
    await tab.page.keyboard.type("seq 120000; echo counted$?\n");
    await tab.sees("counted0", rows);
    const before = await rows.count();
    await tab.page.setViewportSize({ width: 1_280, height: 1_000 });
    await expect.poll(() => rows.count(), soon).toBeGreaterThan(before);
    await tab.page.keyboard.type(`until stty size | grep '^${await rows.count()} '; do sleep 1; done; echo resized$?\n`);
    await tab.sees("resized0", rows);
    expect(await tab.barriers()).toEqual([]);
    await tab.page.keyboard.press("Control+F6");
    await tab.page.keyboard.press("Enter");
    await tab.sees("resized0", tab.page.locator(".xterm-accessibility"));
    await tab.page.locator(".xterm").click();
    await tab.page.keyboard.type(`cd data; mkdir 'a folder'; touch '${markup}'; exit 3\n`);
    await tab.sees("The shell has ended, with exit code 3");
    expect(await typed("aether workload history till")).toMatch(
      /shell in till\.0 on n\d, by bob\+\w+@shop\s+from\s+127\.0\.0\.1/,
    );
  });

  it("files are listed, uploaded, replaced only on request, and downloaded as they were", async () => {
    await tab.link("Files").click();
    await tab.link("data/").click();
    await tab.sees(markup, tab.page.getByRole("rowheader"));
    await tab.link("a folder/").click();
    await tab.sees("This folder is empty");
    const name = `-${"ä long name ".repeat(10)}.bin`;
    const buffer = randomBytes(1_500_001);
    const choose = (bytes: Buffer) =>
      tab.page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: bytes });
    await choose(Buffer.from("first"));
    await tab.sees("5 B", tab.page.getByRole("cell"));
    await choose(buffer);
    await tab.button("Replace").click();
    await tab.sees("1.4 MiB", tab.page.getByRole("cell"));
    const [saved] = await Promise.all([
      tab.page.waitForEvent("download"),
      tab.page.getByRole("button", { name: /^Download/ }).click(),
    ]);
    expect(readFileSync(await saved.path()).equals(buffer)).toBe(true);
    expect(await tab.barriers()).toEqual([]);
    await tab.goTo("#/files/till?path=nowhere");
    await tab.sees("nowhere", tab.page.getByRole("alert"));

    await typed("aether workload stop till");
    await tab.sees("only its volumes can be downloaded");
    const [archive] = await Promise.all([tab.page.waitForEvent("download"), tab.button("Download data").click()]);
    expect([archive.suggestedFilename(), await typed(`tar -tf ${await archive.path()}`)]).toEqual([
      "data.tar",
      expect.stringContaining(markup),
    ]);
  });

  it("the member refuses each action to a viewer, and to the people of another tenant", async () => {
    const admin = await linkedToken();
    const viewer = await linkedToken("--role viewer");
    const bob = await tokenOf(tab);
    const [all, ofViewer, ofBob] = await Promise.all(
      [admin, viewer, bob].map(async (token) => (await ask<SessionAnswer>(token, "GET /session")).routes),
    );
    const isAction = (line: string): boolean => /^(?!GET|POST \/v1\/(objects\/plan|stakes))|\/patch$/.test(line);
    expect([all!.filter(isAction).length > 60, ofViewer!.filter(isAction)]).toEqual([true, []]);
    for (const [token, lines] of [
      [viewer, all!.filter(isAction)],
      [bob, all!.filter((line) => !ofBob!.includes(line))],
    ] as const)
      for (const line of lines) {
        const filled = fillPath(line, () => "ledger");
        expect.soft((await ask(token, filled, line.startsWith("GET") ? undefined : {})).status, line).toBe(403);
      }

    await typed("git init -q -b main repo && git -C repo -c user.name=a -c user.email=a@b commit -q --allow-empty -m a");
    await typed("aether volume create strongbox --size 16MiB --tenant rival");
    await typed("aether git add ./repo --name rivals-repo --tenant rival --detach");
    const { spec, instances, volumes } = await ask<WorkloadShown>(admin, "GET /v1/workloads/ledger");
    const placement = instances[0]!.placement;
    const volume = volumes[0]!.id;
    // With one node the migration fails, but it is an operation.
    expect
      .soft(await ask(admin, "PUT /v1/volume-migrations/0123abcf", { volume }))
      .toEqual(expect.objectContaining({ status: 200 }));
    const snapshot = () => ask(admin, `POST /v1/volumes/${volume}/jobs`, { task: { kind: "snapshot", name: "own" } });
    await expect.poll(snapshot, soon).toEqual(expect.objectContaining({ status: 200 }));
    const { jobs } = await ask<{ jobs: { id: string }[] }>(admin, "GET /v1/volume-jobs");
    const { index } = await ask<{ index: number }>(admin, "GET /v1/operations");
    const { spec: bank } = await ask<{ spec: { services: object[] } }>(admin, "GET /v1/objects/application/bank");
    const requests = foreignRequests({
      spec,
      placement,
      volume,
      job: jobs[0]!.id,
      operation: "0123abcf",
      services: bank.services,
    });
    const untried = ofBob!.filter((line) => isAction(line) && !requests.some(([tried]) => pathPattern(line).test(tried)));
    // What these name is the caller's own.
    expect
      .soft(untried.toSorted())
      .toEqual([
        "POST /v1/artifacts/{digest}/upload",
        "POST /v1/files/plan",
        "PUT /v1/artifacts/{digest}/bytes",
        "PUT /v1/secrets/{name...}",
      ]);
    for (const [line, body] of requests)
      expect.soft((await ask(bob, line, body)).message, line).toMatch(/^(there is )?no |is taken|only for tenant/);
    const { name } = await ask<SessionAnswer>(bob, "GET /session");
    const { entries } = await ask<Found>(admin, `GET /v1/events/search?actor=${encodeURIComponent(name)}&limit=200`);
    expect.soft(entries.filter((entry) => entry.index > index && entry.events.length > 0)).toEqual([]);

    const dial = (token: string) => new WebSocket(`${origins[0]}/v1/workloads/ledger/exec`, ["aether", `bearer.${token}`]);
    await expect(once(dial(viewer), "open")).rejects.toThrow("403");
    for (const request of [
      { t: "exec", command: [] },
      { t: "download", path: "." },
      { t: "upload", path: ".", name: "a" },
      { t: "console" },
    ]) {
      const socket = dial(bob).once("open", () => socket.send(JSON.stringify({ ...request, placement })));
      expect(JSON.parse(String((await once(socket, "message"))[0]))).toMatchObject({ t: "fault", reason: "not_found" });
    }
  });

  it("signing out ends every session of that browser, and no other", async () => {
    const makeLink = async (flags: string) => /\S+#code=\S+/.exec(await typed(`aether dashboard --print ${flags}`))![0];
    const older = await Tab.open(browser, await makeLink(""));
    onTestFinished(() => older.page.context().close());
    await older.button("Sign out").waitFor();
    const tokens = [await tokenOf(older), await linkedToken()];
    const newer = await older.page.context().newPage();
    await newer.goto(await makeLink("--role viewer"));
    await newer.getByRole("button", { name: "Sign out" }).click();
    await newer.getByText("You have signed out").waitFor();
    expect(await Promise.all(tokens.map((token) => ask(token, "GET /session")))).toMatchObject([
      { status: 401 },
      { status: 200 },
    ]);
    await older.sees("Your session has ended");
  });

  it("the page is reloaded while its member hangs, and when it is dead; signing out there ends the login", async () => {
    await tab.goTo("#/workloads");
    await typed("aether cluster scale --members 3");
    // A page knows the members that there were when it was loaded.
    await tab.page.reload();
    await tab.link("till").waitFor();
    await tab.page.evaluate("navigator.serviceWorker.ready.then(() => null)");
    const home = /Live from (\S+)/.exec(await tab.page.getByRole("banner").innerText())![1]!;
    const { members } = await json<{ members: { name: string; pid: number }[] }>("aether cluster status");
    for (const signal of ["SIGSTOP", "SIGKILL"] as const) {
      process.kill(members.find(({ name }) => name === home)!.pid, signal);
      const page = await tab.page.reload();
      expect(page?.headers()["content-security-policy"]).toContain("require-trusted-types-for");
      await tab.sees(new RegExp(`Live from (?!${home})`), tab.page.getByRole("banner"));
      await tab.link("till").waitFor();
    }
    expect(await typed("aether operator list")).toContain("bob@example.org");
    await tab.button("Sign out").click();
    await tab.sees("You have signed out");
    expect(await typed("aether operator list")).not.toContain("bob@example.org");
    // The provider still knows the browser, and sends it back to the dead member's address.
    await tab.button("Sign in at 127.0.0.1").click();
    await tab.button("Continue").click();
    await tab.link("till").waitFor();
  });
});
