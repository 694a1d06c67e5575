/** Workloads find each other on a local cluster. BIND is the nodes' upstream and the zone of a feed. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ServiceShown } from "@aether/core/internal/delivery/discovery/routes";
import { dig, digShort, hasDig, namedProgram, startBind } from "@aether/node/internal/delivery/dns/testing/servers";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 60_000, interval: 200 };
const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;
const server = `command = ["node", "-e", "net.createServer((s) => s.on('error', () => {}).end('hello')).listen(process.env.PORT, '127.0.0.1')"]`;
const ports = '[[ports]]\nname = "sql"\nprotocol = "tcp"\n[health]\ninterval = "1s"\ntimeout = "20s"';
const idle = `command = 'env >env.new; mv env.new env; exec sleep 600'`;

describe.skipIf(namedProgram === undefined || !hasDig)("names on a local cluster", { timeout: 300_000 }, () => {
  const operator = new Operator("names", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  let bind: Awaited<ReturnType<typeof startBind>>;
  let resolver = "";
  beforeAll(async () => {
    bind = await startBind(join(operator.folder, "bind"));
    operator.env["AETHER_DNS_UPSTREAM"] = bind.server;
  });
  afterAll(async () => {
    await bind.stop();
    await operator.dispose();
  });

  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    return ended.stdout + ended.stderr;
  }
  async function run(name: string, node: string, text: string): Promise<void> {
    writeFileSync(
      join(operator.folder, `${name}.toml`),
      `name = "${name}"\ncpu = 0.2\nmemory = "128MiB"\n${text}\n[constraints]\nnodes = ["${node}"]\n`,
    );
    await aether(`run ${join(operator.folder, `${name}.toml`)} --detach`);
  }
  const filesOf = (instance: string, file: string) =>
    globSync(join(operator.clusterFolder, `agents/*/data/tasks/${instance}.*`, file));
  async function environmentOf(instance: string): Promise<Record<string, string>> {
    await expect.poll(() => filesOf(instance, "work/env"), patiently).toHaveLength(1);
    const lines = readFileSync(filesOf(instance, "work/env")[0]!, "utf8").split("\n");
    return Object.fromEntries(lines.map((line) => line.split("=") as [string, string]));
  }
  const kill = (instance: string) => process.kill(Number.parseInt(readFileSync(filesOf(instance, "pid")[0]!, "utf8")), "SIGKILL");
  async function killAgent(name: string): Promise<void> {
    const target = operator.instances("agent-instances").find((one) => one.name === name)!.process!;
    signalProcess(target, "SIGKILL");
    await awaitEnd(target, 10_000);
  }
  const srv = (name: string) => digShort(resolver, `${name}.service.aether`, "SRV");
  const fed = () => digShort(bind.server, "db.service.aether.example.test", "SRV");

  it("start a workload when the service that it uses is healthy, with that address", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 2");
    await run("app", "a1", `uses = ["db"]\nuser = "${canMount ? "nobody" : process.getuid?.()}"\n${idle}`);
    await expect.poll(() => aether("workload show app"), patiently).toMatch(/waits\s+for\s+a\s+healthy\s+instance\s+of\s+db/);
    await run("db", "a2", `replicas = 2\n${server}\n${ports}\n[restart]\nwhen = "never"`);
    const environment = await environmentOf("app.0");
    resolver = environment["AETHER_DNS"]!;
    await expect.poll(() => srv("db"), patiently).toHaveLength(2);
    const { instances } = await operator.json<ServiceShown>("service", "show", "DB.service.aether");
    expect(await srv("db")).toEqual(instances.map(({ ports: [sql], dnsName }) => `1 1 ${sql?.port} ${dnsName}.`).toSorted());
    expect(instances.map(({ ports: [sql] }) => `127.0.0.1:${sql?.port}`)).toContain(
      `${environment["AETHER_SERVICE_DB_HOST"]}:${environment["AETHER_SERVICE_DB_PORT_SQL"]}`,
    );
    expect(await aether("service list")).toMatch(/^NAME .*\ndb +db.service.aether +2 +sql\n$/);
    expect(await aether("service show app", exit.notFound)).toContain("it has no ports");
  });

  it("show a tenant only its own, and leave alone who wants no resolver", async () => {
    await aether("tenant set shop");
    await aether("node label a1 allow-unconfined-tenants=yes");
    await run("till", "a1", `tenant = "shop"\n${idle}\n[[ports]]\nprotocol = "udp"`);
    await run("plain", "a1", `dns = false\n${idle}`);
    const own = (await environmentOf("till.0"))["AETHER_DNS"]!;
    await expect.poll(() => digShort(own, "till.service.aether"), patiently).toEqual(["127.0.0.1"]);
    expect(await dig(own, "db.service.aether")).toContain("NXDOMAIN");
    expect(await environmentOf("plain.0")).not.toHaveProperty("AETHER_DNS");
  });

  it.skipIf(!canMount)("are found by getaddrinfo, as root and as another user, and so are other names", async () => {
    for (const [name, hosts] of Object.entries({ app: "db.service.aether", till: "till.service.aether" })) {
      // Without the agent's resolver in it, getent would ask this machine's.
      const script = `[ "$(grep ^nameserver /etc/resolv.conf)" = "nameserver \${AETHER_DNS%:53}" ] && getent ahostsv4 ${hosts}. www.example.test.`;
      const { stdout, stderr } = await operator.run("exec", name, "--", "sh", "-c", script);
      expect(stdout, stderr).toMatch(/^127.0.0.1 [^]*^192.0.2.80 /m);
    }
  });

  it.skipIf(!canMount)("include the short name of a used service, which leads to an instance", async () => {
    const { stdout, stderr } = await operator.run("exec", "app", "--", "bash", "-c", "cat </dev/tcp/db/8000");
    expect(stdout, stderr).toBe("hello");
  });

  it("are fed into a zone once the leader has the key", async () => {
    const set = `service feed set lan --zone Example.Test. --server ${bind.server} --key-name aether --secret`;
    expect(await aether(`${set} ${bind.secret}`, exit.usage)).not.toContain(bind.secret);
    expect(await aether(`${set} \${secrets:dns/lan}`, exit.failed)).toContain("dns/lan");
    writeFileSync(join(operator.folder, "key"), bind.keyFile);
    await aether(`secret set dns/lan @${join(operator.folder, "key")}`);
    await expect.poll(() => aether("service feed list"), patiently).toMatch(/lan +ready +aether.example.test at/);
    expect(await fed()).toHaveLength(2);
    expect((await bind.transfer()).join()).not.toContain("till");
  });

  it("send Consul's token to no other server", async () => {
    await aether("service feed set catalog --consul http://127.0.0.1:1 --secret ${secrets:consul/token} --detach");
    expect(await aether("service feed set catalog --consul http://127.0.0.1:2", exit.usage)).toContain("would get the --secret");
    await aether("service feed remove catalog --force");
  });

  it("outlast an instance's agent, but not the instance", async () => {
    await killAgent("a2");
    kill("db.1");
    await expect.poll(() => srv("db"), patiently).toEqual([expect.stringContaining("db.0.instance")]);
    await expect.poll(fed, patiently).toHaveLength(1);
    expect(await aether("service show db")).toMatch(/db.0.instance.aether +a2 +listed.*\ndb.1.instance.aether +a2 +unconfirmed/);
  });

  it("are answered without a member, less the node's own dead", async () => {
    await operator.killMember("n1");
    kill("till.0");
    await expect.poll(() => srv("till"), { ...patiently, interval: 20 }).toEqual([]);
    expect(await srv("db")).toHaveLength(1);
  });

  it("keep their resolver across a restart of the agent, and their feed under a new leader", async () => {
    await killAgent("a1");
    await aether("cluster start");
    await expect.poll(() => srv("db"), patiently).toEqual([expect.stringContaining("db.0.instance")]);
    await aether("service feed remove lan");
    expect(await bind.transfer()).toEqual([]);
  });
});
