import { hash, randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { open, type FileHandle } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { ArtifactFolder, digestOfFile, type ArtifactSource } from "./folder.ts";

const mib = 2 ** 20;
const content = randomBytes(2.5 * mib);
const damaged = content.with(7, content.readUInt8(7) ^ 1);
const digest = `sha256:${hash("sha256", content)}`;
const { signal } = new AbortController();

function setUp() {
  const dir = mkdtempSync(join(tmpdir(), "aether-artifacts-"));
  const clock = { now: 0 };
  const asked: string[] = [];
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const source = (name: string, bytes: Uint8Array): ArtifactSource => ({
    name,
    open: async (offset) => {
      asked.push(`${name} from ${offset / mib}`);
      return { bytes: content.length, body: bodyOf(bytes, offset) };
    },
  });
  return { folder: new ArtifactFolder(dir, () => clock.now), clock, asked, source };
}

async function* bodyOf(bytes: Uint8Array, offset: number): AsyncIterable<Uint8Array> {
  for (let at = offset; at < bytes.length; at += 70_000) yield bytes.subarray(at, at + 70_000);
  if (bytes.length < content.length) throw new Error("the connection broke");
}

it.each([
  ["resumes at the next source", content, ["n1 from 0", "n2 from 1"]],
  ["starts again when what it resumed was damaged", damaged, ["n1 from 0", "n2 from 1", "n2 from 0"]],
])("a download that breaks off %s", async (_what, first, expected) => {
  const { folder, asked, source } = setUp();
  await folder.download(digest, [source("n1", first.subarray(0, 1.5 * mib)), source("n2", content)], signal);
  expect(asked).toEqual(expected);
  expect(await digestOfFile(folder.fileOf(digest))).toBe(digest);
});

it("a flipped bit leaves no file", async () => {
  const { folder, source } = setUp();
  await expect(folder.download(digest, [source("n1", damaged)], signal)).rejects.toThrow("n1: the bytes do not match");
  expect(readdirSync(folder.path)).toEqual([]);
});

it("collection spares what was used meanwhile, and keeps an interrupted upload for a day", async () => {
  const { folder, clock, source } = setUp();
  await folder.download(digest, [source("n1", content)], signal);
  await folder.append(`sha256:${"0".repeat(64)}`, content.subarray(0, 10), 20);
  const filesAfter = async (ms: number): Promise<number> => {
    clock.now += ms;
    await folder.collect(() => false, 1_000);
    return readdirSync(folder.path).length;
  };
  expect(await filesAfter(5_000)).toBe(2);
  await folder.exclusive(digest, () => folder.verify(digest, signal));
  expect([await filesAfter(1_000), await filesAfter(999), await filesAfter(1), await filesAfter(86_400_000)]).toEqual([
    2, 2, 1, 0,
  ]);
});

it("an I/O error takes a file out of service, and it comes back when it can be read", async () => {
  const { folder, source } = setUp();
  await folder.download(digest, [source("n1", content)], signal);
  const handle = await open(folder.fileOf(digest));
  await handle.close();
  const read = vi
    .spyOn(Object.getPrototypeOf(handle) as FileHandle, "read")
    .mockRejectedValue(Object.assign(new Error("i/o error"), { code: "EIO" }));
  const during = [await folder.verify(digest, signal, 0), await folder.verify(digest, signal, 0), await folder.held()];
  read.mockRestore();
  expect(during).toEqual(["damaged", "missing", []]);
  expect([await folder.verify(digest, signal), await folder.held()]).toEqual(["sound", [digest]]);
});
