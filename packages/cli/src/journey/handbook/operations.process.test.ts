/** The manual's pages on alerts, faults and recoveries, each on a local cluster. The steps of each story build on each other. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { startS3 } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { startHook } from "@aether/node/internal/monitoring/alerts/testing/hook";
import { serveGit } from "@aether/store/internal/git/testing/git-server";
import { exit } from "../../base/terminal/failure.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { Operator } from "../../testing/operator.ts";
import { fillIn, Reader } from "../../testing/reader.ts";

const gettingStarted = new ManualPage("start/getting-started.md");
const tour = new ManualPage("start/tour.md");
const alerts = new ManualPage("handbook/alerts.md");
const operators = new ManualPage("handbook/operators.md");
const why = new ManualPage("handbook/why.md");
const fromBackup = new ManualPage("runbooks/bootstrap-from-backup.md");
const fromDisk = new ManualPage("runbooks/recover-from-disk.md");

const checkout = join(import.meta.dirname, "../../../../..");
const long = { timeout: 300_000 };
const patiently = { timeout: 120_000, interval: 1_000 };

/** Call it in a `describe`, with whose end the cluster ends. The file is that of `aether cluster init`. */
function newComputer(cluster: string) {
  const operator = new Operator(cluster, clusterFileTemplate({ provider: "local", name: cluster }));
  afterAll(() => operator.dispose(), 120_000);
  return { operator, reader: new Reader(operator) };
}

