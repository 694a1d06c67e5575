/** The handbook's chapters on one's own servers, typed on hosts of the lab. The steps of each story build on each other. */
import { appendFileSync, rmSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { operatorIn, renumberHost } from "../../testing/hosts-operator.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import type { Operator } from "../../testing/operator.ts";
import { Reader } from "../../testing/reader.ts";
import { followChecklist } from "../testing/checklist.ts";
import { openOffSite } from "../testing/rented/off-site.ts";

const servers = new ManualPage("handbook/servers.md");
const https = new ManualPage("handbook/https.md");
const git = new ManualPage("handbook/git.md");
const changeHosts = new ManualPage("handbook/change-hosts.md");
const laptopLost = new ManualPage("handbook/laptop-lost.md");
const quorumLost = new ManualPage("handbook/quorum-lost.md");
const allDisksLost = new ManualPage("handbook/all-disks-lost.md");
const drill = new ManualPage("runbooks/drill.md");
const fromBackup = new ManualPage("runbooks/bootstrap-from-backup.md");

const story = describe.skipIf(labObstacle() !== null);
const long = { timeout: 900_000 };
const patiently = { timeout: 90_000, interval: 1_000 };

let lab: HostsLab;
let operator: Operator;
let reader: Reader;

/** The hosts have the addresses from 192.0.2.11 on. */
function rentHosts(...names: readonly string[]): void {
  beforeAll(async () => {
    lab = await HostsLab.open(names.map((name) => ({ name, engine: "podman" })));
    operator = operatorIn(lab, "production", 3, []);
    reader = new Reader(operator);
    rmSync(operator.file);
    await offerPackages(lab, names);
    await Promise.all(names.map((name) => lab.on(name, `set -e\n${servers.script("ufw default")}`)));
  }, long.timeout);
  afterAll(() => lab.close().then(() => operator.dispose()), 120_000);
}

async function bootstrap(): Promise<void> {
  await reader.type(servers.command("aether cluster init"));
  await reader.type(servers.command("aether cluster bootstrap"), { "leader n3": "leader …" });
  await reader.run("aether setting set motto kept");
}

async function expectMembers(count: number): Promise<void> {
  await expect.poll(() => reader.run("aether cluster status"), patiently).toContain(`${count} of ${count} voters answer`);
  expect(await reader.run("aether setting show motto")).toContain("kept");
}

const listHosts = (): Promise<string> => reader.run("aether cluster host list");
const hasData = async (host: string): Promise<boolean> => (await lab.on(host, "find /var/lib -maxdepth 1 -name aether")) !== "";
const powerOff = (...hosts: readonly string[]) => Promise.all(hosts.map((host) => lab.powerOff(host)));

story("three servers", long, () => {
  rentHosts("alpha", "beta", "gamma");

  it("become a cluster", async () => {
    await bootstrap();
    const [status, hosts, log] = await reader.typeAll(servers.block("aether cluster status"));
    expect(status).toContain("3 of 3 voters answer");
    expect(hosts).toMatch(/alpha +n1 +active.*beta +n2 +active.*gamma +n3 +active/s);
    expect(log).not.toBe("");
  });

  it("are entrances", async () => {
    await expect.poll(() => reader.run("aether ingress list"), patiently).toMatch(/(?:serving.*){3}/s);
    await reader.type(https.command("aether ingress list"), { "192.0.2.": "192.0.2.1" });
  });

  it("get git", async () => {
    reader.edit("cluster.toml", "\n[cloud]\n", `\n[cloud]\n${git.listing("toml")}`);
    await reader.typeAll(git.block("aether cluster apply"));
    for (const host of ["alpha", "beta", "gamma"]) await lab.on(host, "git --version && ssh -V");
  });

  it("drain a node, and take it back", async () => {
    const readDuty = () => reader.run("aether node list | grep -w n2");
    await reader.type(changeHosts.command("aether node drain n2 --dry-run"));
    expect(await readDuty()).not.toContain("drain");
    await reader.type(changeHosts.command("aether node drain n2"));
    expect(await readDuty()).toContain("drained");
    await reader.type(changeHosts.command("aether node undrain"));
    expect(await readDuty()).not.toContain("drain");
  });

  it("follow a host to its new address", async () => {
    await renumberHost({ lab }, "beta", "192.0.2.12", "192.0.2.22");
    await reader.type(changeHosts.command("aether cluster host set-address"));
    await expectMembers(3);
    await reader.type(changeHosts.command("aether cluster export"));
    expect(reader.read("cluster.toml")).toContain('address = "192.0.2.22"');
  });
});

story("a growing cluster", long, () => {
  rentHosts("alpha", "beta", "gamma", "delta", "epsilon");

  it("gets two members, and gives them back", async () => {
    await bootstrap();
    appendFileSync(operator.file, `\n${changeHosts.listing("toml")}`);
    await reader.type(changeHosts.command("aether cluster apply"));
    await reader.type(changeHosts.command("aether cluster scale --members 5"));
    await expectMembers(5);
    await reader.type(changeHosts.command("aether cluster scale --members 3"));
    await expectMembers(3);
    expect([await hasData("delta"), await hasData("epsilon")]).toEqual([false, false]);
  });

  it("gets two agents, whose hosts are spares again after a shutdown", async () => {
    const [, hosts] = await reader.typeAll(changeHosts.block("aether cluster scale --agents"));
    expect(hosts).toMatch(/delta +a\d.*epsilon +a\d/s);
    await reader.run("aether cluster scale --agents 0 --yes");
  });

  it("moves a node to another host", async () => {
    await reader.type(changeHosts.command("aether node replace"));
    expect(await listHosts()).toMatch(/beta +- +free.*delta +n2 +active/s);
    expect(await hasData("beta")).toBe(false);
    await expectMembers(3);
  });

  it("removes one particular member", async () => {
    await reader.typeAll(changeHosts.block("aether node shutdown"), { beta: "delta" });
    await expectMembers(2);
    expect(await hasData("delta")).toBe(false);
  });
});

story("two servers", long, () => {
  rentHosts("alpha", "beta");

  it("pass the check, which changes nothing", async () => {
    await reader.run("aether cluster init --host admin@alpha --host admin@beta");
    expect(await reader.type(servers.command("aether cloud check"))).not.toMatch(/\bNO\b/);
    expect(await hasData("alpha")).toBe(false);
  });

  it("become a member and an agent", async () => {
    await reader.run("aether cluster bootstrap");
    const [, nodes] = await reader.typeAll(servers.block("aether cluster scale --agents"));
    expect(nodes).toMatch(/\bn1 .*\ba1 |\ba1 .*\bn1 /s);
  });

  it("are uninstalled", async () => {
    const [hosts] = await reader.typeAll(servers.block("aether cluster destroy"));
    expect(hosts).toMatch(/alpha +n1 .*beta +a1 /s);
    for (const host of ["alpha", "beta"])
      expect(await lab.on(host, "find /opt /etc /var/lib -maxdepth 1 -name 'aether*'")).toBe("");
  });
});

story("an unlucky cluster", long, () => {
  rentHosts("alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta", "theta");

  it("passes the drill of its recovery file", async () => {
    await bootstrap();
    await followChecklist(operator, await openOffSite({ lab }));
    expect(await reader.type(drill.command("aether backup drill --recovery-file"))).toContain("came back unchanged");
  });

  it("is managed from a new laptop", async () => {
    await reader.run('rm -r "$AETHER_HOME" cluster.toml; aether cluster attach --login admin@alpha');
    const [, status] = await reader.typeAll(laptopLost.block("aether cluster export"));
    expect(status).toContain("3 of 3 voters answer");
    expect(reader.read("cluster.toml")).toContain('login = "admin@gamma"');
  });

  it("is rebuilt on three new hosts", async () => {
    await powerOff("alpha", "beta", "gamma");
    await reader.type(fromBackup.command("aether cluster destroy production --lost"), { gamma: "gamma --volumes --yes" });
    await reader.run("rm cluster.toml");
    await reader.type(fromBackup.command("aether cluster init --name production --host"));
    expect(reader.read("cluster.toml")).toContain('login = "admin@zeta"');
    await reader.type(allDisksLost.command("aether cluster rebuild"));
    await expectMembers(3);
    expect(await listHosts()).toMatch(/delta +n1 +active.*epsilon +n2 +active.*zeta +n3 +active/s);
  });

  it("goes on from its last member", async () => {
    await powerOff("epsilon", "zeta");
    await reader.run("until ! aether cluster status; do sleep 1; done");
    await reader.typeAll(quorumLost.block("aether cluster recover --from-member"), { delta: "eta", epsilon: "theta" });
    await expectMembers(3);
  });
});
