/** Folders that a backup leaves out, and single files of a backup, with the real restic. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { parseBackupPath, type BackupFile } from "@aether/core/internal/storage/job/backup-path";
import { awaitsReaderStep } from "@aether/core/internal/storage/job/limits";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import { describe, expect, it, onTestFinished } from "vitest";
import { readTar } from "../../../host/tar.ts";
import { readOwnAttributes, setOwnAttributes } from "../replication/attributes.ts";
import { folderDriver } from "../drivers/folder.ts";
import { startJob } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

const volume = "story.0.data";
/** As listings write them. Several would match others if they were taken for patterns. */
const oddNames = ["a b", "a*", "ab", "[a]b", "-rf", "$HOME", "back\\\\slash", "two\\nlines\\n", "caf\\xe9", "caf\\xe8", "größe"];

/** The data folder is reached through a link, and has a name that is a pattern. */
async function setUp(files: readonly string[], exclude?: readonly string[]) {
  const top = fs.mkdtempSync(join(tmpdir(), "aether-files-"));
  onTestFinished(() => fs.rmSync(top, { recursive: true }));
  const folder = join(top, "link");
  fs.mkdirSync(join(top, "a[1]"));
  fs.symlinkSync("a[1]", folder);
  makeQuickRepository(join(folder, "repository"), "password");
  const driver = folderDriver(folder);
  const { path } = await driver.attach(volume, 2 ** 20, "folder");
  const at = (name: string): Buffer => Buffer.from(`${path}/${parseBackupPath(name)}`, "latin1");
  const write = (name: string, content: string): void => {
    fs.mkdirSync(at(name.replace(/[^/]*$/, "")), { recursive: true });
    fs.writeFileSync(at(name), content);
  };
  const start = (task: JobTask, changes: Partial<JobOrder> = {}) =>
    startJob({ folder, driver, instance: () => undefined }, task, changes);
  for (const name of files) write(name, `old ${name}`);
  let backup = "";
  const backUp = async (): Promise<void> => {
    const outcome = await start({ kind: "backup" }, exclude && { exclude }).outcome;
    expect(outcome.fault).toBeUndefined();
    backup = outcome.backup?.id ?? "";
    // With `root` in the catalog, a restore would not look for what is left out.
    if (exclude !== undefined) expect(outcome.backup).not.toHaveProperty("root");
  };
  const open = async (action: BackupRequest["action"], name: string) => {
    const { runner, outcome } = start({ kind: "read", from: volume, backup });
    await expect.poll(() => runner.report, { timeout: 30_000 }).toMatchObject({ progress: { step: awaitsReaderStep } });
    return { stream: runner.reader.connect({ t: "backup", job: "", action, path: name }), outcome };
  };
  const ask = async (action: BackupRequest["action"], name: string): Promise<Buffer> => {
    const { stream, outcome } = await open(action, name);
    const [output, errors] = await Promise.all([buffer(stream.stdout), text(stream.stderr), outcome]);
    if ((await stream.exited) !== 0) throw new Error(errors);
    return output;
  };
  return {
    ...{ top, at, write, start, backUp, open },
    read: (name: string): string => fs.readFileSync(at(name), "utf8"),
    restore: (name?: string, changes: Partial<JobOrder> = {}) =>
      start({ kind: "restore", from: volume, backup, ...(name !== undefined && { path: name }) }, changes).outcome,
    restoreAll: (first: string, ...morePaths: readonly string[]) =>
      start({ kind: "restore", from: volume, backup, path: first, morePaths }).outcome,
    async list(name = "", action: BackupRequest["action"] = "list"): Promise<readonly string[]> {
      const lines = (await ask(action, name)).toString().split("\n").slice(0, -1);
      return lines
        .map((line) => JSON.parse(line) as BackupFile)
        .map((file) => `${file.type} ${file.path}`)
        .toSorted();
    },
    async download(name: string): Promise<Record<string, string>> {
      const entries: Record<string, string> = {};
      for await (const entry of readTar(fs.createReadStream(save(await ask("download", name)))))
        entries[entry.name] = entry.link || (await text(entry.body));
      return entries;
    },
  };
  function save(bytes: Buffer): string {
    fs.writeFileSync(join(top, "archive"), bytes);
    return join(top, "archive");
  }
}

