import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { View } from "../../ports.ts";
import { folderDriver } from "../drivers/folder.ts";
import { SharedDriver } from "../drivers/shared-folder.ts";
import { assignmentOf } from "../../workloads/runtime/testing/task.ts";
import { emptyView } from "../../link/view.ts";
import { attachVolumes, deleteVolume, discardNewVolumes } from "./volumes.ts";
import { claimEpoch, ownThreads } from "../drivers/epoch-mark.ts";

/** With the driver `shared`, each call is another node's. */
function setUp(driver: "folder" | "shared") {
  const dir = mkdtempSync(join(tmpdir(), "aether-volumes-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const root = join(dir, "aether-volumes");
  mkdirSync(root);
  const node = (view: Partial<View>) => ({
    node: "a1",
    dataDir: driver === "shared" ? mkdtempSync(join(dir, "node-")) : dir,
    runtimes: { driver: async () => (driver === "shared" ? new SharedDriver(dir) : folderDriver(dir)) },
    view: () => ({ ...emptyView, ...view }),
  });
  const start = (generation: number, index: number, things = {}) =>
    attachVolumes(
      node({ things }),
      assignmentOf({ volumes: [{ name: "data", path: "d", sizeBytes: 1, driver }] }, { generation, index }),
    );
  return { root, node, start };
}

it.each(["folder", "shared"] as const)("a %s volume refuses an older epoch, also after claims at once", async (driver) => {
  const { start } = setUp(driver);
  await Promise.allSettled([9, 100, 20].map((index) => start(1, index)));
  await expect(start(1, 99)).rejects.toThrow("a writer of epoch 1.100, and refuses 1.99");
  await start(1, 100);
  await start(2, 3);
  await expect(start(1, 100)).rejects.toThrow("epoch 2.3");
});

it.each(["folder", "shared"] as const)("what a %s volume has left goes to no other tenant", async (driver) => {
  const { node } = setUp(driver);
  const volumes = [{ name: "data", path: "d", sizeBytes: 1, driver }];
  const start = async (tenant: string | null, used = false) =>
    (await attachVolumes(node({ things: { "volume/web.0.data": { used } } }), assignmentOf({ volumes }, { tenant })))["data"];
  const path = (await start("shop"))?.path ?? "";
  await start("shop");
  for (const tenant of ["blog", null]) await expect(start(tenant)).rejects.toThrow("of another owner has left its data");
  // As a release before the notes has left it.
  rmSync(`${path}@epoch/tenant=shop`);
  await expect(start("blog")).rejects.toThrow(`making the file ${path}@epoch/tenant=blog`);
  await start("shop", true);
  writeFileSync(`${path}@epoch/tenant=blog`, "");
  await start("blog");
  await expect(start("shop")).rejects.toThrow("of another owner");
  rmSync(path, { recursive: true });
  await start("shop");
});

it.each(["folder", "shared"] as const)(
  "the users of an application's %s volume start in any order, until a restore",
  async (driver) => {
    const id = "shop._app.data";
    const sources = setUp(driver).node({ things: { [`volume/${id}`]: { index: 9, used: false } } });
    const volumes = [{ name: "data", path: "d", sizeBytes: 1, driver, ofApplication: { id } }];
    const start = (index: number) => attachVolumes(sources, assignmentOf({ volumes }, { generation: 1, index }));
    const [first] = await Promise.all([100, 9, 20].map(start));
    const path = first?.["data"]?.path ?? "";
    await start(9);
    await discardNewVolumes(sources, assignmentOf({ volumes }, { generation: 1, index: 100 }));
    expect(statSync(path).mode & 0o777).toBe(0o755);

    await claimEpoch(path, { generation: 1, index: 200 });
    await expect(start(100)).rejects.toThrow("a writer of epoch 1.200");
    await start(201);
  },
);

it("a new volume is not taken for the unfinished standby of an earlier one", async () => {
  const { node, start } = setUp("folder");
  const note = join(node({}).dataDir, "volumes/web.0.data@epoch/standby-data=partial");
  await ownThreads.create(note);
  await start(1, 1);
  expect(existsSync(note)).toBe(false);
});

it("a volume that was used does not start empty", async () => {
  await expect(setUp("folder").start(1, 1, { "volume/web.0.data": { used: true } })).rejects.toThrow("is missing");
});

it("a node that is no longer the primary starts nothing with its stale data", async () => {
  await expect(setUp("folder").start(1, 1, { "volume/web.0.data": { holders: { primary: "a2" } } })).rejects.toThrow("on a2 now");
});

it("a migration's copy on shared storage takes a writer on any node once it is sealed and bound, and not before", async () => {
  const { root, start } = setUp("shared");
  const notes = join(root, "web.0.data@migration-shared");
  const bound = { "volume/web.0.data": { used: true, driver: "shared" } };
  for (const folder of [notes, join(root, "web.0.data")]) mkdirSync(folder);
  writeFileSync(join(notes, "filling=0000aaaa"), "");
  await expect(start(1, 1, bound)).rejects.toThrow("unfinished copy");
  writeFileSync(join(notes, "sealed=0000aaaa.5f3a"), "");
  await expect(start(1, 1, { "volume/web.0.data": { used: false, driver: "shared" } })).rejects.toThrow("unfinished copy");
  await start(1, 1, bound);
  expect(readdirSync(notes)).toEqual(["sealed=0000aaaa.5f3a"]);
});

it("data that a migration has closed takes a writer only after an abort", async () => {
  const { root, start } = setUp("shared");
  await start(1, 1);
  mkdirSync(join(root, "web.0.data@migration-shared"));
  writeFileSync(join(root, "web.0.data@migration-shared/closed=0000aaaa"), "");
  await expect(start(1, 2)).rejects.toThrow("may be stale");
  await expect(start(1, 2, { "volume-migration/0000aaaa": { phase: "sealing" } })).rejects.toThrow("may be stale");
  await start(1, 2, { "volume-migration/0000aaaa": { phase: "aborted" } });
  // A third node does not see the migration.
  await expect(start(1, 3, { "volume/web.0.data": { reopened: ["0000bbbb"] } })).rejects.toThrow("may be stale");
  await start(1, 3, { "volume/web.0.data": { reopened: ["0000aaaa"] } });
  writeFileSync(join(root, "web.0.data@migration-shared/closed=0000bbbb"), "");
  for (const reopened of [["0000aaaa"], ["0000bbbb"]])
    await expect(start(1, 4, { "volume/web.0.data": { reopened } })).rejects.toThrow("may be stale");
});

it("a bare mount point gets no data, and confirms no deletion", async () => {
  const { root, node, start } = setUp("shared");
  rmSync(root, { recursive: true });
  await expect(start(1, 1)).rejects.toThrow("mount the share");
  await expect(deleteVolume(node({}), "web.0.data", { driver: "shared" })).rejects.toThrow("mount the share");
  expect(existsSync(root)).toBe(false);
});

it("an old order does not delete a shared volume that was made anew", async () => {
  const { root, node, start } = setUp("shared");
  const remove = (index: number) => deleteVolume(node({ epoch: { generation: 1, index } }), "web.0.data", { driver: "shared" });
  await start(1, 50);
  await expect(remove(40)).rejects.toThrow("refuses 1.40");
  expect(readdirSync(root)).toContain("web.0.data");
  await remove(60);
  expect(readdirSync(root)).toEqual([]);
});

it("a tenant's machine gets no folder in which a container has left a link for a disk", async () => {
  const { node } = setUp("folder");
  const volumes = [{ name: "data", path: "/d", sizeBytes: 1, driver: "folder" }] as const;
  const start = (kind: "vm" | "container") => attachVolumes(node({}), assignmentOf({ kind, volumes }, { tenant: "shop" }));
  await start("vm");
  symlinkSync("elsewhere", join((await start("container"))["data"]?.path ?? "", "disk.raw.new"));
  await expect(start("vm")).rejects.toThrow("that is no plain file");
});

it("a machine learns that its volume has been used, also in a folder", async () => {
  const { node } = setUp("folder");
  const machine = assignmentOf({ kind: "vm", volumes: [{ name: "data", path: "/d", sizeBytes: 1, driver: "folder" }] });
  for (const used of [false, true]) {
    const { data } = await attachVolumes(node({ things: { "volume/web.0.data": { used } } }), machine);
    expect(data?.isUsed === true).toBe(used);
  }
});

it.each(["folder", "shared"] as const)(
  "a refused placement leaves no %s volume that it has made, and deletes no other",
  async (driver) => {
    const { node } = setUp(driver);
    const placed = (index: number) => assignmentOf({ volumes: [{ name: "data", path: "d", sizeBytes: 1, driver }] }, { index });
    const refuse = async (index: number): Promise<string> => {
      const { data } = await attachVolumes(node({}), placed(index));
      await discardNewVolumes(node({ epoch: { generation: 1, index } }), placed(index));
      return data?.path ?? "";
    };
    expect(readdirSync(join(await refuse(10), ".."))).toEqual([]);
    await attachVolumes(node({}), placed(20));
    expect(existsSync(await refuse(30))).toBe(true);
  },
);

it("a plugged disk is claimed with the epoch of its order, which a machine that had it before cannot match", async () => {
  const { node } = setUp("shared");
  const plug = (placed: number, index: number) => {
    const entry = {
      name: "+disk",
      path: "",
      sizeBytes: 1,
      driver: "shared",
      volume: "disk",
      plug: { slot: 1, generation: 1, index },
    } as const;
    return attachVolumes(node({}), assignmentOf({ volumes: [entry] }, { generation: 1, index: placed }));
  };
  await plug(20, 30);
  await plug(10, 40);
  await expect(plug(20, 30)).rejects.toThrow("a writer of epoch 1.40, and refuses 1.30");
});

it("a new standalone volume neither uses nor deletes what had its name before", async () => {
  const { root, node } = setUp("shared");
  const sources = node({ things: { "volume/home": { used: false } } });
  const entry = { driver: "shared", volume: "home" } as const;
  mkdirSync(join(root, "home"));
  const assignment = assignmentOf({ volumes: [{ ...entry, name: "data", path: "d", sizeBytes: 1 }] });
  await expect(attachVolumes(sources, assignment)).rejects.toThrow("of another owner has left its data");
  await deleteVolume(sources, "home", entry);
  expect(readdirSync(root)).toEqual(["home"]);
});

it("removing an unused standalone volume deletes nothing that another tenant has left under its name", async () => {
  const { node } = setUp("folder");
  const entry = { name: "data", path: "d", sizeBytes: 1, driver: "folder", volume: "disk" } as const;
  const { data } = await attachVolumes(node({}), assignmentOf({ volumes: [entry] }, { tenant: "shop" }));
  const isKeptBy = async (tenant?: string): Promise<boolean> => {
    await deleteVolume(node({ things: { "volume/disk": { used: false, tenant } } }), "disk", entry);
    return existsSync(data?.path ?? "");
  };
  expect([await isKeptBy("blog"), await isKeptBy(), await isKeptBy("shop")]).toEqual([true, true, false]);
});

it.each(["folder", "shared"] as const)(
  "a container's new %s volume is open to its users, and not to the host's",
  async (driver) => {
    const volumes = [{ name: "data", path: "/data", sizeBytes: 1, driver }];
    const { data } = await attachVolumes(setUp(driver).node({}), assignmentOf({ kind: "container", volumes }));
    expect(statSync(data?.path ?? "").mode & 0o777).toBe(0o755);
    expect(statSync(join(data?.path ?? "", "..")).mode & 0o007).toBe(0);
  },
);

it("a new volume does not get the data that another application has left under its id", async () => {
  const { node } = setUp("folder");
  const volumes = [{ name: "data", path: "d", sizeBytes: 1, driver: "folder" }] as const;
  const start = (application: string, used = false) =>
    attachVolumes(
      node({ things: { "volume/web.0.data": { used } } }),
      assignmentOf({ volumes }, { origin: { application, service: "web", release: 1 } }),
    );
  await start("blog");
  await expect(start("wiki")).rejects.toThrow("application=wiki");
  // A volume that is in use may be renamed, or handed over.
  await start("news", true);
  await start("news");
});
