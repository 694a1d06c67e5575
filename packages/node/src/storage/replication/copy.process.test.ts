/** Copies between two agents' replicators, over real sockets and disks. */
import { randomUUID } from "node:crypto";
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { addEntry, type Entry } from "../../agent/storage/replication/listing.ts";
import { whilePaused } from "../../agent/storage/replication/pause.ts";
import { ReplicaStore } from "../../agent/storage/replication/store.ts";
import { attachVolumes } from "../../agent/storage/volumes/volumes.ts";
import { claimEpoch } from "../../agent/storage/drivers/epoch-mark.ts";
import { listWithoutRoom } from "../../agent/storage/replication/promotion-room.ts";
import { folderDriver, replicaFolder } from "../../agent/storage/drivers/folder.ts";
import { lostPromotions } from "../../agent/storage/drivers/promotion-note.ts";
import { LocatedDriver } from "../../agent/storage/drivers/shared-folder.ts";
import { Launcher } from "../../agent/workloads/runtime/launcher.ts";
import { assignmentOf, dataDirOf, disposeTask, taskOf } from "../../agent/workloads/runtime/testing/task.ts";
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import { emptyView } from "../../agent/link/view.ts";
import { id, startPair } from "./testing/pair.ts";
import { useSmallSegments } from "./testing/small-segments.ts";

vi.setConfig({ testTimeout: 120_000 });
const patiently = { timeout: 60_000 };

/** The node a is the primary, and b its replica. */
async function setUp(hasCgroups = true, names = ["data"]) {
  const task = taskOf({ volumes: names.map((name) => ({ name, path: name, sizeBytes: 1, driver: "folder" })) });
  const storages = Object.fromEntries(names.map((name) => [`web.0.${name}`, { driver: "folder" } as const]));
  const dir = dataDirOf(task);
  const launcher = new Launcher(dataDirOf(task));
  const locate = () => ({ ...launcher.locate(task), ...(!hasCgroups && { cgroups: [] }) });
  const { order, copy, wire, close, things } = await startPair(
    { driver: "folder" },
    (node) => ({
      dataDir: join(dir, node),
      launcher: { locate },
      driver: async () => folderDriver(join(dir, node)),
      tasks: () => (node === "a" && locate().pid !== undefined ? [task] : []),
    }),
    storages,
  );
  const placeOn = (node: string): string => join(dir, node, "volumes", id);
  onTestFinished(async () => {
    vi.useRealTimers();
    await close();
    await disposeTask(task);
  });
  const sh = (node: string, script: string): string =>
    execFileSync("sh", ["-ec", script], { cwd: placeOn(node), encoding: "latin1" });
  const run = (script: string) =>
    launcher.start(task, {
      command: ["/bin/sh", "-c", script],
      environment: { PATH: "/usr/bin:/bin" },
      cwd: placeOn("a"),
      limits: null,
    });
  mkdirSync(placeOn("a"), { recursive: true });
  await order();
  return { order, copy, sh, run, wire, placeOn, locate, dir, things };
}

it("a node that sees the primary's own disk at the location sets nothing aside, and refuses to be its replica", async () => {
  const task = taskOf({});
  const location = dataDirOf(task);
  mkdirSync(join(location, "aether-volumes"), { recursive: true });
  const optionsOf = (node: string) => ({ dataDir: join(location, node), driver: async () => new LocatedDriver(location) });
  const { order, copy, close } = await startPair({ driver: "folder", location }, (node) => ({
    ...optionsOf(node),
    launcher: new Launcher(location),
    tasks: () => [],
  }));
  onTestFinished(() => close().then(() => disposeTask(task)));
  await attachVolumes(
    { ...optionsOf("a"), node: "a", runtimes: optionsOf("a"), view: () => emptyView },
    assignmentOf({ volumes: [{ name: "data", path: "data", sizeBytes: 1, driver: "folder", location }] }),
  );
  await order({ replica: null });
  await order();
  expect(readdirSync(join(location, "aether-volumes"))).toEqual([id, `${id}@epoch`]);
  await expect(copy()).rejects.toThrow("give each node a disk of its own");
});

