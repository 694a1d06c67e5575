/** A pipeline breaks the shop, an assistant proposes the fix, and a person approves it. The steps build on each other. */
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { startHook } from "@aether/node/internal/monitoring/alerts/testing/hook";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { clientOf } from "../base/context/api.ts";
import { exit } from "../base/terminal/failure.ts";
import { chromiumPath, openBrowser } from "../delivery/deploy/testing/browser.ts";
import { logInPipeline } from "../identity/pipeline/testing/pipeline.ts";
import { Tab } from "../monitoring/dashboard-page/testing/tab.ts";
import { Assistant } from "../sources/mcp/testing/assistant.ts";
import { compileCache } from "../testing/built-command.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { Operator } from "../testing/operator.ts";
import { withApi } from "../testing/with-api.ts";

const patiently = { timeout: 90_000, interval: 500 };
const storedSecret = "only-the-shop-knows-this";

const blueprint = (currency: string, volume = "data"): string => `name = "shop"
[[services]]
name = "web"
artifact = "./shop.mjs"
command = ["node", "shop.mjs"]
cpu = 0.1
memory = "128MiB"
environment = { CURRENCY = "${currency}", KEY = "\${secrets:shop/key}" }
volumes = [{ name = "${volume}", path = "data", size = "8MiB" }]
routes = [{ path = "/" }]
deployment = { healthy_for = "0s" }
`;