describe.skipIf(pathOf("restic") === undefined)("with restic", { timeout: 120_000 }, () => {
  it("a backup leaves out just the named folders, and a restore keeps them as they are", async () => {
    const site = await setUp(["rows", "cache/a", "deep/cache/a", "deep/t[m]p, x/a", "deep/tmp, x/a"], ["cache", "deep/t[m]p, x"]);
    await site.backUp();
    expect(await site.list()).toEqual(["excluded cache", "file rows", "folder deep"]);
    expect(await site.list("deep")).toEqual(["excluded deep/t[m]p, x", "folder deep/cache", "folder deep/tmp, x"]);
    await expect(site.download("cache/a")).rejects.toThrow("has left cache out");
    for (const name of ["rows", "cache/a", "deep/t[m]p, x/a"]) site.write(name, "new");
    expect(await site.restore("deep")).toEqual({ excluded: { kept: ["deep/t[m]p, x"], missing: [] } });
    expect([site.read("rows"), site.read("deep/t[m]p, x/a")]).toEqual(["new", "new"]);
    fs.rmSync(site.at("deep"), { recursive: true });
    expect(await site.restore()).toEqual({ excluded: { kept: ["cache"], missing: ["deep/t[m]p, x"] } });
    expect([site.read("rows"), site.read("cache/a")]).toEqual(["old rows", "new"]);
  });

  it("a volume that has only excluded folders is backed up as empty", async () => {
    const site = await setUp(["cache/a"], ["cache"]);
    await site.backUp();
    expect([await site.list(), await site.restore(), site.read("cache/a")]).toEqual([
      ["excluded cache"],
      { excluded: { kept: ["cache"], missing: [] } },
      "old cache/a",
    ]);
  });

  it("files with odd names are listed, downloaded and restored one by one", async () => {
    const names = oddNames.map((name) => `d/${name}`);
    const site = await setUp(names);
    await site.backUp();
    expect(await site.list("", "list-all")).toEqual(["folder d", ...names.map((name) => `file ${name}`)].toSorted());
    const archived = Object.fromEntries(oddNames.map((name) => [`./${parseBackupPath(name)}`, `old d/${name}`]));
    expect(await site.download("d")).toEqual({ "./": "", ...archived });
    expect(await site.download("d/caf\\xe9")).toEqual({ "./file": "old d/caf\\xe9" });
    expect(Object.keys(await site.download(""))).toContain("./d/a b");
    for (const name of names) site.write(name, "new");
    const chosen = ["d/a*", "d/[a]b", "d/back\\\\slash", "d/two\\nlines\\n", "d/caf\\xe9"];
    for (const name of chosen) expect(await site.restore(name)).toEqual({});
    expect(names.filter((name) => site.read(name) !== "new")).toEqual(chosen);
    expect(fs.readdirSync(site.at(""))).toEqual(["d"]);
  });

  it("a folder is replaced as a whole, with its parents, and the restore can be undone", async () => {
    const site = await setUp(["a/b/one", "gone/deep/two", "other"]);
    await site.backUp();
    for (const name of ["a/b/one", "a/b/since", "other"]) site.write(name, "new");
    fs.rmSync(site.at("gone"), { recursive: true });
    expect((await site.restore("nothing")).fault).toContain("has no nothing");
    await site.restore("gone/deep/two");
    expect((await site.restore("a/b", { keepAs: "kept" })).kept?.volumes).toEqual([volume]);
    expect([fs.readdirSync(site.at("a/b")), site.read("other"), site.read("gone/deep/two")]).toEqual([
      ["one"],
      "new",
      "old gone/deep/two",
    ]);
    await site.start({ kind: "rollback", name: "kept" }).outcome;
    expect([site.read("a/b/one"), site.read("a/b/since")]).toEqual(["new", "new"]);
  });

  it("several paths are restored at once, and a database's journals are restored or removed with it", async () => {
    const site = await setUp(["store-wal", "notes", "a b/c", "other"]);
    site.write("store", "SQLite format 3\0".padEnd(2 ** 20));
    await site.backUp();
    for (const name of ["store-wal", "store-shm", "store-journal", "notes-journal", "a b/c", "other"]) site.write(name, "new");
    expect(await site.restoreAll("a b/c", "store-shm", "store", "notes", "a b")).toEqual({});
    expect(fs.readdirSync(site.at(""))).toEqual(["a b", "notes", "notes-journal", "other", "store", "store-wal"]);
    expect(site.read("store-wal")).toBe("old store-wal");
    expect(site.read("a b/c")).toBe("old a b/c");
    expect(site.read("other")).toBe("new");
  });

  it("no link is followed out of the volume, neither one in the backup nor one made since", async () => {
    const site = await setUp(["up/file", "var/cache/a"], ["var/cache"]);
    const outside = join(site.top, "outside");
    fs.mkdirSync(join(outside, "cache"), { recursive: true });
    fs.writeFileSync(join(outside, "file"), "the node's");
    fs.symlinkSync(outside, site.at("up/out"));
    await site.backUp();
    expect(await site.download("up")).toEqual({ "./": "", "./file": "old up/file", "./out": outside });
    await expect(site.download("up/out/file")).rejects.toThrow("has no up/out/file");
    for (const name of ["up", "var"]) {
      fs.rmSync(site.at(name), { recursive: true });
      fs.symlinkSync(outside, site.at(name));
    }
    expect((await site.restore("up/file")).fault).toContain("restore that folder instead");
    expect((await site.restore("up")).fault).toBeUndefined();
    expect((await site.restore()).excluded).toEqual({ kept: [], missing: ["var/cache"] });
    expect([site.read("up/file"), fs.readFileSync(join(outside, "file"), "utf8")]).toEqual(["old up/file", "the node's"]);
  });

  it("a large listing arrives whole, and ends when its reader leaves", async () => {
    const site = await setUp(["z\\xff"]);
    for (let count = 0; count < 3_000; count++) fs.writeFileSync(site.at(`${"long".repeat(30)}${count}`), "");
    await site.backUp();
    const all = await site.list();
    expect([all.length, all.at(-1)]).toEqual([3_001, "file z\\xff"]);
    const { stream, outcome } = await site.open("list", "");
    await expect.poll(() => stream.stdout.readableLength, { timeout: 30_000 }).toBeGreaterThan(0);
    stream.kill();
    expect(await outcome).toEqual({});
  });

  it("an emptied volume keeps its mode, and its data can be had back", async () => {
    const site = await setUp(["rows"]);
    fs.chmodSync(site.at(""), 0o750);
    await site.start({ kind: "empty" }, { keepAs: "kept" }).outcome;
    expect([fs.readdirSync(site.at("")), fs.statSync(site.at("")).mode & 0o777]).toEqual([[], 0o750]);
    await site.start({ kind: "rollback", name: "kept" }).outcome;
    expect(site.read("rows")).toBe("old rows");
  });
});

describe("what restic does not keep", () => {
  it("the ACLs of the top folder come back", async () => {
    const { at, backUp, restore } = await setUp(["file"]);
    // user::rwx user:1234:rwx group::r-x mask::rwx other::r-x
    const acl = "0200000001000700ffffffff02000700d204000004000500ffffffff10000700ffffffff20000500ffffffff";
    const attributes = { "system.posix_acl_default": Buffer.from(acl, "hex").toString("base64") };
    const top = at("file").toString().replace(/file$/, "");
    await setOwnAttributes(top, attributes);
    await backUp();
    expect((await restore()).fault).toBeUndefined();
    expect(await readOwnAttributes(top)).toEqual(attributes);
  });

  it("a link whose target is in Latin-1 leads to its file again", async () => {
    const { at, read, backUp, restore } = await setUp(["m\\xfcll/caf\\xe9"]);
    fs.symlinkSync(Buffer.from("m\xfcll/caf\xe9", "latin1"), at("link"));
    await backUp();
    expect((await restore()).fault).toBeUndefined();
    expect(read("link")).toBe("old m\\xfcll/caf\\xe9");
  });
});