it.for([false, true])(
  "a promoted replica has the same tree, and a second copy sends only what differs (segments: %s)",
  async (has) => {
    if (has) useSmallSegments();
    const { order, copy, sh, wire } = await setUp();
    sh(
      "a",
      String.raw`mkdir -p d/e gone; head -c 5000000 /dev/urandom >big; : >empty; echo 1 >"$(printf 'caf\351\n\205 x')"; echo 2 >d/ü
    ln d/ü hard; ln -s /no/such link; ln -s .. d/up; truncate -s 5M sparse; echo end >>sparse; truncate -s 7500K sparse; mkfifo pipe
    chown 12:34 empty 2>/dev/null || :; chmod 2750 empty; find . -exec touch -h -d @1000000 {} +`,
    );
    // The files count as settled.
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 600_000 });
    await copy();
    sh(
      "a",
      "printf changed | dd of=big bs=1 seek=2000000 conv=notrunc status=none; rm -r gone pipe; mv d moved; touch -d @1000000 . big",
    );
    wire.bytes = 0;
    await copy();
    expect(Math.round(wire.bytes / 2 ** 20)).toBe(1);
    expect((await order({ promoting: true })).b?.unpacked).toBe(true);
    const tree = String.raw`{ find . -printf '%p %y %m %U:%G %n %l %Ts\n'; find . -type f -exec cksum {} +; } | LC_ALL=C sort`;
    expect(sh("b", tree)).toBe(sh("a", tree));
  },
);

/** The ACL lets user 1234 read. The capability is CAP_NET_BIND_SERVICE, which only root may give. */
const setAttributes = String.raw`import os, struct
acl = struct.pack("<I" + "HHi" * 5, 2, 1, 6, -1, 2, 4, 1234, 4, 0, -1, 16, 4, -1, 32, 0, -1)
for name in (b"d/caf\xe9\nx", b"large", b"."): os.setxattr(name, "user.a=b%", b"\0\xff\n" + name)
os.setxattr("large", "system.posix_acl_access", acl)
os.setxattr("d", "system.posix_acl_default", acl)
if os.getuid() == 0: os.setxattr("program", "security.capability", struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0))`;
const printAttributes = `import os
for folder, _, names in sorted(os.walk(b".")):
  for path in [folder] + [folder + b"/" + name for name in sorted(names)]:
    print(path, os.stat(path).st_mode, [(name, os.getxattr(path, name)) for name in sorted(os.listxattr(path))])`;

it("a promoted replica has the ACLs and extended attributes of the last copy", async ({ skip }) => {
  const { order, copy, sh, placeOn } = await setUp();
  const python = (node: string, program: string) =>
    spawnSync("python3", ["-c", program], { cwd: placeOn(node), encoding: "utf8" });
  sh(
    "a",
    String.raw`mkdir d; echo 1 >d/plain; echo 2 >"$(printf 'd/caf\351\nx')"
    head -c 3000000 /dev/urandom >large; ln large other; echo 3 >program; chown 12:34 program 2>/dev/null || :`,
  );
  // The files count as settled, so the second copy finds the attributes by their stamps alone.
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 600_000 });
  await copy();
  skip(python("a", setAttributes).status !== 0, "needs python3, user attributes and ACLs");
  await copy();
  await copy();
  expect((await order({ promoting: true })).b?.unpacked).toBe(true);
  expect(python("a", printAttributes).stdout).toContain("posix_acl_default");
  expect(python("b", printAttributes).stdout).toBe(python("a", printAttributes).stdout);
  expect(sh("b", "cat program; cksum other")).toBe(sh("a", "cat program; cksum other"));
});

it("a replica knows whether its disk has the room to unpack it, and holes need none", async () => {
  const { copy, sh, placeOn } = await setUp();
  sh("a", "head -c 3000000 /dev/urandom >data; truncate -s 100M sparse");
  await copy();
  const replica = { id, primary: "a", place: placeOn("b"), driver: "folder" };
  const note = join(replicaFolder(replica.place), "unpacked-bytes");
  expect([Math.round(Number(readFileSync(note)) / 1e6), await listWithoutRoom([replica])]).toEqual([3, new Set()]);
  // The replicas of one primary count together.
  const { bavail, bsize } = statfsSync(note);
  writeFileSync(note, String(Math.floor(0.4 * bavail * bsize)));
  const ids = ["one", "two", "three"];
  expect(await listWithoutRoom(ids.map((each) => ({ ...replica, id: each })))).toEqual(new Set(ids));
});

it("a copy that breaks off, or finds no data, leaves the one before", async () => {
  const { order, copy, sh, wire } = await setUp();
  sh("a", "echo old >a");
  await copy();
  sh("a", "echo new >a; head -c 4000000 /dev/urandom >b");
  wire.breaksAt = 2_500_000;
  await expect(copy()).rejects.toThrow("broke off");
  wire.breaksAt = Infinity;
  sh("a", 'rm -r "$PWD"');
  await expect(copy()).rejects.toThrow("a: the volume's data is missing");
  await order({ promoting: true });
  expect(sh("b", "cat *")).toBe("old\n");
});

