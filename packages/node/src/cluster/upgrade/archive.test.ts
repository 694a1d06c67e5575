import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { unpack } from "./archive.ts";
import { tarStream } from "./tar-stream.ts";

const node = Buffer.alloc(3 << 20, "node");
const release = {
  id: "1.0.0",
  version: "1.0.0",
  node: "",
  platform: "linux-x64",
  levels: { oldest: 1, newest: 1 },
  nodeOptions: [],
};
const tar = await buffer(
  tarStream([
    { name: "aether/aetherd.js", from: Buffer.from("program"), executable: false },
    { name: "aether/release.json", from: Buffer.from(JSON.stringify(release)), executable: false },
    { name: "aether/bin/node", from: node, executable: true },
  ]),
);
// GNU tar pads an archive to whole records, and stops reading after the record with its end.
const whole = gzipSync(Buffer.concat([tar, Buffer.alloc(10_240)]));

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "aether-archive-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** The checksum arrives when tar has long had all files. */
async function* withLateEnd(bytes: Buffer): AsyncGenerator<Buffer> {
  yield bytes.subarray(0, -8);
  await sleep(200);
  yield bytes.subarray(-8);
}

it("unpacks a bundle that was compressed in pieces", async () => {
  const folder = newFolder();
  const pieces = [gzipSync(tar.subarray(0, 1 << 20)), gzipSync(tar.subarray(1 << 20)), gzipSync(Buffer.alloc(10_240))];
  await unpack(withLateEnd(Buffer.concat(pieces)), folder);
  expect(readFileSync(join(folder, "bin/node")).equals(node)).toBe(true);
});

it.each([
  ["is cut short", whole.subarray(0, whole.length / 2), "unexpected end"],
  ["lacks only its checksum", whole.subarray(0, -8), "unexpected end"],
  ["has a wrong checksum", Buffer.concat([whole.subarray(0, -8), Buffer.alloc(8)]), "damaged"],
  ["is not compressed", tar, "not in gzip format"],
  ["holds no archive", gzipSync(node), "tar: "],
])("refuses a bundle that %s", async (_, bytes, why) => {
  await expect(unpack(withLateEnd(bytes), newFolder())).rejects.toThrow(why);
});

it("says why tar cannot write", async () => {
  const folder = newFolder();
  writeFileSync(join(folder, "bin"), "");
  await expect(unpack(Readable.from([whole]), folder)).rejects.toThrow("tar: ");
});
