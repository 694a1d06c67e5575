/** The steps of the cloud journey in which the vendor's disks keep the database's data, and in which nodes follow demand. */
import assert from "node:assert/strict";
import type { JourneyCluster } from "./journey-cluster.ts";
import { expectServed, listSiteAddresses, visitEveryMs } from "./site.ts";

const dataPath = "/var/lib/postgresql/data";
const grownGiB = 20;

/** No command is typed between the deletion and the first write. */
export async function loseDatabaseMachine(cluster: JourneyCluster): Promise<void> {
  const { visitor, report } = cluster.port;
  const { database } = await cluster.findMembers();
  const before = await cluster.findDatabase();
  await cluster.deleteMachines([database]);
  const deletedAt = performance.now();
  await cluster.eventually(async () => assert(visitor.failures.length > 0, "the deletion has not disturbed the visitor"));
  // A visit takes turns among the entrances, and a dead one makes it wait for its timeout.
  const living =
    new Set(visitor.entrances).size === 1 ? visitor.entrances : visitor.entrances.filter((host) => host !== database.publicHost);
  await cluster.eventually(() => visitor.writeNote(living[0] ?? ""), cluster.port.patienceMs, 500);
  report(
    `the site took a write ${Math.round((performance.now() - deletedAt) / 1_000)} s after the deletion of its database's machine`,
  );

  const after = await cluster.findDatabase();
  assert.notEqual(after.node, before.node);
  assert.equal(after.location, before.location, "the database is on another disk");
  visitor.entrances = living;
  await visitor.untilServed();
  assert.deepEqual(await visitor.missing(), [], "acknowledged notes are lost");

  await cluster.aether(`node replace ${database.name} --yes`);
  await returnToMembers(cluster);
  await expectServed(cluster);
}

/** A zone without another node gets an agent for the drain. */
export async function moveDisk(cluster: JourneyCluster): Promise<void> {
  const before = await cluster.findDatabase();
  await cluster.aether(`node drain ${before.node} --yes`);
  await cluster.eventually(async () => assert.notEqual((await cluster.findDatabase()).node, before.node));
  assert.equal((await cluster.findDatabase()).location, before.location, "the drain has copied the data");
  await cluster.aether(`node undrain ${before.node}`);
  await returnToMembers(cluster);
  await expectServed(cluster);
}

export async function growVolume(cluster: JourneyCluster): Promise<void> {
  const readStart = () => cluster.aether(`exec db -- head -n 3 ${dataPath}/cluster/postmaster.pid`);
  const start = await readStart();
  const file = cluster.readFile("compose.yaml");
  cluster.writeFile("compose.yaml", file.replace(/^ {2}db-data:$/m, `  db-data: { x-aether: { size: ${grownGiB}GiB } }`));
  await cluster.aether("deploy compose.yaml");
  await cluster.eventually(async () => {
    const table = await cluster.aether(`exec db -- df -Pk ${dataPath}`);
    assert(Number(/^\S+ +(\d+) /m.exec(table)?.[1]) > grownGiB * 2 ** 20, `the disk has not grown:\n${table}`);
  });
  assert.equal(await readStart(), start, "the database has restarted");
  assert.deepEqual(cluster.port.visitor.failures, []);
  await expectServed(cluster);
}

/** Each instance wants a node of its own, so one waits whatever size the machines have. */
export async function burst(cluster: JourneyCluster): Promise<void> {
  cluster.writeFile(
    "burst.toml",
    'name = "burst"\ncommand = "exec sleep 3600"\nreplicas = 4\nspread = "node"\nspread_strict = true\n',
  );
  await cluster.aether("run burst.toml --detach");
  await cluster.eventually(async () => assert.match(await cluster.aether("workload list"), /^burst .*\b4\/4\b/m));
  assert.notDeepEqual(await cluster.listAgents(), [], "the burst has added no node");

  await cluster.aether("workload remove burst --yes");
  // The pool is the last table of the file. By default a spare agent stays for minutes.
  const file = cluster.readFile("cluster.toml");
  await cluster.applyFile(`${file}remove_after = "10s"\n`);
  await cluster.eventually(async () => assert.deepEqual(await cluster.listAgents(), []));
  await cluster.applyFile(file);
  await expectServed(cluster);
}

/** The volumes have no backup, so the notes can come only from the disk. */
export async function adoptDisk(cluster: JourneyCluster): Promise<void> {
  const { visitor } = cluster.port;
  const before = await cluster.findDatabase();
  await cluster.aether("backup create");
  await cluster.aether("backup download with-disks");
  await visitor.untilVisited();
  await cluster.deleteMachines(await cluster.listMembers());
  await visitor.leave();

  await cluster.aether(`cluster destroy ${cluster.port.cluster} --yes --machines-only --volumes`);
  await cluster.aether("cluster bootstrap --from-backup with-disks");
  visitor.begin(await listSiteAddresses(cluster), visitEveryMs);
  await expectServed(cluster);
  assert.equal((await cluster.findDatabase()).location, before.location, "the database is on another disk");
  await returnToMembers(cluster);
}

/** The later steps expect the database on a member, and no other machines. */
async function returnToMembers(cluster: JourneyCluster): Promise<void> {
  for (const agent of await cluster.listAgents()) {
    await cluster.aether(`node drain ${agent} --yes`);
    await cluster.aether(`node shutdown ${agent}`);
  }
}
