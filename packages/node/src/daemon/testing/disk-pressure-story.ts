/** Run as root in namespaces of its own, where the node's data folder is a disk of 200 MiB. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { waitUntil } from "@aether/system/internal/wait";
import { assignmentOf } from "../../agent/workloads/runtime/testing/task.ts";
import { agentFolder } from "../../cluster/configuration/agent-folder.ts";
import { openWork, order } from "./open-work.ts";

const MiB = 2 ** 20;
const dataDir = process.argv[2] ?? "";
execFileSync("sh", ["-ec", 'ip link set lo up; mount -t tmpfs -o size=200m,mode=755 disk "$0"', dataDir]);
// A member comes to this disk near the end.
const memberFolder = join(dataDir, "member");
const work = await openWork(dataDir, undefined, memberFolder);
const things: Record<string, unknown> = {};
const reportOf = (id: string) => work.observe().states[`placement/${id}`] as PlacementReport | undefined;
const reaches = async (id: string, phase: string) =>
  assert.ok(await waitUntil(async () => reportOf(id)?.phase === phase, 60_000), `${id}: ${JSON.stringify(reportOf(id))}`);
const awaitsRoom = async (id: string) =>
  assert.ok(
    await waitUntil(async () => reportOf(id)?.message.includes("it starts when there is room") === true, 60_000),
    `${id}: ${JSON.stringify(reportOf(id))}`,
  );

// A refused placement deletes a volume that was made at its own index.
let lastIndex = 0;

function place(id: string, tenant: string | null): void {
  const volumes = [{ name: "data", path: "data", sizeBytes: 10 * MiB, driver: "folder" }] as const;
  const resources = { cpuMillis: 1_000, memoryBytes: 2 ** 30, diskBytes: 0 };
  things[`placement/${id}`] = assignmentOf(
    { command: ["sleep", "600"], volumes, resources },
    { workload: id.split(".")[0] ?? "", tenant, index: ++lastIndex },
  );
  order(work, { ...things });
}

async function write(id: string, file: string, mib: number): Promise<void> {
  const { exited } = await work.exec(id, { command: ["sh", "-c", `head -c ${mib * MiB} /dev/zero >${file}`] });
  assert.equal(await exited, 0);
}

const tenants = { "own.0.aa": null, "modest.0.aa": "bank", "scratch.0.aa": "shop", "hoard.0.aa": "mill" };
const phases = () => Object.keys(tenants).map((id) => reportOf(id)?.phase);
for (const [id, tenant] of Object.entries(tenants)) place(id, tenant);
for (const id of Object.keys(tenants)) await reaches(id, "running");

// While there is room, nobody is stopped.
await write("own.0.aa", "data/file", 40);
await write("modest.0.aa", "data/file", 9);
await write("modest.0.aa", "notes", 1);
await write("scratch.0.aa", "file", 3);
await write("hoard.0.aa", "data/file", 60);
await work.relieveDiskPressure();
assert.deepEqual(phases(), ["running", "running", "running", "running"]);

// The node's own files take most of the rest.
writeFileSync(join(dataDir, "journal"), Buffer.alloc(83 * MiB));
await work.relieveDiskPressure();
await reaches("scratch.0.aa", "failed");
await awaitsRoom("hoard.0.aa");
assert.deepEqual(phases(), ["running", "running", "failed", "restarting"]);
assert.match(reportOf("hoard.0.aa")?.message ?? "", /nearly full, and its volume data has 50 MiB more than its size/);

// Its volume is still there, so it waits for room, and then starts by itself.
rmSync(join(dataDir, "journal"));
await reaches("hoard.0.aa", "running");

// Of the operator's own volumes, the one that takes the last room is stopped, and not the one that is furthest beyond its size.
await write("hoard.0.aa", "data/file", 0);
place("leak.0.aa", null);
await reaches("leak.0.aa", "running");
await work.relieveDiskPressure();
await write("own.0.aa", "data/more", 121);
await write("leak.0.aa", "data/file", 20);
await work.relieveDiskPressure();
await write("leak.0.aa", "data/more", 6);
await work.relieveDiskPressure();
await awaitsRoom("leak.0.aa");
delete things["placement/leak.0.aa"];
place("leak.0.bb", null);
await reaches("leak.0.bb", "refused");
assert.deepEqual(phases().slice(0, 2), ["running", "running"]);

// Alone on its disk, it may take the rest.
for (const id of ["modest.0.aa", "hoard.0.aa"]) delete things[`placement/${id}`];
order(work, { ...things });
assert.ok(await waitUntil(async () => work.observe().running.length === 1, 30_000));
await write("own.0.aa", "data/rest", 2);
await work.relieveDiskPressure();
assert.equal(reportOf("own.0.aa")?.phase, "running");

// Beside a member, it must not.
mkdirSync(memberFolder);
await work.relieveDiskPressure();
await awaitsRoom("own.0.aa");
delete things["placement/own.0.aa"];
place("own.0.bb", null);
await reaches("own.0.bb", "refused");

// A writer that is faster than any check takes the last block. The agent still stops it, and the neighbour keeps its data.
delete things["placement/own.0.bb"];
for (const volume of ["own.0.data", "leak.0.data"]) rmSync(join(dataDir, "volumes", volume), { recursive: true });
await agentFolder(dataDir).reserve.refill();
place("modest.0.bb", "bank");
place("burst.0.aa", "mill");
for (const id of ["modest.0.bb", "burst.0.aa"]) await reaches(id, "running");
assert.throws(() => writeFileSync(join(dataDir, "volumes/burst.0.data/file"), Buffer.alloc(200 * MiB)), /ENOSPC/);
await awaitsRoom("burst.0.aa");
assert.equal(reportOf("modest.0.bb")?.phase, "running");
assert.equal(statSync(join(dataDir, "volumes/modest.0.data/file")).size, 9 * MiB);
rmSync(join(dataDir, "volumes/burst.0.data/file"));

// Where no file system enforces a limit, the instance is stopped, and starts again once the size is raised.
const limited = { wanted: "kept", index: 1, driver: "folder", sizeBytes: 10 * MiB, used: true, isLimited: true };
await write("modest.0.bb", "data/more", 2);
things["volume/modest.0.data"] = limited;
order(work, { ...things });
await work.checkDiskUse();
await reaches("modest.0.bb", "restarting");
assert.match(reportOf("modest.0.bb")?.message ?? "", /its volume data holds 11 MiB, more than its size of 10 MiB/);
things["volume/modest.0.data"] = { ...limited, sizeBytes: 20 * MiB };
order(work, { ...things });
await reaches("modest.0.bb", "running");

order(work, {});
assert.ok(await waitUntil(async () => work.observe().running.length === 0, 30_000));
await work.close();
process.exit(0);