describe.skipIf(chromiumPath === undefined)("a team", { timeout: 240_000 }, () => {
  const operator = new Operator("team", clusterFileTemplate({ provider: "local", name: "team" }));
  const assistant = new Assistant();
  const assistantHome = join(operator.folder, "assistant");
  let hook: Awaited<ReturnType<typeof startHook>>;
  let pipeline: Awaited<ReturnType<typeof logInPipeline>>;
  let url: string;
  let id: string;

  const aether = async (line: string) => (await operator.succeed(...line.split(" "))).stdout;
  const runAsAssistant = (line: string) => operator.begin(line.split(" "), { AETHER_HOME: assistantHome }).ended;
  const readPrice = () => fetch(new URL("/price", url)).then((response) => response.text(), String);
  const findId = (text: string): string => /proposal approve (\w+)/.exec(text)?.[1] ?? expect.unreachable(text);

  function write(name: string, text: string): string {
    writeFileSync(join(operator.folder, name), text);
    return join(operator.folder, name);
  }

  beforeAll(async () => {
    hook = await startHook();
    expectExit(await operator.bootstrap(), exit.done);
    copyFileSync(join(import.meta.dirname, "testing/price-list.mjs"), join(operator.folder, "shop.mjs"));
    await aether(`secret set shop/key @${write("key", storedSecret)}`);
    await aether(`alert receiver set chat --type webhook --url ${hook.url} --group 1s`);
    url = /^http:\S+/m.exec(await aether(`deploy ${write("shop.toml", blueprint("USD"))}`))?.[0] ?? expect.unreachable();

    const accessFile = join(operator.folder, "assistant.pem");
    await aether(`operator add assistant --propose --program --file ${accessFile}`);
    expectExit(await runAsAssistant(`context import ${accessFile}`), exit.done);
    const env = { HOME: operator.folder, AETHER_HOME: "~/assistant", NODE_COMPILE_CACHE: compileCache };
    await assistant.start({ command: operator.node, args: [operator.command, "mcp"], env });
  }, 300_000);

  afterAll(async () => {
    await assistant.client.close();
    hook.close();
    await operator.dispose();
  }, 60_000);

  it("has a pipeline without a stored key, which deploys a bad setting", async () => {
    await expect.poll(readPrice, patiently).toBe("$5.00");
    pipeline = await logInPipeline(operator, "--app", "shop");
    expectExit(await pipeline.run("deploy", write("shop.toml", blueprint("EURO")), "--wait"), exit.done);
  });

  it("has an assistant, which finds the cause", async () => {
    const visitor = setInterval(() => void readPrice(), 300);
    onTestFinished(() => clearInterval(visitor));
    await expect.poll(() => assistant.read("why", { thing: "shop" }), patiently).toMatch(/CURRENCY.*ci\.9f3c2a1\.run-4711/s);
    await expect.poll(() => assistant.read("logs", { name: "shop/web" }), patiently).toMatch(/currency code.*EURO/);
  });

  it("shows the assistant the cluster, but no stored secret and nothing of its own computer", async () => {
    const answers = await Promise.all([
      assistant.read("changes", { from: "1h" }),
      assistant.read("rehearse"),
      assistant.read("list", { kind: "applications" }),
      assistant.read("show", { kind: "application", name: "shop" }),
      assistant.read("show", { kind: "file", name: "application/shop" }),
    ]);
    for (const answer of answers) expect.soft(answer).toContain("shop");
    expect(answers.join()).not.toContain(storedSecret);
    const planWith = (key: string) => assistant.read("plan", { text: `name = "a"\ncommand = ["true"]\n${key}` });
    await expect(planWith('environment.A = "${env:HOME}"')).rejects.toThrow("is not set");
    await expect(planWith(`files = [{ path = "a", source = "${operator.folder}/key" }]`)).rejects.toThrow("no such file");
    await expect(assistant.read("show", { kind: "node", name: "n9" })).rejects.toThrow("n9");
  });

  it("is notified of the assistant's proposal", async () => {
    const text = (await assistant.read("show", { kind: "file", name: "application/shop" })).replace(
      /(?<=CURRENCY = )"\(hidden\)"/,
      '"EUR"',
    );
    expect
      .soft((await assistant.read("plan", { text })).match(/\S+: .* -> .*/g))
      .toEqual(['services.web.environment.CURRENCY: "(hidden)" -> "(hidden, not compared)"']);
    id = findId(await assistant.read("propose", { text, reason: "The shop has no prices in EURO." }));
    await expect.poll(() => JSON.stringify(hook.received), patiently).toContain(`proposal ${id} of assistant`);
    expect(await assistant.read("health")).toContain(id);
  });

  it("lets no program approve, and the assistant's key change nothing", async () => {
    expectExit(await operator.run("mcp"), exit.rejected);
    for (const line of ["app scale shop/web --instances 0 --yes", "exec shop/web -- env"])
      expect.soft(await runAsAssistant(line), line).toMatchObject({ code: exit.rejected });
    const approveFrom = (home: string) => withApi(home, (api) => clientOf(api).proposals.approve(id, { body: {} }));
    await expect(approveFrom(assistantHome)).rejects.toMatchObject({ reason: "forbidden" });
    await expect(approveFrom(pipeline.env.AETHER_HOME)).rejects.toThrow("counts as a program");
  });

  it("has a person, who approves in the dashboard", async () => {
    const browser = (await openBrowser())!;
    onTestFinished(() => browser.close());
    const tab = await Tab.open(browser, (await aether("dashboard --print")).trim());
    await tab.link("Proposals").click();
    await tab.link(id).click();
    await tab.sees('+ services.web.environment.CURRENCY = "EUR"', tab.region("The cluster's plan"));
    await tab.sees("no prices in EURO", tab.region("The author's reason"));
    expect.soft(await tab.barriers()).toEqual([]);
    await tab.button("Approve…").click();
    await tab.confirm("Approve");
    await tab.sees(/Approved.* by admin/);
    expect(tab.faults).toEqual([]);
    await expect.poll(readPrice, patiently).toBe("€5.00");
  });

  it("finds all three in the audit", async () => {
    const log = await aether("events --since 1h --limit 1000");
    expect.soft(log).toMatch(/operator:ci\.9f3c2a1\.run-4711\S+ +(?:.*\n {20,})*DeploymentRequested web\.2/);
    expect(log).toMatch(new RegExp(`viewer:assistant +ProposalSubmitted ${id}`));
    expect(log).toMatch(new RegExp(`operator:admin +ProposalApproved ${id} +author=assistant`));
  });

  it("proposes and approves by command too, where data needs consent and a rival becomes stale", async () => {
    const propose = async (text: string, flags = ""): Promise<string> => {
      const ended = await runAsAssistant(`proposal create ${write("shop.toml", text)} --reason because ${flags}`.trim());
      return findId(ended.stdout + ended.stderr);
    };
    await expect.poll(() => aether("app deployment show web.3"), patiently).toContain("completed");
    const moving = await propose(blueprint("GBP", "other"));
    const rival = await propose(blueprint("CHF"));
    await expect(aether(`proposal approve ${moving} --yes`)).rejects.toThrow(/left unused.*--confirm-volume/s);
    await aether(`proposal approve ${moving} --yes --confirm-volume web.0.data`);
    await expect.poll(readPrice, patiently).toBe("£5.00");
    await expect(aether(`proposal approve ${rival} --yes`)).rejects.toThrow("is stale");
    expectExit(await runAsAssistant(`proposal reject ${rival}`), exit.done);
    expect(await aether("proposal list --all")).toMatch(new RegExp(`${rival} +rejected.*${moving} +approved`, "s"));
    const copy = await propose(
      blueprint("GBP", "other").replace('{ path = "/" }', '{ path = "/${env:app.name}" }'),
      "--name shop-copy",
    );
    await expect(aether(`proposal approve ${copy} --yes`)).rejects.toThrow(/would share the secret shop\/key.*--confirm-copy/s);
    write("shop.mjs", "// Another program.");
    await expect(propose(blueprint("GBP", "other"))).rejects.toThrow("a proposal uploads nothing");
  });

  it("cannot propose an empty password by a variable that is not set", async () => {
    const db = { image: `127.0.0.1:1/db@sha256:${"a".repeat(64)}`, environment: { DB_PASSWORD: "${DB_PASS}" } };
    const file = write("compose.yaml", JSON.stringify({ name: "store", services: { db } }));
    const ended = await runAsAssistant(`proposal create ${file} --reason because`);
    expectExit(ended, exit.usage);
    expect(ended.stderr).toContain("uses a variable that is not set");
  });
});
