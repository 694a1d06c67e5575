/**
 * The cloud journey: from a vendor's credentials to a site, through the bad days, to an empty bill. Each step between "deploy" and
 * "destroy" begins and ends with three members and a served visitor, so any choice of them can run.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { exit } from "../../../base/terminal/failure.ts";
import { buildNotesProject } from "../notes-project.ts";
import { adoptDisk, burst, growVolume, loseDatabaseMachine, moveDisk } from "./disk-steps.ts";
import { memberCount, type JourneyCluster } from "./journey-cluster.ts";
import { expectServed, listSiteAddresses, visitEveryMs } from "./site.ts";

export interface Step {
  readonly name: string;
  readonly title: string;
  readonly act: (cluster: JourneyCluster) => Promise<void>;
}

const firstSteps: readonly Step[] = [
  { name: "create", title: "init and bootstrap make a cluster from credentials alone", act: create },
  { name: "deploy", title: "a Compose project serves a visitor, who writes to PostgreSQL", act: deploy },
];

export const optionalSteps: readonly Step[] = [
  { name: "scan", title: "a stranger reaches only ssh, the entrances and the members", act: scan },
  { name: "balancer", title: "a load balancer gives the site one address", act: addLoadBalancer },
  {
    name: "loss",
    title: "the database's machine is deleted, and its disk serves on another without a command",
    act: loseDatabaseMachine,
  },
  { name: "grow", title: "the database's volume grows while it is in use", act: growVolume },
  { name: "move", title: "a drain moves the database's disk", act: moveDisk },
  { name: "burst", title: "a burst of work adds a node, which is removed afterwards", act: burst },
  { name: "heal", title: "a deleted machine is reported and replaced, and the new one runs containers", act: heal },
  { name: "replace", title: "the database's machine is replaced, and its volumes move first", act: replace },
  { name: "drain", title: "a member is drained and shut down, and another is added", act: drainAndShutDown },
  { name: "quorum", title: "two of three machines are deleted, and the cluster recovers on the third", act: loseQuorum },
  { name: "adopt", title: "all machines are deleted, and a new cluster adopts the disk", act: adoptDisk },
  { name: "rebuild", title: "all machines are deleted, and the cluster is rebuilt from its backups", act: rebuild },
];

export const lastStep: Step = {
  name: "destroy",
  title: "nothing is left at the vendor unnoticed",
  act: destroy,
};

/** Of ssh, of an entrance, and the two of a member, which take only TLS. */
const publicPorts = [22, 80, 443, 7400, 8400];
const containerPorts = [5432, 6379, 8000];

/** All but the last. `names`: of optional steps, with commas. Without them, it is the whole journey. */
export function chooseSteps(names?: string): readonly Step[] {
  const known = optionalSteps.map(({ name }) => name);
  const chosen = names?.split(",") ?? known;
  const unknown = chosen.find((name) => name !== "" && !known.includes(name));
  if (unknown !== undefined) throw new RangeError(`there is no step ${unknown}; choose from ${known.join(",")}`);
  return [...firstSteps, ...optionalSteps.filter(({ name }) => chosen.includes(name))];
}

export async function runStep(cluster: JourneyCluster, { name, title, act }: Step): Promise<void> {
  const startedAt = performance.now();
  await act(cluster);
  cluster.port.report(`ok    ${name}: ${title} (${Math.round((performance.now() - startedAt) / 1_000)} s)`);
}

async function create(cluster: JourneyCluster): Promise<void> {
  await cluster.init(cluster.port.provider);
  assert.match(await cluster.aether("cluster bootstrap"), /^host check: \d+ passed(?!.* failed)/m);
  assert((await cluster.port.listBilled()).length > memberCount, "the vendor lists no more than the machines");
}

async function deploy(cluster: JourneyCluster): Promise<void> {
  await buildNotesProject(cluster.port.folder);
  cluster.writeFile("compose.yaml", cluster.readFile("cloud.compose.yaml"));
  await cluster.aether("deploy compose.yaml");
  cluster.port.visitor.begin(await listSiteAddresses(cluster), visitEveryMs);
  await expectServed(cluster);
}

async function scan(cluster: JourneyCluster): Promise<void> {
  const addresses = (await cluster.awaitEntrances()).map(({ publicHost }) => publicHost);
  const { workloads } = await cluster.json<{ workloads: { address: string }[] }>("workload list");
  const instancePorts = workloads.map(({ address }) => Number(/:(\d+)$/.exec(address)?.[1])).filter(Number.isInteger);
  const open = await cluster.port.scan(addresses, [...publicPorts, ...containerPorts, ...instancePorts]);
  assert.deepEqual(open, Object.fromEntries(addresses.map((address) => [address, publicPorts])));
}

async function addLoadBalancer(cluster: JourneyCluster): Promise<void> {
  const { visitor } = cluster.port;
  await cluster.applyKey("create_load_balancer", true);
  const address = (await cluster.awaitEntrances())[0]?.balancerHost;
  assert(address && (await cluster.aether("ingress list")).includes(address), "aether ingress list shows no load balancer");
  await cluster.eventually(() => visitor.readNotes(address));
  assert.deepEqual(visitor.failures, []);
  visitor.entrances = Array<string>(memberCount).fill(address);
  await expectServed(cluster);
}