/** Resolves with its address, and with a function that waits for the next mail. */
async function serveMail() {
  const script = join(checkout, "packages/node/src/monitoring/alerts/testing/mail-server.py");
  const server = spawn("/usr/bin/python3", [script], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void server.kill("SIGKILL"));
  const lines = createInterface(server.stdout)[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => String((await lines.next()).value);
  return { address: `127.0.0.1:${await readLine()}`, readMail: readLine };
}

describe("alerts.md, operators.md and why.md", long, () => {
  const { operator, reader } = newComputer("local");
  const agent = { host7: "a1" };
  beforeAll(() => reader.run("aether cluster bootstrap; aether cluster scale --agents 1"), long.timeout);

  it("health names a member that is down", async () => {
    await operator.killMember("n2");
    await expect.poll(async () => (await operator.run("health")).stdout, patiently).toContain("member n2 does not answer");
    await reader.type(why.command("aether health"));
    await reader.run("aether cluster start");
  });

  it("a monitor gets an access that reads and changes nothing", async () => {
    await reader.type(operators.command("aether operator add monitoring"));
    const asMonitor = "export AETHER_HOME=monitor";
    await reader.run(`${asMonitor}; aether context import monitoring-local.pem; aether cluster status`);
    await reader.run(`${asMonitor}; aether setting set motto changed`, exit.rejected);
  });

  it("each receiver gets its test", async () => {
    const hook = await startHook();
    onTestFinished(() => hook.close());
    const { address, readMail } = await serveMail();
    await reader.run(`aether secret set alerts/slack - <<<${hook.url}/slack
aether alert receiver set ops --type slack --url '\${secrets:alerts/slack}'`);
    await reader.type(alerts.command("aether alert receiver test"));
    await reader.typeAll(alerts.block("aether alert receiver set"), { "mx:25": address, "https://example.org": hook.url });
    await reader.run("aether alert receiver test");
    expect(hook.received.map(({ path }) => path)).toEqual(expect.arrayContaining(["/slack", "/alerts"]));
    expect(JSON.parse(await readMail())).toMatchObject({ to: ["ops@example.org"], headers: { from: "aether@example.org" } });
    await reader.run("for name in ops mail hook; do aether alert receiver remove $name; done");
  });

  it("the alert of a lost node is listed, shown, acknowledged and silenced", async () => {
    await operator.killNode("a1");
    await expect.poll(() => reader.run("aether alert list"), patiently).toMatch(/^ALERT.*\nnode-lost:a1 +warning +firing.*$/);
    await reader.type(alerts.command("aether alert list"), agent);
    await reader.type(alerts.command("aether alert show"), agent);
    await reader.type(alerts.command("aether alert ack"), agent);
    expect(await reader.run("aether alert list")).toContain("acknowledged");
    await reader.typeAll(alerts.block("aether alert silence add"), agent);
  });
});

describe("getting-started.md and tour.md", long, () => {
  const { operator, reader } = newComputer("dev");
  beforeAll(() => reader.run("rm cluster.toml; aether cluster bootstrap"), long.timeout);

  it("curl changes a setting", async () => {
    await reader.run("aether setting set cpu_warning 0.7; aether setting set cpu_warning 0.65 --if-version 2");
    const [address = ""] = /127\.0\.0\.1:\d+/.exec(await reader.run("aether cluster status")) ?? [];
    await reader.run(fillIn(gettingStarted.script("pki="), { "~/.aether": "$AETHER_HOME", "127.0.0.1:27717": address }));
    expect(await reader.run("aether setting show cpu_warning")).toBe("0.6");
  });

  it("a workload leaves a node that is killed", async () => {
    const findNode = async () =>
      (await operator.json<WorkloadShown>("workload", "show", "hello")).instances.find(({ ready }) => ready)?.node;
    await reader.run(`aether run ${join(checkout, "fixtures/workloads/hello.toml")}`);
    const node = (await findNode()) ?? expect.unreachable();
    expect(await reader.watch(tour.command("aether workload list"), /hello.*\n/)).toContain(node);
    const pid = String(operator.instances().find(({ name }) => name === node)?.process?.pid);
    expect(await reader.type(tour.command("aether cluster status -o wide"))).toMatch(new RegExp(`${node} .* ${pid}\\b`));
    await reader.type(tour.command("kill -9"), { PID: pid });
    await expect.poll(findNode, patiently).toBeOneOf(["n1", "n2", "n3"].filter((name) => name !== node));
    expect(await reader.type({ ...tour.command("aether health"), exitCode: exit.failed })).toContain("aether cluster start");
    expect(await reader.type(tour.command("aether cluster start"))).toContain(`started ${node}`);
  });

  it("a stop keeps the data, and a destroy deletes it", async () => {
    await reader.type(gettingStarted.command("aether cluster stop"));
    expect(await reader.run("aether cluster start >&2; aether setting show cpu_warning")).toBe("0.6");
    await reader.type(gettingStarted.command("aether cluster destroy"));
    expect(operator.instances()).toEqual([]);
    await reader.run("aether cluster bootstrap");
    await reader.type(tour.command("aether cluster destroy"));
    expect(operator.instances()).toEqual([]);
  });
});

describe("the runbooks for a lost cluster", long, () => {
  const { operator, reader } = newComputer("production");
  const rescuer = newComputer("production");
  const volume = 'volumes = [{ name = "data", path = "data", size = "8MiB" }]\ncommand = ["sleep", "infinity"]\ncpu = 0.1\n';
  let bucket: Awaited<ReturnType<typeof startS3>>;
  afterAll(() => bucket.stop());

  async function expectRebuilt(): Promise<void> {
    expect(await reader.run("aether setting show motto")).toBe("kept");
  }

  beforeAll(async () => {
    await reader.run("mkdir -p s3/backups");
    bucket = await startS3(join(reader.folder, "s3"), "ACCESS_KEY", "SECRET_KEY");
    const keys = ["password", "access_key", "secret_key"].map((key) => `${key} = "\${secrets:backup/${key}}"`);
    const policy = [`repository = "s3:http://127.0.0.1:${bucket.port}/backups"`, ...keys].join("\n");
    reader.edit("cluster.toml", "\n[volume_backup]\n", `\n[volume_backup]\n${policy}\n`);
    const secrets = { PASSWORD: "tuna", ACCESS_KEY: "ACCESS_KEY", SECRET_KEY: "SECRET_KEY" };
    for (const [name, value] of Object.entries(secrets)) operator.env[`AETHER_SECRET_BACKUP_${name}`] = value;
    reader.write("db.toml", volume);
    reader.write(
      "shop.toml",
      `name = "shop"\ndeployment.healthy_for = "0s"\n[[services]]\nname = "web"\ninstances = 1\n${volume}`,
    );
    await reader.run(`aether cluster bootstrap; aether setting set motto kept; aether run db.toml; aether deploy shop.toml
for name in db shop/web; do aether exec $name -- touch data/precious; done
aether volume backup create db.0.data; aether app backup create shop
aether backup create; aether backup push; aether backup download fleet
aether cluster stop; cp -r $AETHER_HOME/clusters/production/nodes nodes; aether cluster destroy --yes --volumes`);
  }, long.timeout);

  it("bootstrap it from a bucket, and restore its data", async () => {
    await reader.type(fromBackup.command("AETHER_BACKUP_USER="), { "https://s3.example.com": `http://127.0.0.1:${bucket.port}` });
    await expectRebuilt();
    await reader.typeAll(fromBackup.block("aether app restore"));
    for (const name of ["db", "shop/web"])
      await expect.poll(() => reader.run(`aether exec ${name} -- ls data`), patiently).toContain("precious");
  });

  it("bootstrap it from a git server", async () => {
    const server = await serveGit(reader.folder, { tls: true, user: "aether", token: "t0ken" });
    onTestFinished(() => server.close());
    reader.write("ca.pem", server.ca);
    await reader.run("aether cluster destroy --yes --volumes");
    const access = { "…": "t0ken AETHER_BACKUP_USER=aether AETHER_BACKUP_CA=ca.pem", "https://git.example/": server.url };
    await reader.type(fromBackup.command("AETHER_BACKUP_TOKEN="), access);
    await expectRebuilt();
    await reader.run("aether cluster destroy --yes --volumes");
  });

  it("recover it from a disk on another computer", async () => {
    await rescuer.reader.type(fromDisk.command("aether cluster recover --from-member n2 --data-dir"), {
      "/mnt/rescue": reader.folder,
    });
    expect(await rescuer.reader.run("aether setting show motto")).toBe("kept");
  });
});
