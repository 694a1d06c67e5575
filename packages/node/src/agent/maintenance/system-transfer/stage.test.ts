import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { blockBytes, type SystemEntry } from "@aether/core/internal/metal/system-artifact/manifest";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { packSystem } from "../../../host/system-artifact/pack.ts";
import { UnpackedSystem } from "../../../host/system-artifact/unpacked.ts";
import { MemberAway } from "../../workloads/artifacts/request.ts";
import type { SystemSource } from "./sources.ts";
import { readSystem, stageSystem } from "./stage.ts";

const top = mkdtempSync(join(tmpdir(), "aether-blocks-"));
afterAll(() => rmSync(top, { recursive: true }));

const blocks = (count: number): Buffer => randomBytes(count * blockBytes);
const kept = blocks(400);
const replaced = blocks(20);
const added = blocks(300);
const twin = blocks(1);
const kernel = blocks(50);
const hole = Buffer.alloc(1_024 * blockBytes);
const oldRoot = Buffer.concat([replaced, kept]);
const root = Buffer.concat([
  kept.subarray(7 * blockBytes),
  twin,
  added,
  hole,
  twin,
  kept.subarray(0, 7 * blockBytes),
  twin,
  hole,
]);
const boot = Buffer.concat([blocks(1), kernel, Buffer.from("a last block that is not whole")]);
writeFileSync(join(top, "root.ext4"), root);
writeFileSync(join(top, "boot.efi"), boot);
const artifact = await packSystem(top, { kernel: "6.1", builtAt: "2026-01-01T00:00:00.000Z", trial: true });
const unpacked = await UnpackedSystem.open(artifact, { path: top, expectRoom: async () => undefined });
afterAll(() => unpacked.close());
const member = { name: "n1", read: (_: string, entry: SystemEntry, wanted: Uint8Array) => unpacked.read(entry, wanted) };

/** A PE file with the kernel as its one section, which does not begin a block. */
function oldUki(): Buffer {
  const head = Buffer.alloc(1_536);
  head.writeUInt32LE(0x40, 0x3c);
  head.writeUInt16LE(1, 0x46);
  head.writeUInt32LE(kernel.length, 0x58 + 16);
  head.writeUInt32LE(head.length, 0x58 + 20);
  return Buffer.concat([head, kernel]);
}

function machine(old: Buffer = oldRoot) {
  const folder = mkdtempSync(join(top, "machine-"));
  writeFileSync(join(folder, "old.ext4"), old);
  writeFileSync(join(folder, "old.efi"), oldUki());
  const places = {
    root: { path: join(folder, "new/root.ext4"), reuse: [join(folder, "gone"), join(folder, "old.ext4")] },
    boot: { path: join(folder, "new/boot.efi"), reuse: [join(folder, "old.ext4"), join(folder, "old.efi")] },
  };
  const reports: number[] = [];
  /** Returns how many blocks have travelled. Random bytes do not compress. */
  const stage = async (sources: readonly SystemSource[] = [member], signal = new AbortController().signal): Promise<number> => {
    const system = await readSystem(() => sources, "sha256:any", signal);
    const { fetchedBytes } = await stageSystem(system, places, { signal, progress: (done, total) => reports.push(done / total) });
    expect([places.root, places.boot].map(({ path }) => digestOf(readFileSync(path)))).toEqual([root, boot].map(digestOf));
    expect([system.manifest.rootDigest, system.manifest.bootDigest]).toEqual([root, boot].map(digestOf));
    return Math.floor(fetchedBytes / blockBytes) - indexBlocks;
  };
  return { folder, path: places.root.path, stage, reports };
}
const indexBlocks = 6;
/** What was added, one of the twins, and the UKI's first block. */
const newBlocks = 302;

const flipped = (bytes: Buffer, ...places: number[]): Buffer => {
  const copy = Buffer.from(bytes);
  for (const at of places) copy.writeUInt8(copy.readUInt8(at) ^ 1, at);
  return copy;
};

const altering = (altered: string, alter: (chunk: Buffer) => Buffer): SystemSource => ({
  name: "n2",
  async *read(digest, entry, wanted) {
    for await (const chunk of member.read(digest, entry, wanted)) yield entry === altered ? alter(chunk) : chunk;
  },
});

