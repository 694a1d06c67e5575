/** Two applications from one blueprint, judged by what their own programs reach. The tests build on each other. */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { afterAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 60_000, interval: 200 };
const canMount = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

/** It answers with the first row that it was ever sent. A client's question is no row, since another application may ask first. */
const database = `net.createServer((socket) => socket.on("error", () => {}).on("data", (row) => {
  if (!fs.existsSync("data/row") && String(row).endsWith(" row")) fs.writeFileSync("data/row", row);
  socket.end(fs.existsSync("data/row") ? fs.readFileSync("data/row") : "no row");
})).listen(process.env.PORT, "127.0.0.1")`;

const migration = `net.connect(...process.env.DB.split(":").toReversed()).on("data", () => process.exit(0)).write(process.env.ROW)`;

/** It keeps asking the database by each of its names. With root, DNS is asked as /etc/resolv.conf says. */
const client = `
const resolver = new dns.promises.Resolver({ timeout: 500, tries: 1 });
if (${!canMount}) resolver.setServers([process.env.AETHER_DNS]);
const ask = (address) => new Promise((done, fail) =>
  net.connect(...address.split(":").toReversed()).on("data", done).on("error", fail).on("close", fail).write("nobody's"));
const askDns = async (name) => {
  const [{ name: target, port }] = await resolver.resolveSrv(name);
  const [{ port: portOfTarget }] = await resolver.resolveSrv(target);
  return ask((await resolver.resolve4(target))[0] + ":" + (port === portOfTarget ? port : 1));
};
const ways = {
  hosts: () => ask(${canMount} ? "db:5432" : process.env.DB),
  reference: () => ask(process.env.DB),
  variable: () => ask(process.env.AETHER_SERVICE_DB_ADDRESS ?? process.env.AETHER_SERVICE_BLOG_DB_ADDRESS),
  service: () => askDns("db.service.aether"),
  instance: () => askDns("db.0.instance.aether"),
  shop: () => askDns("db.shop.app.aether"),
  blog: () => askDns("db.blog.app.aether"),
};
(async () => {
  for (;;) {
    const seen = { at: Date.now() };
    for (const [way, run] of Object.entries(ways)) seen[way] = await run().then(String, (error) => error?.code ?? "failed");
    fs.writeFileSync("seen.new", JSON.stringify(seen));
    fs.renameSync("seen.new", "seen");
    await timers.promises.setTimeout(300);
  }
})()`;

const program = (script: string): string => `command = ${JSON.stringify(["node", "-e", script])}\ncpu = 0.2\nmemory = "128MiB"`;

const blueprint = (name: string): string => `name = "${name}"
deployment = { healthy_for = "0s", hold = "0s" }
environment = { ROW = "${name}'s row" }
[[services]]
name = "db"
${program(database)}
ports = [{ name = "sql", protocol = "tcp", service = 5432 }]
volumes = [{ name = "data", path = "data", size = "16MiB" }]
health = { interval = "300ms", timeout = "20s" }
[[services]]
name = "web"
${program(client)}
uses = ["db"]
environment = { DB = "\${services:db}" }
[[jobs]]
name = "migrate"
before = ["web"]
${program(migration)}
uses = ["db"]
environment = { DB = "\${services:db}" }
`;

const ownWays = (answer: string) => ({ hosts: answer, reference: answer, variable: answer, service: answer, instance: answer });
const byFullName = { shop: "shop's row", blog: "blog's row" };

describe("two applications that each have a db", { timeout: 200_000 }, () => {
  const operator = new Operator("scopes", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  afterAll(() => operator.dispose(), 120_000);

  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    return ended.stdout + ended.stderr;
  }
  function written(name: string, text: string): string {
    writeFileSync(join(operator.folder, `${name}.toml`), text);
    return join(operator.folder, `${name}.toml`);
  }
  /** Waits for a round of questions that began after this call. */
  async function expectSeen(workload: string, answers: object): Promise<void> {
    const since = Date.now();
    const read = () =>
      globSync(join(operator.clusterFolder, `agents/*/data/tasks/${workload}.0.*/work/seen`))
        .map((file) => JSON.parse(readFileSync(file, "utf8")) as { at: number })
        .find(({ at }) => at > since);
    await expect.poll(read, patiently).toMatchObject(answers);
  }
  async function expectEachReachesItsOwn(): Promise<void> {
    await expectSeen("web-r1", { ...ownWays("shop's row"), ...byFullName });
    await expectSeen("blog-web-r1", { ...ownWays("blog's row"), ...byFullName });
  }

  it("each reach their own by every short name, and the other's by its full name", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 1");
    await aether(`deploy ${written("shop", blueprint("shop"))}`);
    await aether(`deploy ${written("blog", blueprint("blog"))}`);
    await expectEachReachesItsOwn();
    expect(await aether(`deploy ${written("blog", blueprint("blog"))}`)).toMatch(/^db needs no new release/m);
  });

  it("are reached from outside by full names, and a short one is refused with both", async () => {
    const file = (links: string) =>
      written("report", `name = "report"\n${program(client)}\n${links}\nenvironment = { DB = "\${services:db}" }`);
    expect(await aether(`run ${file('uses = ["db"]')}`, exit.rejected)).toContain("blog/db or shop/db");
    await aether(`run ${file('uses = ["blog/db"]\nhost_aliases = { db = "blog/db" }')} --detach`);
    // Outside applications, a name in DNS is an id.
    await expectSeen("report", { ...ownWays("blog's row"), service: "shop's row", instance: "shop's row", ...byFullName });
  });

  it("keep their names without a member, and through a restart of the agent", async () => {
    await operator.killMember("n1");
    await expectEachReachesItsOwn();
    for (const { process: agent } of operator.instances("agent-instances")) {
      signalProcess(agent!, "SIGKILL");
      await awaitEnd(agent!, 10_000);
    }
    await aether("cluster start");
    await expectEachReachesItsOwn();
  });

  it("never get the other's database while their own has no instance", async () => {
    await aether("app scale blog/db --instances 0");
    await expectSeen("blog-web-r1", { service: "ENOTFOUND", instance: "ENOTFOUND", blog: "ENOTFOUND", shop: "shop's row" });
  });
});