it("a file that has become large keeps its chunks, and the replica mends its segments and keeps no others", async () => {
  const { order, copy, sh, wire, placeOn } = await setUp();
  const inReplica = (script: string): string => sh("a", `cd ${placeOn("b")}@replica; ${script}`).trim();
  const change = (...places: number[]) =>
    places.map((at) => sh("a", `head -c 9 /dev/urandom | dd of=big bs=1M seek=${at} conv=notrunc status=none`));
  const sentMiB = async (): Promise<number> => {
    wire.bytes = 0;
    await copy();
    return Math.round(wire.bytes / 2 ** 20);
  };
  const promoted = async () => [(await order({ promoting: true })).b?.unpacked, await order()][0];
  sh("a", "head -c 10M /dev/urandom >big");
  await copy();
  useSmallSegments();
  change(5);
  // The files count as settled.
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 600_000 });
  expect([await sentMiB(), inReplica("ls chunks")]).toEqual([1, ""]);

  const before = sh("a", "cksum big");
  change(0, 4, 5, 8, 9);
  wire.bytes = 0;
  wire.breaksAt = 3.5 * 2 ** 20;
  await expect(copy()).rejects.toThrow("broke off");
  wire.breaksAt = Infinity;
  await order({ promoting: true });
  expect(sh("b", "cksum big")).toBe(before);
  await order();
  await copy();
  // Ten chunks, and three lists.
  expect(inReplica("find segments -type f | wc -l")).toBe("13");

  inReplica("rm $(find segments -size +100k | head -n 1)");
  expect([await promoted(), await sentMiB()]).toEqual([{ fault: `the replica's copy of "/big" is damaged` }, 1]);
  await order({ promoting: true });
  expect(sh("b", "cksum big")).toBe(sh("a", "cksum big"));
  await order();
  sh("a", "rm big");
  await copy();
  expect(inReplica("ls segments")).toBe("");
});

it("two folders of a busy writer are copied at one moment", async () => {
  const { order, copy, sh, run } = await setUp(true, ["data", "log"]);
  sh("a", "mkdir ../web.0.log; : >lines; head -c 4M /dev/urandom >big");
  await run("while :; do echo >>../web.0.log/lines; echo >>lines; done");
  await expect.poll(() => Number(sh("a", "wc -l <lines")), patiently).toBeGreaterThan(0);
  const set = { id: "both", size: 2, isOfFolders: true };
  await Promise.all([copy({ set }), copy({ set, volume: "web.0.log" })]);
  await order({ promoting: true });
  expect([0, 1]).toContain(Number(sh("b", "wc -l <../web.0.log/lines")) - Number(sh("b", "wc -l <lines")));
});

it("the writer of two folders is not paused for longer than either allows", async () => {
  const { copy, sh, run } = await setUp(true, ["data", "log"]);
  sh("a", "mkdir ../web.0.log; : >lines; head -c 4M /dev/urandom >big");
  await run("while :; do echo >>lines; done");
  const copyBoth = (): Promise<unknown> => {
    const set = { id: randomUUID(), size: 2, isOfFolders: true };
    return Promise.all([copy({ set }).catch(String), copy({ set, volume: "web.0.log", maxPauseMs: 0 }).catch(String)]);
  };
  // A copy during which the writer gets no turn needs no pause.
  await expect.poll(copyBoth, patiently).toContainEqual(expect.stringContaining("in a pause of 0s"));
});

it("a replica refuses an older order and an older epoch", async () => {
  const { copy, placeOn } = await setUp();
  await expect(copy({ index: 0 })).rejects.toThrow("b: its view gives it no such part");
  await claimEpoch(placeOn("a"), { generation: 1, index: 9 });
  await claimEpoch(placeOn("b"), { generation: 1, index: 10 });
  await expect(copy()).rejects.toThrow("b: the volume has had a writer of epoch 1.10, and refuses 1.9");
});

it("a damaged replica is not promoted, and the next copy mends it", async () => {
  const { order, copy, sh, placeOn } = await setUp();
  const replica = new ReplicaStore(placeOn("b"));
  sh("a", "echo 1 >a; echo 2 >b");
  await copy();
  sh("a", `for chunk in ${replica.path}/chunks/*; do echo rot >$chunk; done`);
  expect((await order({ promoting: true })).b?.unpacked).toEqual({ fault: `the replica's copy of "/a" is damaged` });
  expect(await replica.inventory("")).toEqual([]);
  sh("a", `cd ${replica.path}; sed -i 2d listing; mv chunks/* new`);
  expect((await order({ promoting: true })).b?.unpacked).toEqual({ fault: "the replica's listing is damaged" });
  await order();
  await copy();
  await order({ promoting: true });
  expect(sh("b", "cat a b")).toBe("1\n2\n");
});

it("the old primary sets its data aside, and keeps it when it becomes the replica", async () => {
  const { order, copy, sh, placeOn } = await setUp();
  await claimEpoch(placeOn("a"), { generation: 1, index: 1 });
  await copy();
  await claimEpoch(placeOn("a"), { generation: 1, index: 2 });
  sh("a", "echo precious >late");
  await order({ promoting: true });
  const { a, b } = await order({ primary: "b", replica: "a", promoted: { generation: 1, index: 3 } });
  await copy({ from: "b", to: "a" });
  expect([readFileSync(`${a?.leftovers[0]}/late`, "utf8"), b?.leftovers]).toEqual(["precious\n", []]);
});

