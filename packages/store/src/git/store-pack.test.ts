import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, describe, expect, it } from "vitest";
import { fileFolder, withFile } from "../file-folder.ts";
import { noPace } from "../pace.ts";
import { consolidate } from "./consolidate.ts";
import { ObjectDamaged } from "./object.ts";
import { OidTable } from "./oid-table.ts";
import { PackIndex } from "./pack-index.ts";
import { writeIndex } from "./pack-index-writer.ts";
import { ProtocolFault } from "./pkt-line.ts";
import { Repository } from "./repository.ts";
import { Steps } from "./steps.ts";
import { storePack } from "./store-pack.ts";
import { rowPath, rowText, startStory } from "./testing/story.ts";
import { unsynced } from "./testing/unsynced.ts";
import type { Transfer } from "./transfer.ts";

const folders: string[] = [];
afterEach(() => {
  for (const dir of folders.splice(0)) rmSync(dir, { recursive: true });
});

function folder(): string {
  const dir = mkdtempSync(join(tmpdir(), "aether-index-pack-"));
  folders.push(dir);
  return dir;
}

const environment = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_SYSTEM: "/dev/null" };
const git = (dir: string, ...args: string[]): string =>
  execFileSync("git", ["-C", dir, ...args], { encoding: "utf8", env: environment, stdio: ["ignore", "pipe", "pipe"] });
const steps = new Steps(noPace);
const transfer: Transfer = { steps, signal: new AbortController().signal, onReceived: () => undefined };

/** Forty rows and a dozen commits, in one pack that git has made; its deltas say their bases by name if asked for. */
async function packedByGit(byName: boolean): Promise<{ repository: Repository; pack: string }> {
  const dir = join(folder(), "a.git");
  const repository = await Repository.create(dir, unsynced(dir));
  const story = await startStory(repository);
  for (let n = 0; n < 12; n++)
    await story.commit(
      Array.from({ length: n === 0 ? 40 : 4 }, (_, i) => [rowPath((n * 3 + i) % 40), rowText((n * 3 + i) % 40, n)]),
    );
  git(dir, "-c", `repack.useDeltaBaseOffset=${String(!byName)}`, "repack", "-adfq");
  const name = readdirSync(join(dir, "objects/pack")).find((each) => each.endsWith(".pack")) ?? "";
  return { repository, pack: join(dir, "objects/pack", name) };
}

/** Stores the pack in an empty repository. Gives the error, and the files that are left. */
async function stored(pack: Buffer, given = transfer): Promise<{ error: unknown; files: Record<string, Buffer> }> {
  const repository = await Repository.create(folder());
  const error = await storePack(repository, Readable.from([pack]), given).catch((cause: unknown) => cause);
  const packs = join(repository.dir, "objects/pack");
  return { error, files: Object.fromEntries(readdirSync(packs).map((name) => [name, readFileSync(join(packs, name))])) };
}

const withChecksum = (body: Buffer): Buffer => Buffer.concat([body, hash("sha1", body, "buffer")]);

