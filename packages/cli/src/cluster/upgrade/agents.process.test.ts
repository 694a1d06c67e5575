/** Agents go to a later release, good and bad, while their node serves. The tests build on each other. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { asTestUser } from "@aether/node/internal/testing/workload-user";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { askAgent } from "@aether/node/internal/agent/control";
import { hasStandIn } from "@aether/node/internal/agent/delivery/dns/stand-in";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { ReleaseFolder } from "@aether/node/internal/cluster/upgrade/folder";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import type { NodesAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Load } from "../../delivery/deploy/testing/load.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

const root = join(import.meta.dirname, "../../../../..");
const next = "91.0.0";
const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[backup]\nenabled = false\n';
const operator = new Operator("agents", `${cluster}[members]\nagents = true\nentrances = false\n`);
const dataDir = join(operator.clusterFolder, "agents/a1/data");
const faultFile = join(operator.folder, "fault");
const slowly = { timeout: 60_000, interval: 100 };

/** The new agent passes its self-test, and then has the fault that the file names. */
const agentFirst = `if (!process.argv.includes("--help")) {
  const fault = process.getBuiltinModule("fs").readFileSync(${JSON.stringify(faultFile)}, "utf8");
  if (fault === "crashes") throw new Error("a broken agent");
  if (fault === "hangs") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100_000), process.exit(1);
  if (fault === "never connects") process.getBuiltinModule("tls").TLSSocket.prototype.connect = function () { return this; };
}`;

const blueprint = `name = "shop"
deployment = { strategy = "rolling", healthy_for = "0s", hold = "0s", observe = "0s", evaluate_every = "200ms", min_requests = 0 }
[[services]]
name = "web"
command = ${JSON.stringify([process.execPath, join(root, "fixtures/applications/shop/shop.mjs")])}
instances = 1
cpu = 0.1
memory = "128MiB"
environment = { RELEASE = "1" }
health = { path = "/up", interval = "1s", timeout = "20s", failures = 30 }
routes = [{ host = "web.test" }]`;

/** Asks its node's resolver and the address of a service, and notes each answer. */
const clientScript = `import { appendFileSync } from "node:fs";
import { Resolver } from "node:dns/promises";
const resolver = new Resolver({ timeout: 3000, tries: 2 });
resolver.setServers([process.env.AETHER_DNS]);
for (;; await new Promise((resume) => setTimeout(resume, 50))) {
  const page = fetch(\`http://\${process.env.AETHER_SERVICE_WEB_ADDRESS}/up\`).then((answer) => answer.text());
  const asked = [resolver.resolve4("web.service.aether"), page];
  appendFileSync("answers", (await Promise.all(asked).then(() => "ok", (error) => \`\${new Date().toISOString()} \${error}\`)) + "\\n");
}`;

async function typed(...words: readonly string[]): Promise<string> {
  const ended = await operator.run(...words);
  expectExit(ended, exit.done);
  return ended.stdout;
}
function written(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}
const linesOf = (workload: string, file: string): readonly string[] =>
  globSync(join(dataDir, `tasks/${workload}.*/work/${file}`)).flatMap((path) => readFileSync(path, "utf8").trim().split("\n"));
const agentVersions = async () =>
  (await operator.json<NodesAnswer>("node", "list")).nodes.map(({ name, agent }) => `${name} ${agent?.version}`).toSorted();
const processOf = (registry: "instances" | "agent-instances", node: string) =>
  operator.instances(registry).find(({ name }) => name === node)!.process!;