it("the old primary of an empty volume has nothing to set aside", async () => {
  const { order, copy, placeOn } = await setUp();
  await copy();
  await order({ promoting: true });
  expect(existsSync(placeOn("a"))).toBe(true);
  const { a } = await order({ primary: "b", replica: null, promoted: { generation: 1, index: 3 } });
  expect([a?.leftovers, existsSync(placeOn("a"))]).toEqual([[], false]);
});

it("the source of a migration leaves its kept copy in place, and goes on reporting what it has set aside earlier", async () => {
  const { order, sh, placeOn, things } = await setUp();
  const earlier = `${placeOn("a")}@aside-20260101T000000.000Z`;
  mkdirSync(earlier);
  sh("a", "echo kept >file");
  things[volumeMigrationsInView.key("m1")] = { source: { node: "a" }, roles: ["source"], volumes: [{ id }] };
  const { a } = await order({ primary: "b", replica: null });
  expect([sh("a", "cat file"), a?.leftovers]).toEqual(["kept\n", [earlier]]);
});

it("a promoted node knows that it was, until it sets its data aside", async () => {
  const { order, copy, dir } = await setUp();
  const promoted = { generation: 1, index: 3 };
  const holders = { primary: "a", replica: "b", superseded: true, promoting: false, promoted: null, reclaims: true } as const;
  const claims = (changes = {}) =>
    Object.values(
      lostPromotions(
        join(dir, "b"),
        new Map([[id, { wanted: "kept", index: 1, driver: "folder", sizeBytes: 1, holders: { ...holders, ...changes } }]]),
      ),
    );
  await copy();
  await order({ promoting: true });
  expect(claims()).toEqual([]);
  await order({ primary: "b", replica: null, promoted });
  expect([claims(), claims({ promoted })]).toEqual([[{ promoted }], []]);
  await order();
  expect(claims()).toEqual([]);
});

it("a former replica keeps its copy until the next has one", async () => {
  const { order, copy, placeOn } = await setUp();
  await copy();
  expect((await order({ replica: "c" })).b?.leftovers).toEqual([`${placeOn("b")}@replica`]);
  expect((await order({ replica: "c", superseded: true })).b?.leftovers).toEqual([]);
});

it.each([true, false])(
  "a busy writer's files are of one moment, and no pause outlasts its limit (cgroups: %s)",
  async (hasCgroups) => {
    const { order, copy, sh, run, locate } = await setUp(hasCgroups);
    const sizes = (node: string) => sh(node, "stat -c %s a z").split("\n", 2).map(Number) as [number, number];
    sh("a", ": >a; : >z");
    // In a session of its own, like each process of PostgreSQL.
    const loop =
      "while echo >>a && echo >>z; do head -c 65536 /dev/urandom | dd of=m conv=notrunc status=none bs=1M seek=8; done";
    await run(`setsid -w sh -c '${loop}' & wait`);
    await expect.poll(() => sizes("a")[1], patiently).toBeGreaterThan(1);
    await copy();
    await order({ promoting: true });
    const [a, z] = sizes("b");
    expect([0, 1]).toContain(a - z);
    const hang = async (over: AbortSignal) => over.aborted || once(over, "abort");
    await expect(whilePaused(locate(), 50, hang)).rejects.toThrow("raise max_pause");
    const [before] = sizes("a");
    await expect.poll(() => sizes("a")[0], patiently).toBeGreaterThan(before);
  },
);

it("the end of a copy's pause does not end a snapshot's", async () => {
  const { sh, run, locate } = await setUp();
  const size = () => Number(sh("a", "wc -c <a"));
  sh("a", ": >a");
  await run("while echo >>a; do sleep 0.01; done");
  await expect.poll(size, patiently).toBeGreaterThan(1);
  const copying = whilePaused(locate(), 60_000, () => sleep(100));
  const growth = await whilePaused(locate(), 60_000, async () => {
    await copying;
    await sleep(100);
    const before = size();
    await sleep(300);
    return size() - before;
  });
  expect(growth).toBe(0);
});

it.each(["/..", "/d/../..", "/link/x", "x", "/d", "/\u012e\u012e"])("a listing refuses the path %s", (path) => {
  const listing = new Map<string, Entry>();
  for (const [known, type] of Object.entries({ "/": "folder", "/d": "folder", "/link": "symlink" }))
    addEntry(listing, JSON.stringify({ path: known, type }));
  expect(() => addEntry(listing, JSON.stringify({ path, type: "folder" }))).toThrow("cannot have");
});