async function heal(cluster: JourneyCluster): Promise<void> {
  const [victim] = (await cluster.findMembers()).others;
  await cluster.deleteMachines([victim]);
  await cluster.eventually(async () => {
    const { deletedMachine } = await cluster.json<{ deletedMachine?: object }>(`node show ${victim.name}`);
    assert(deletedMachine, `after a minute, the machine of ${victim.name} is not reported as deleted`);
  }, 60_000);
  await cluster.applyKey("heal_after", "30s");
  await cluster.eventually(async () => {
    const healed = (await cluster.listMembers()).find(({ name }) => name === victim.name);
    assert(
      healed?.machine?.state === "enrolled" && healed.machine.id !== victim.machine?.id,
      `${victim.name} has no new machine`,
    );
  });
  await expectServed(cluster);
  await cluster.aether(`node check ${victim.name} --only packages`);
  await expectContainerRuns(cluster, victim.name);
}

async function replace(cluster: JourneyCluster): Promise<void> {
  const { database } = await cluster.findMembers();
  await cluster.aether(`node replace ${database.name} --yes`);
  const machines = (await cluster.listMembers()).map(({ machine }) => machine?.id);
  assert(!machines.includes(database.machine?.id), `${database.name} still has its old machine`);
  await expectServed(cluster);
}

async function drainAndShutDown(cluster: JourneyCluster): Promise<void> {
  const [{ name }] = (await cluster.findMembers()).others;
  await cluster.aether(`node drain ${name} --yes`);
  await cluster.aether(`node shutdown ${name}`);
  await cluster.aether(`cluster scale --members ${memberCount}`);
  await expectServed(cluster);
}

async function loseQuorum(cluster: JourneyCluster): Promise<void> {
  // A young cluster may not have made its first backup yet.
  await cluster.aether("backup create");
  await cluster.deleteMachines((await cluster.findMembers()).others);
  await cluster.eventually(
    async () => assert.match(await cluster.aether("cluster status", exit.notReady), /cluster recover/),
    60_000,
  );
  await cluster.aether("backup download without-quorum");
  await cluster.aether("cluster recover --yes");
  await expectServed(cluster);
}

async function rebuild(cluster: JourneyCluster): Promise<void> {
  const { visitor, rebuildProvider } = cluster.port;
  await addBackupPolicy(cluster);
  // Notes that are written after the last backup would rightly be lost.
  await visitor.leave();
  await cluster.aether("app backup create notes");
  await cluster.aether("backup create");
  await cluster.aether("backup download rescued");
  await cluster.deleteMachines(await cluster.listMembers());

  const printed = await cluster.aether(`cluster destroy ${cluster.port.cluster} --yes --volumes`);
  const secret = /cluster_secret = "(.+?)"/.exec(printed)?.[1];
  assert(secret, `destroy does not say where the cluster secret is:\n${printed}`);
  await cluster.init(rebuildProvider);
  cluster.setKey("cluster_secret", secret);
  await cluster.aether("cluster bootstrap --from-backup rescued");
  await cluster.aether("app restore notes --yes");
  visitor.begin(await listSiteAddresses(cluster), visitEveryMs);
  await expectServed(cluster);
}

async function destroy(cluster: JourneyCluster): Promise<void> {
  await cluster.port.visitor.leave();
  const printed = await cluster.aether(`cluster destroy ${cluster.port.cluster} --yes`);
  const disks = [...new Set(printed.match(/\bdisk-[\da-z]+/g))];
  assert.equal(disks.length, 1, `destroy does not name the one disk:\n${printed}`);
  const left = await cluster.port.listBilled();
  const groups = printed.includes("their resource group stays")
    ? left.filter((thing) => thing.startsWith("resourcegroups "))
    : [];
  assert.equal(left.length, disks.length + groups.length, `destroy has left ${left.join(", ")}`);
  await cluster.aether(`cloud orphans cluster.toml --delete-disk ${disks.join()} --yes`);
  if (groups.length > 0) await cluster.aether("cloud orphans cluster.toml --delete --yes");
  assert.deepEqual(await cluster.port.listBilled(), []);
}

async function expectContainerRuns(cluster: JourneyCluster, node: string): Promise<void> {
  const file = `name = "probe"\nimage = "./notes.tar"\ncommand = ["/app/web"]\ncpu = 0.1\nconstraints = { nodes = ["${node}"] }\n`;
  cluster.writeFile("probe.toml", file);
  await cluster.aether("run probe.toml");
  await cluster.eventually(async () => assert.match(await cluster.aether("exec probe -- psql --version"), /PostgreSQL/));
  await cluster.aether("workload remove probe --yes");
}

async function addBackupPolicy(cluster: JourneyCluster): Promise<void> {
  const { repository } = cluster.port;
  assert(repository, "a rebuild needs a repository for the volumes' backups");
  const policy: Record<string, string> = { ...repository.keys, method: "snapshot", max_pause: "1m" };
  for (const [key, value] of Object.entries({ ...repository.secretKeys, password: randomUUID() })) {
    const secret = `backup/${key.replaceAll("_", "-")}`;
    cluster.writeFile("secret.txt", value);
    await cluster.aether(`secret set ${secret} @secret.txt`);
    policy[key] = `$\${secrets:${secret}}`;
  }
  cluster.writeFile("compose.yaml", `${cluster.readFile("compose.yaml")}\nx-aether:\n  backup: ${JSON.stringify(policy)}\n`);
  await cluster.aether("deploy compose.yaml");
}
