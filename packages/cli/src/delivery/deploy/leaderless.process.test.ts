/** docs/concepts/without-members.md on a real cluster: two members die under a client, then the third. The rest lives through day 8. */
import { spawnSync } from "node:child_process";
import { globSync, rmSync, writeFileSync } from "node:fs";
import { request as requestSecurely } from "node:https";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, it } from "vitest";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { ProxyFolder } from "@aether/node/internal/agent/helper-process/proxy-folder";
import { get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { runPath } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { signalGroup } from "@aether/node/internal/agent/workloads/runtime/processes";
import { textIn } from "@aether/system/internal/read-or-empty";
import { ShiftedClock } from "../../testing/shifted-clock.ts";
import { Site } from "./testing/site.ts";

const site = new Site(200);
const { operator } = site;
const patiently = { timeout: 90_000, interval: 200 };
const host = "till.test";
const inFolder = (name: string): string => join(operator.folder, name);
const clock = new ShiftedClock(operator);
const dataOf = (node: string): string => join(operator.clusterFolder, "agents", node, "data");

const program = `import { existsSync } from "node:fs";
import { Resolver } from "node:dns/promises";
import { createServer } from "node:http";
const { AETHER_DNS, AETHER_INSTANCE, PORT, WORD } = process.env;
const resolver = new Resolver();
resolver.setServers([AETHER_DNS]);
console.log("open");
createServer(async ({ url }, answer) => {
  if (url === "/ready") answer.writeHead(existsSync(process.argv[2] + AETHER_INSTANCE) ? 503 : 200).end();
  else if (url === "/peers") answer.end(String(await resolver.resolveSrv("till.service.aether").then((all) => all.length, String)));
  else answer.end(AETHER_INSTANCE + " " + WORD);
}).listen(PORT);
`;
const blueprint = `name = "till"
[deployment]
healthy_for = "0s"
[[services]]
command = ${JSON.stringify([process.execPath, inFolder("till.mjs"), inFolder("unready-")])}
instances = 3
memory = "128MiB"
environment = { WORD = "\${secrets:word}" }
restart.delay = "0s"
readiness = { path = "/ready", timeout = "20s" }
routes = [{ host = "${host}", tls = "cluster", redirect_https = false }]
`;

afterAll(() => site.stop());

const visit = (port: number, path = "/") => get({ port, path, headers: { host } }).then(({ body }) => body, String);

/** Which instances answer at an entrance. */
async function answersAt(port: number): Promise<string[]> {
  const answers = [];
  for (let count = 0; count < 9; count++) answers.push(await visit(port));
  return [...new Set(answers)].toSorted();
}

/** Visits all entrances until `act` is done. Resolves with what went wrong. */
async function underClient(act: () => Promise<void>): Promise<readonly string[]> {
  const lost = new Array<string>();
  const end = new AbortController();
  const clients = site.entrances.map(async ({ node, port }) => {
    for (; !end.signal.aborted; await sleep(100)) {
      const answer = await visit(port);
      if (!answer.endsWith(" sesame")) lost.push(`${node}: ${answer}`);
    }
  });
  await act().finally(() => end.abort());
  await Promise.all(clients);
  return lost;
}

const asOncall = (...words: string[]) => operator.begin(words, { AETHER_HOME: inFolder("oncall") }).ended;

async function expectStaleService(): Promise<void> {
  const listed = () => operator.json("workload", "list").catch(String);
  await expect.poll(listed, patiently).toMatchObject({ stale: true, workloads: [{ name: "till-r1", ready: 3 }] });
  const logged = async () => (await operator.run("logs", "till", "-o", "json")).stdout.match(/"line":"open","stale":true/g);
  const [health, revoked] = await Promise.all([operator.json("health"), asOncall("exec", "till", "--", "true")]);
  await expect.poll(logged, patiently).toHaveLength(3);
  expect(health).toMatchObject({ status: "down", stale: true });
  expect(revoked).toMatchObject({ code: 1, stderr: expect.stringContaining("revoked") as string });
  expect(await operator.run("exec", "till", "--", "sh", "-c", 'echo "$WORD"; exit 7')).toMatchObject({
    code: 7,
    stdout: "sesame\n",
    stderr: expect.stringContaining("note: stale") as string,
  });
}

it("services outlive two members, and then all three", { timeout: 500_000 }, async () => {
  await site.form();
  clock.set("+0");
  await clock.restart("instances", "n3");
  writeFileSync(inFolder("till.mjs"), program);
  writeFileSync(inFolder("till.toml"), blueprint);
  writeFileSync(inFolder("word"), "sesame");
  await operator.json("secret", "set", "word", `@${inFolder("word")}`);
  await operator.json("deploy", inFolder("till.toml"));
  await operator.json("operator", "add", "oncall", "--file", inFolder("oncall.pem"));
  expect((await asOncall("context", "import", inFolder("oncall.pem"))).code).toBe(0);
  await operator.json("operator", "revoke", "oncall");
  const ca = (await operator.run("ingress", "tls", "ca")).stdout;
  const { entrances } = await site.call<{ entrances: EntranceShown[] }>("GET", "/v1/entrances");
  const visitSecurely = ({ settings }: EntranceShown) =>
    get({ port: settings.httpsPort, headers: { host }, ca } as never, undefined, requestSecurely).then(
      ({ status }) => status,
      String,
    );
  const secureAnswers = () => Promise.all(entrances.map(visitSecurely));
  await expect.poll(secureAnswers, patiently).toEqual([200, 200, 200]);
  const everyAnswer = () => Promise.all(site.entrances.map(({ port }) => answersAt(port)));
  const answersOf = (...slots: number[]) => site.entrances.map(() => slots.map((slot) => `till-r1.${slot} sesame`));
  await expect.poll(everyAnswer, patiently).toEqual(answersOf(0, 1, 2));

  const lost = await underClient(async () => {
    for (const name of ["n1", "n2"]) await operator.killMember(name);
    // Agents' certificates last 7 days.
    clock.set("+8d");
    await clock.restart("agent-instances", "n1");
    await expectStaleService();
    // The last member restarts too, and nobody can confirm its disk.
    await clock.restart("instances", "n3");
    await expectStaleService();
  });
  expect(lost).toEqual([]);

  // A boot ends the instance, and the copy of its secrets.
  const [task = ""] = globSync(join(dataOf("*"), "tasks", "till-r1.0.*"));
  await clock.restart("agent-instances", basename(join(task, "../../..")), async () => {
    signalGroup(site.processOf("till-r1.0"), "SIGKILL");
    rmSync(join(runPath({ folder: task }), "sealed"));
  });
  await expect.poll(everyAnswer, patiently).toEqual(answersOf(0, 1, 2));
  expect(await underClient(() => operator.killMember("n3").then(() => sleep(2_000)))).toEqual([]);

  // Two nodes lose their agent, and their proxy with all that it has in memory. The third loses its proxy's process.
  for (const node of ["n1", "n2"]) await clock.restart("agent-instances", node, () => new ProxyFolder(dataOf(node)).clear());
  signalGroup(site.proxyOf("n3"), "SIGKILL");
  await expect.poll(secureAnswers, patiently).toEqual([200, 200, 200]);
  for (const slot of [0, 1, 2]) signalGroup(site.processOf(`till-r1.${slot}`), "SIGKILL");
  await expect.poll(everyAnswer, patiently).toEqual(answersOf(0, 1, 2));
  for (const { port } of site.entrances) await expect.poll(() => visit(port, "/peers"), patiently).toBe("3");
  writeFileSync(inFolder("unready-till-r1.1"), "");
  await expect.poll(everyAnswer, patiently).toEqual(answersOf(0, 2));
  const inClear = ["-rlE", "sesame|PRIVATE KEY", "--exclude=agent.key", ...["n1", "n2", "n3"].map(dataOf)];
  expect(spawnSync("grep", inClear, { encoding: "utf8" }).stdout).toBe("");

  rmSync(inFolder("unready-till-r1.1"));
  await operator.json("cluster", "start");
  const history = async () => (await operator.run("cluster", "history", "access/till-r1")).stdout;
  await expect.poll(history, { ...patiently, interval: 1_000 }).toMatch(/AccessOpened[^]*AccessClosed.*code=7/);
  await operator.json("scale", "till", "--instances", "2");
  const held = () => ["n1", "n2", "n3"].map((node) => textIn(join(dataOf(node), "held-ports.json"))).join();
  await expect.poll(held, patiently).toContain('"workload":"till-r1"');
});