it("only blocks that the machine has nowhere travel, each once, and zeros stay holes", async () => {
  const { stage, path, reports } = machine();
  expect(await stage()).toBe(newBlocks);
  expect(statSync(path).blocks * 512).toBeLessThan(root.length - hole.length);
  expect([reports, reports.at(-1)]).toEqual([reports.toSorted((a, b) => a - b), 1]);
});

it("a damaged block of the old system is fetched instead", async () => {
  expect(await machine(flipped(oldRoot, 100 * blockBytes + 5)).stage()).toBe(newBlocks + 1);
});

it("a transfer that was cut has no file of the final name, and goes on where it was", async () => {
  const { stage, path } = machine();
  const cut = new AbortController();
  const cutting: SystemSource = {
    name: "n1",
    async *read(digest, entry, wanted) {
      for await (const chunk of member.read(digest, entry, wanted)) {
        yield chunk;
        if (entry === "root") cut.abort(new Error("power cut"));
      }
    },
  };
  await expect(stage([cutting], cut.signal)).rejects.toThrow("power cut");
  expect(existsSync(path)).toBe(false);
  expect(await stage()).toBe(newBlocks - 1 - 256);
});

it("bytes that have changed in a staged root are repaired, also in a hole", async () => {
  const { stage, path } = machine();
  await stage();
  writeFileSync(path, flipped(root, 500 * blockBytes, root.length - 1));
  expect([await stage(), await stage()]).toEqual([1, 0]);
});

it("a block that a member has changed is taken from the next member", async () => {
  expect(await machine().stage([altering("root", (frame) => flipped(frame, 1_000)), member])).toBe(newBlocks + 2);
});

it("waits for minutes while no member is in reach, and then names the cause", async () => {
  const noPauses = vi.spyOn(Math, "random").mockReturnValue(0);
  onTestFinished(() => noPauses.mockRestore());
  const awayFor = (rounds: number): SystemSource => ({
    name: "n1",
    read(digest, entry, wanted) {
      if (entry === "root" && rounds-- > 0) throw new MemberAway("connect ENETUNREACH");
      return member.read(digest, entry, wanted);
    },
  });
  expect(await machine().stage([awayFor(50)])).toBe(newBlocks);
  await expect(machine().stage([awayFor(Infinity)])).rejects.toThrow("n1: connect ENETUNREACH");
});

it("frames may arrive in pieces of any size", async () => {
  const trickling: SystemSource = {
    name: "n1",
    async *read(digest, entry, wanted) {
      const all = await buffer(member.read(digest, entry, wanted));
      yield* [all.subarray(0, 2), all.subarray(2, 9), all.subarray(9)];
    },
  };
  expect(await machine().stage([trickling])).toBe(newBlocks);
});

const otherIndex = (text: Buffer): Buffer =>
  Buffer.from(text.toString().replace(/("indexDigest":")[^"]+/, `$1${digestOf(twin)}`));
const ofRelease5 = (): Buffer => Buffer.from('{"format":1,"rootBytes":4096,"kernel":"6.1"}');

it.concurrent.each([
  ["an index that is not the manifest's", altering("manifest", otherIndex), "n2: the index does not match its SHA-256"],
  ["a changed block", altering("boot", (frame) => flipped(frame, 1_000)), /n2: 1 blocks did not arrive, or do not match/],
  ["a frame without an end", altering("boot", (frame) => flipped(frame, 0)), "n2: it sent a frame that is too large"],
  ["a system of 0.5.0", altering("manifest", ofRelease5), "no index of its blocks; build it again"],
])("%s is refused, and nothing gets its name", { timeout: 30_000 }, async (_, source, why) => {
  const { stage, folder } = machine();
  await expect(stage([source])).rejects.toThrow(why);
  expect(["boot.efi", "root.ext4"].filter((name) => existsSync(join(folder, "new", name)))).toEqual([]);
});

it.skipIf(process.platform !== "linux")("a full disk is named, and not blamed on a member", async () => {
  const { stage, folder } = machine();
  mkdirSync(join(folder, "new"));
  symlinkSync("/dev/full", join(folder, "new/boot.efi.part"));
  await expect(stage()).rejects.toThrow(/^cannot write .*boot\.efi\.part: ENOSPC/);
});
