/**
 * docs/guides/fencing/failover.md, on the file that `aether cluster init` writes: PostgreSQL in a Compose project loses its server three
 * times, and nobody types a command. The tests build on each other. They print how long visitors waited.
 */
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { buildNotesProject, notesObstacle } from "./testing/notes-project.ts";
import { RentedServers, servers, type Server } from "./testing/rented/servers.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const patiently = { timeout: 120_000, interval: 2_000 };
const volume = "db.0.db-data";
const hosts = servers.slice(0, 3);

let rented: RentedServers;
let visitor: NotesVisitor;

const showVolume = () => rented.operator.json<VolumeShown>("volume", "show", volume);
const listAside = ({ leftovers }: VolumeShown) =>
  leftovers.flatMap(({ folders }) => folders ?? []).filter((folder) => folder.includes("@aside-"));
const setPort = ({ address }: Server, state: string) =>
  rented.lab.sh(`ip -n switch link set port${address.split(".")[3]} ${state}`);
const setFrozen = ({ name }: Server, value: number) =>
  rented.lab.sh(`echo ${value} >"$(cat /run/lab-cgroup)/${name}/cgroup.freeze"`);
const countDatabases = async ({ name }: Server) => Number(await rented.lab.on(name, "cat /proc/*/comm | grep -cx postgres || :"));

/** Returns the notes that the replica is known to have. */
async function writeAndAwaitCopy(): Promise<readonly number[]> {
  await visitor.untilServed();
  const notes = [...visitor.acknowledged];
  const writtenAt = Date.now();
  await expect.poll(async () => (await showVolume()).replication?.asOf ?? 0, patiently).toBeGreaterThan(writtenAt);
  return notes;
}

async function printState(): Promise<void> {
  for (const line of ["events --last 80", `volume show ${volume}`, "workload show db", "logs db", "health"]) {
    const { stdout, stderr } = await rented.operator.run(...line.split(" "));
    process.stderr.write(stdout + stderr);
  }
}

/** The server's cable is pulled first, because the lab's kernel would still answer packets for a frozen or dead one. */
async function survive(fail: (host: Server) => Promise<unknown>, bringBack: (host: Server) => Promise<unknown>): Promise<void> {
  onTestFailed(printState, 60_000);
  const copied = await writeAndAwaitCopy();
  const shown = await showVolume();
  const { node } = shown;
  const earlier = listAside(shown);
  const host = hosts[Number(node.slice(1)) - 1]!;
  const prediction = await rented.aether(`cluster rehearse ${node}`);
  expect.soft(prediction).toMatch(/notes loses the data of the last .*, and returns by itself/);
  expect(await countDatabases(host)).toBeGreaterThan(0);

  visitor.entrances = hosts.filter((each) => each !== host).map(({ address }) => address);
  await setPort(host, "nomaster");
  const failedAt = performance.now();
  await rented.lab.on(host.name, `touch /var/lib/aetherd-agent/volumes/${volume}/last-write`);
  await fail(host);
  await expect.poll(() => visitor.failures.length, patiently).toBeGreaterThan(0);
  // What was written since the copy may be lost. All that is acknowledged from here on must stay.
  visitor.acknowledged.splice(copied.length);
  await visitor.untilServed();
  process.stderr.write(`${prediction}served again after ${Math.round((performance.now() - failedAt) / 1_000)} s\n`);

  await bringBack(host);
  await setPort(host, "master bridge0");
  const findAside = async () => listAside(await showVolume()).find((folder) => !earlier.includes(folder));
  await expect.poll(findAside, patiently).toBeDefined();
  const aside = await findAside();
  expect(await rented.lab.on(host.name, `ls ${aside}`)).toBe("cluster\nlast-write\n");
  expect(await countDatabases(host)).toBe(0);
  await expect.poll(async () => (await rented.operator.run("health")).stdout, patiently).toContain(aside);
  visitor.entrances = hosts.map(({ address }) => address);
  await visitor.untilServed();
  expect(await visitor.missing()).toEqual([]);
}

describe.skipIf((notesObstacle() ?? labObstacle()) !== null)("an application with failover", { timeout: 500_000 }, () => {
  beforeAll(async () => {
    rented = await RentedServers.rentBare(hosts);
    rented.operator.runMs = 600_000;
    const project = dirname(rented.composeFile);
    await rented.aether(
      `cluster init ${hosts.map(({ address }) => `--host admin@${address}`).join(" ")}`,
      0,
      rented.operator.folder,
    );
    await Promise.all([buildNotesProject(project), rented.aether("cluster bootstrap", 0, rented.operator.folder)]);
    await rented.aether(`deploy ${join(project, "failover.compose.yaml")}`);
    visitor = await NotesVisitor.arrive(rented.lab);
    visitor.begin(hosts.map(({ address }) => address));
  }, 900_000);
  afterAll(async () => {
    await visitor?.leave();
    await rented.close();
  });

  it("leaves a server that is cut off, which stops its database by itself", () =>
    survive(
      () => Promise.resolve(),
      async (host) => expect(await countDatabases(host)).toBe(0),
    ));

  it("leaves a frozen server, whose database takes no write of the others when it wakes up", () =>
    survive(
      (host) => setFrozen(host, 1),
      (host) => setPort(host, "master bridge0").then(() => setFrozen(host, 0)),
    ));

  it("leaves a dead server", () =>
    survive(
      ({ name }) => rented.lab.powerOff(name),
      ({ name }) => rented.lab.powerOn(name),
    ));
});