describe("aether cluster upgrade, for agents", { timeout: 300_000 }, () => {
  let [bundle, load]: [string, Load?] = [""];
  const upgrade = (fault: string) => {
    writeFileSync(faultFile, fault);
    return operator.begin(["cluster", "upgrade", "--yes", "--to", bundle]);
  };
  const runOnCanary = (name: string, keys: string) =>
    typed("run", written(`${name}.toml`, `${keys}\ncpu = 0.1\nmemory = "128MiB"\n[constraints]\nnodes = ["a1"]`));
  const notesItsStarts = 'command = "echo $$ >>starts; exec sleep 900"';
  const expectNoRestart = (workload: string): void => {
    const [pid, ...later] = linesOf(workload, "starts");
    expect([readFileSync(`/proc/${pid}/cmdline`, "utf8"), later]).toEqual(["sleep\u0000900\u0000", []]);
  };

  beforeAll(async () => {
    expectExit(await operator.bootstrap(), exit.done);
    await typed("cluster", "scale", "--agents", "1");
    await runOnCanary("keeper", notesItsStarts);
    bundle = (await makeTestBundle(operator.folder, next, { agentFirst })).file;
  }, 300_000);
  afterAll(async () => {
    await load?.end();
    await operator.dispose();
  });

  it("stops at an agent that crashes, which returns to its old version", async () => {
    const ended = await upgrade("crashes").ended;
    expectExit(ended, exit.failed);
    expect(ended.stderr).toMatch(/a1.*a broken agent/);
    expect(await agentVersions()).toEqual([`a1 ${version}`, `n1 ${version}`]);
    const operations = await typed("operation", "list");
    expect(operations).toMatch(/agent-upgrade.*rolled.back/);
    // The table cuts its last column.
    expect(await typed("operation", "list", "-o", "json")).toContain(`agents fetch ${next}`);
    expect(await typed("cluster", "status")).toContain(`not at version ${next}: 2 of 2 agents`);
    expectNoRestart("keeper");
  });

  it("brings the old version back after a power cut in the trial, with no member in reach", async () => {
    const running = upgrade("hangs");
    const releases = new ReleaseFolder(dataDir);
    await expect.poll(async () => (await releases.selection()).trial?.child, slowly).toBeDefined();
    const member = processOf("instances", "n1");
    const supervisor = processOf("agent-instances", "a1");
    const { child } = (await releases.selection()).trial!;
    for (const one of [supervisor, child!]) if (signalProcess(one, "SIGKILL")) await awaitEnd(one, 10_000);
    process.kill(member.pid, "SIGSTOP");
    onTestFinished(() => void process.kill(member.pid, "SIGCONT"));
    const booted = spawn(process.execPath, [join(root, "packages/node/dist/aetherd.js"), "agent", "--data-dir", dataDir], {
      env: { ...process.env, ...asTestUser },
    });
    onTestFinished(() => void booted.kill("SIGKILL"));
    await expect.poll(() => askAgent(dataDir, { t: "status" }), slowly).toMatchObject({ version, member: null, workloads: 1 });
    booted.kill();
    await once(booted, "exit");
    process.kill(member.pid, "SIGCONT");
    await typed("cluster", "start");
    const ended = await running.ended;
    expectExit(ended, exit.failed);
    expect(ended.stderr).toContain("its machine restarted, during its trial");
    expectNoRestart("keeper");
  });

  it("brings it back in time for the lease when the new agent never connects", async () => {
    const port = await freePort();
    const ports = ["--http-port", String(port), "--https-port", String(await freePort())];
    await typed("ingress", "open", "a1", "--address", "127.0.0.1", ...ports, "--proxy", "builtin");
    await typed("deploy", written("shop.toml", blueprint));
    await runOnCanary("single", `${notesItsStarts}\nsingleton = true\nwhen_cut_off = "stop"`);
    await runOnCanary(
      "client",
      `command = ${JSON.stringify([process.execPath, written("client.mjs", clientScript)])}\nuses = ["web"]`,
    );
    await expect.poll(() => linesOf("client", "answers"), slowly).toContain("ok");
    load = new Load("web", [{ node: "a1", proxy: "builtin", port }], { perSecond: 10, longMs: 1_000 });
    const ended = await upgrade("never connects").ended;
    expectExit(ended, exit.failed);
    expect(ended.stderr).toContain("the cluster has not heard it for 10 s");
    expect(ended.stderr.match(/a1: .*trying again/g)).toHaveLength(2);
    expectNoRestart("single");
  });

  it("takes all agents to a good release, in their processes, also when the command is gone", async () => {
    const running = upgrade("none");
    await expect.poll(async () => (await new ReleaseFolder(dataDir).selection()).trial, slowly).not.toBeNull();
    running.process.kill("SIGKILL");
    await expect.poll(agentVersions, { timeout: 120_000, interval: 2_000 }).toEqual([`a1 ${next}`, `n1 ${next}`]);
    expectExit(await upgrade("none").ended, exit.done);
    expect(await askAgent(dataDir, { t: "status" })).toMatchObject({
      version: next,
      pid: processOf("agent-instances", "a1").pid,
    });
    expect(await typed("cluster", "status")).not.toContain("not at version");
    expect(hasStandIn(dataDir)).toBe(false);
  });

  it("has lost no request and no name, and has restarted no workload", async () => {
    const exchanges = (await load?.end()) ?? [];
    const answers = linesOf("client", "answers");
    expect([exchanges.length, answers.length].every((count) => count > 50)).toBe(true);
    expect(exchanges.filter(({ lost }) => lost !== undefined)).toEqual([]);
    expect(answers.slice(answers.indexOf("ok")).filter((answer) => answer !== "ok")).toEqual([]);
    for (const workload of ["keeper", "single"]) expectNoRestart(workload);
    // The new agent ends what an earlier program of its process has started.
    for (const workload of ["single", "client"]) await typed("workload", "remove", workload, "--yes");
  });

  it("keeps the release when the installed agent is started again, and goes back on request", async () => {
    const agent = processOf("agent-instances", "a1");
    if (signalProcess(agent, "SIGKILL")) await awaitEnd(agent, 10_000);
    await typed("cluster", "start");
    await expect.poll(() => askAgent(dataDir, { t: "status" }), slowly).toMatchObject({ version: next, lease: true });
    await typed("cluster", "upgrade", "--yes", "--back");
    expect(await agentVersions()).toEqual([`a1 ${version}`, `n1 ${version}`]);
    expectNoRestart("keeper");
  });
});