describe("a pack that came from elsewhere", { timeout: 60_000 }, () => {
  it.each([false, true])("is named and indexed as git does it (deltas name their bases: %s)", async (byName) => {
    const { pack } = await packedByGit(byName);
    const gits = [pack, pack.replace(/pack$/, "idx")].map((path) => [basename(path), readFileSync(path)] as const);
    expect(await stored(readFileSync(pack))).toEqual({ error: undefined, files: Object.fromEntries(gits) });
  });

  it("is refused, and leaves nothing, when it is cut or any byte of it is another", async () => {
    const sound = readFileSync((await packedByGit(false)).pack);
    const refused = { error: expect.any(ProtocolFault), files: {} };
    for (let at = 0; at < sound.length; at += 997) {
      const altered = Buffer.from(sound);
      altered[at] = (altered[at] as number) ^ (1 << (at % 8));
      expect(await stored(altered), `byte ${at}`).toEqual(refused);
    }
    for (const length of [0, 11, 12, 40, sound.length - 21]) expect(await stored(sound.subarray(0, length))).toEqual(refused);
  });

  it("is refused when its checksum is right and an object is damaged, missing, or lacks its base", async () => {
    const { repository, pack } = await packedByGit(false);
    const body = readFileSync(pack).subarray(0, -20);
    const damaged = Buffer.from(body).fill(0, 40, 60);
    const short = Buffer.from(body);
    short.writeUInt32BE(body.readUInt32BE(8) + 1, 8);
    const thin = execFileSync(
      "git",
      [
        "-C",
        repository.dir,
        "pack-objects",
        "--quiet",
        "--revs",
        "--thin",
        "--no-reuse-delta",
        "--no-use-bitmap-index",
        "--stdout",
      ],
      {
        input: "main\n^main~1\n",
        env: environment,
      },
    );
    const none = Buffer.from("no pack at all");
    const packs = { damaged: withChecksum(damaged), short: withChecksum(short), none: withChecksum(none), thin };
    for (const [name, each] of Object.entries(packs))
      expect(await stored(each), name).toEqual({ error: expect.any(ObjectDamaged), files: {} });
  });

  it("leaves nothing when the transfer is stopped before its index is made", async () => {
    const stop = new AbortController();
    const stopping = { ...transfer, signal: stop.signal, onReceived: () => stop.abort() };
    const { pack } = await packedByGit(false);
    expect(await stored(readFileSync(pack), stopping)).toEqual({
      error: expect.objectContaining({ name: "AbortError" }),
      files: {},
    });
  });

  it("whose deltas name their bases goes into the next consolidation like any other", async () => {
    const { repository } = await packedByGit(true);
    const { dir } = repository;
    await repository.refresh();
    const story = await startStory(repository);
    await story.commit(Array.from({ length: 9 }, (_, i) => [rowPath(i), rowText(i, 99)]));
    const before = git(dir, "log", "--raw", "-r", "--no-abbrev", "--format=%H %T");
    expect(await consolidate(repository, { pace: noPace, always: true })).toMatchObject({ packsBefore: 2, packs: 1 });
    expect(git(dir, "log", "--raw", "-r", "--no-abbrev", "--format=%H %T")).toBe(before);
    expect(git(dir, "fsck", "--strict", "--full")).toBe("");
  });
});

describe("an index of a pack", () => {
  it("says where objects begin, however far, and git's limit of four bytes is no limit", async () => {
    const offsets = [12, 2 ** 31 - 1, 2 ** 31, 2 ** 32 + 5, 9_000_000_000_123];
    const objects = offsets.map((offset, i) => ({ name: Buffer.alloc(20, (i * 83) % 256), offset, crc: i * 7 }));
    const dir = folder();
    const pack = Buffer.alloc(20, 9);
    const parts = {
      size: objects.length,
      nameAt: (i: number) => objects[i]?.name ?? pack,
      offsetAt: (i: number) => objects[i]?.offset ?? 0,
      crcAt: (i: number) => objects[i]?.crc ?? 0,
    };
    const bytes = await withFile(fileFolder(dir), "x.idx", "write", (file) => writeIndex(file, parts, pack, steps));
    const index = new PackIndex(readFileSync(join(dir, "x.idx")));
    expect([index.bytes.length, index.count, index.pack.equals(pack)]).toEqual([bytes, objects.length, true]);
    for (const { name, offset } of objects) expect(index.find(name.toString("hex"))).toBe(offset);
    const crcs = new Map(objects.map((_, i) => [index.nameAt(i).toString("hex"), index.crcAt(i)]));
    for (const { name, crc } of objects) expect(crcs.get(name.toString("hex"))).toBe(crc);
  });
});

describe("a table of names", () => {
  it("numbers them as they come, each once, however many", () => {
    const table = new OidTable();
    const name = (i: number): Buffer => Buffer.from(`${i}`.padStart(8, "0").repeat(5), "hex");
    for (let i = 0; i < 5_000; i++) expect(table.add(name(i))).toBe(i);
    expect(table.add(name(17))).toBe(17);
    expect(table.size).toBe(5_000);
    for (let i = 0; i < 5_000; i += 7) expect([table.find(name(i)), table.nameAt(i).equals(name(i))]).toEqual([i, true]);
    expect(table.findOid("f".repeat(40))).toBe(-1);
  });
});
