/** A client that resolves `api` once loses no request, on a local cluster without root. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ServiceShown } from "@aether/core/internal/delivery/discovery/routes";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { afterAll, describe, expect, it } from "vitest";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 90_000, interval: 100 };
/** It knows nothing of graceful stops. */
const server = `http.createServer((q, a) => q.resume().on("end", () =>
  setTimeout(() => a.writeHead(+process.env.STATUS).end(process.env.AETHER_INSTANCE), 40)))
  .listen(process.env.PORT, "127.0.0.1")`;
/** Two kept-alive connections and one new one at a time. It repeats nothing. */
const client = `
const seen = { lost: [], last: [], address: process.env.AETHER_SERVICE_API_ADDRESS, dns: process.env.AETHER_DNS };
const ask = (host, agent) => new Promise((done) => {
  const lose = (error) => setTimeout(done, 100, seen.lost.push(new Date().toISOString() + error));
  http.request({ host, port: 8123, method: "POST", agent }, (answer) =>
    answer.on("error", lose).toArray().then((body) => done((seen.last = [String(body), ...seen.last].slice(0, 30))), lose),
  ).on("error", lose).end("a");
});
dns.lookup(process.argv[1] ?? seen.address.split(":")[0], (error, host) => {
  if (error) throw error;
  for (const agent of [new http.Agent({ keepAlive: true }), new http.Agent({ keepAlive: true }), false])
    (async () => { for (;;) await ask(host, agent); })();
});
setInterval(() => { fs.writeFileSync("seen.new", JSON.stringify(seen)); fs.renameSync("seen.new", "seen"); }, 100);`;

describe("a lasting address on a local cluster", { timeout: 300_000 }, () => {
  const operator = new Operator("addresses", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  const asNobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
  const works = ([program = "", ...words]: readonly string[]): boolean => spawnSync(program, words).status === 0;
  const user = works([...asNobody, process.execPath, operator.command, "--version"]) ? asNobody : [];
  const hasNames = works([...user, "unshare", "--mount", "--map-current-user", "true"]);
  operator.node = join(operator.folder, "node");
  writeFileSync(operator.node, `#!/bin/sh\nexec ${user.join(" ")} '${process.execPath}' "$@"\n`, { mode: 0o755 });
  chmodSync(operator.folder, 0o777);
  afterAll(async () => {
    await operator.run("cluster", "destroy", "--yes", "--volumes");
    await operator.dispose();
  }, 120_000);

  async function aether(line: string): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(0);
    return ended.stdout;
  }
  async function deploy(release: number, status = 200): Promise<void> {
    const observe = status === 200 ? "0s" : "60s";
    const small = 'cpu = 0.2\nmemory = "128MiB"';
    writeFileSync(
      join(operator.folder, "pair.toml"),
      `name = "pair"
      deployment = { strategy = "rolling", healthy_for = "0s", hold = "0s", observe = "${observe}", batch = 50, evaluate_every = "200ms" }
      [[services]]
      name = "api"\n${small}
      instances = 2
      command = ${JSON.stringify(["node", "-e", server])}
      environment = { RELEASE = "${release}", STATUS = "${status}" }
      ports = [{ service = 8123 }]
      health = { interval = "300ms", timeout = "20s" }
      constraints = { nodes = ["a1", "a2"] }
      [[services]]
      name = "client"\n${small}
      uses = ["api"]
      command = ${JSON.stringify(["node", "-e", client, ...(hasNames ? ["api"] : [])])}
      constraints = { nodes = ["a3"] }`,
    );
    await aether(`deploy ${join(operator.folder, "pair.toml")}`);
  }
  function seen(): { lost: string[]; last: string[]; address?: string; dns?: string } {
    const [file] = globSync(join(operator.clusterFolder, "agents/a3/data/tasks/client*/work/seen"));
    return file === undefined ? { lost: [], last: [] } : (JSON.parse(readFileSync(file, "utf8")) as ReturnType<typeof seen>);
  }
  async function expectAnswersOf(...instances: readonly string[]): Promise<void> {
    await expect.poll(() => [...new Set(seen().last)].toSorted(), patiently).toEqual(instances);
    expect(seen().lost).toEqual([]);
  }
  async function expectNamesResolve(): Promise<void> {
    const { dnsName, instances, addresses } = await operator.json<ServiceShown>("service", "show", "api");
    expect([dnsName, addresses]).toEqual(["api.service.aether", ["api:8123"]]);
    const resolver = new (await import("node:dns/promises")).Resolver();
    resolver.setServers([seen().dns ?? ""]);
    for (const name of [dnsName, ...instances.map((one) => one.dnsName)])
      await expect.poll(() => resolver.resolve4(name), patiently).toEqual(["127.0.0.1"]);
  }

  it("leads to all instances of a service of the same blueprint", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 3");
    await deploy(1);
    await expectAnswersOf("api-r1.0", "api-r1.1");
    await expectNamesResolve();
  });

  it("follows a rolling release", async () => {
    await deploy(2);
    await expectAnswersOf("api-r2.0", "api-r2.1");
    await expectNamesResolve();
  });

  it("tells the leader of a release that fails its callers' requests, which is rolled back", async () => {
    await deploy(3, 500);
    const shown = () => aether("app deployment show api.3");
    await expect.poll(shown, { ...patiently, interval: 500 }).toMatch(/(?=.*rolled.back)(?=.*requests failed, against)/s);
    await expectAnswersOf("api-r2.0", "api-r2.1");
  });

  it("follows a scale-down and a drain, also while the client's agent starts again", async () => {
    const agent = operator.instances("agent-instances").find(({ name }) => name === "a3")!.process!;
    signalProcess(agent, "SIGKILL");
    await awaitEnd(agent, 10_000);
    await aether("cluster start");
    await aether("scale api --instances 1");
    await expectAnswersOf("api-r2.0");
    const { instances } = await operator.json<ServiceShown>("service", "show", "api");
    await aether(`node drain ${instances[0]?.node}`);
    await expectAnswersOf("api-r2.0");
  });

  it("ends with its cluster", async () => {
    const [host = "", port] = seen().address?.split(":") ?? [];
    const connects = () => fetch(`http://${host}:${port}`).then(Boolean, ({ cause }: Error) => (cause as { code: string }).code);
    expect(await connects()).toBe(true);
    await aether("cluster destroy --yes --volumes");
    expect([await connects(), existsSync(operator.clusterFolder)]).toEqual(["ECONNREFUSED", false]);
  });
});
