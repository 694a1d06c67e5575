/** The archives come from tar(1) and from host/tar.ts. `tar-stream`, which earlier releases used, is the oracle. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import * as fc from "fast-check";
import { extract } from "tar-stream";
import { afterAll, describe, expect, it } from "vitest";
import { padding, tarEnd, tarHeader } from "../../../host/tar.ts";
import { tarEntries } from "./tar-entries.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-tar-"));
afterAll(() => rmSync(folder, { recursive: true }));
const sh = (script: string): Buffer => execFileSync("sh", ["-ec", script], { cwd: folder });
const deep = "lông/".repeat(30);
sh(`mkdir -p short/${deep} long; cd short; seq 900 >${deep}numbers; : >empty; ln empty hard; ln -s empty link; chmod 751 empty
  mkfifo pipe; cd ../long; echo long >${"n".repeat(200)}; ln -s ${deep} link; ln n* other; truncate -s 1M ../sparse`);

async function list(archive: Buffer, chunkBytes = 2 ** 20, readsContent = true) {
  const chunks = Array.from({ length: Math.ceil(archive.length / chunkBytes) }, (_, at) =>
    archive.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  const entries = [];
  for await (const { content, ...entry } of tarEntries(Readable.from(chunks)))
    entries.push({ ...entry, content: readsContent ? await text(await content()) : "" });
  return entries;
}

async function listByLibrary(archive: Buffer) {
  const types: Record<string, string> = {
    file: "file",
    "contiguous-file": "file",
    directory: "folder",
    symlink: "link",
    link: "hard link",
  };
  const tar = extract();
  tar.end(archive);
  const entries = [];
  for await (const entry of tar) {
    const { name: path, type, mode, size: bytes, linkname } = entry.header;
    const content = await text(entry as AsyncIterable<Buffer>);
    entries.push({ path, type: types[type] ?? "special file", mode, bytes, target: linkname || "", content });
  }
  return entries;
}

const entryOf = (name: string, type: string, body: string): Buffer =>
  Buffer.concat([tarHeader({ name, type, size: body.length }), Buffer.from(body), padding(body.length)]);
const file = entryOf("file", "0", "text");

it.each([
  ["of GNU", () => sh("tar -c --format=gnu short long")],
  ["of pax, with a header for all entries", () => sh("tar -c --format=pax --pax-option=comment=x short long")],
  ["of ustar", () => sh("tar -c --format=ustar short")],
  ["without an end", () => file],
  ["that goes on after its end", () => Buffer.concat([file, tarEnd, entryOf("next", "0", "more"), tarEnd])],
  ["whose size is in a pax header", () => Buffer.concat([entryOf("", "x", "10 size=2\n\0\0"), file, file])],
])("a tar %s is read as earlier releases read it, in chunks of any size", async (_what, make) => {
  const archive = make();
  const expected = await listByLibrary(archive);
  expect(expected).not.toEqual([]);
  for (const chunkBytes of [7, 512, 700, 2 ** 20]) {
    expect(await list(archive, chunkBytes)).toEqual(expected);
    expect(await list(archive, chunkBytes, false)).toEqual(expected.map((entry) => Object.assign({}, entry, { content: "" })));
  }
});

it("a folder's size is no content, a slash marks a folder, and a size of 8 GiB is read whole", async () => {
  const archive = Buffer.concat([tarHeader({ name: "folder", type: "5", size: 4_096 }), entryOf("old/", "0", ""), file]);
  expect(await list(archive)).toMatchObject([{ type: "folder" }, { type: "folder" }, { content: "text" }]);
  const large = await tarEntries(Readable.from([tarHeader({ name: "large", size: 2 ** 33 + 1 })])).next();
  expect(large.value).toMatchObject({ bytes: 2 ** 33 + 1 });
});

it.each(["gnu", "pax"])("a sparse file of %s is a special file", async (format) => {
  expect(await list(sh(`tar -cS --format=${format} sparse`))).toMatchObject([{ type: "special file" }]);
});

it.each([
  ["ends too early", () => file.subarray(0, 100)],
  ["ends too early", () => file.subarray(0, 514)],
  ["ends too early", () => file.subarray(0, 1_000)],
  ["checksum is wrong", () => Buffer.from(file).fill("F", 0, 1)],
  ["unknown format", () => sh("tar -c --format=v7 short/empty")],
  ["too large", () => tarHeader({ type: "x", size: 2 ** 23 })],
  ["size is invalid", () => Buffer.concat([entryOf("", "x", "11 size=-1\n"), file])],
  ["size is invalid", () => Buffer.concat([entryOf("", "x", "11 size=no\n"), file])],
  ["zero byte", () => Buffer.concat([entryOf("", "x", "16 linkpath=a\0b\n"), file])],
])("a damaged tar is refused: %s", async (why, make) => {
  for (const readsContent of [true, false]) await expect(list(make(), 512, readsContent)).rejects.toThrow(why);
});

describe("random archives", () => {
  const runs = { seed: 20_261_231, numRuns: 200 };
  const names = fc
    .array(fc.constantFrom("a", "..", "\u00C3\u00A9", "x=y z\n", "n".repeat(49), "n".repeat(50)), { minLength: 1, maxLength: 4 })
    .map((parts) => parts.join("/"));
  const bodies = fc.constantFrom(0, 1, 511, 512, 513, 1_024).map((bytes) => "0123456789".repeat(103).slice(0, bytes));
  // Zeros fill a record's length up to three digits.
  const records = fc
    .tuple(fc.constantFrom("path", "linkpath", "mtime", "SCHILY.xattr.user.a"), names)
    .map(([key, value]) => `${String(key.length + value.length + 6).padStart(3, "0")} ${key}=${value}\n`);
  const extensions = fc
    .tuple(fc.constantFrom("x", "g"), fc.array(records, { minLength: 1, maxLength: 3 }))
    .map(([type, lines]) => {
      const body = Buffer.from(lines.join(""), "latin1");
      return Buffer.concat([tarHeader({ type, size: body.length }), body, padding(body.length)]);
    });
  const files = fc.tuple(names, fc.constantFrom("0", "\0", "7", "V"), bodies).map((fields) => entryOf(...fields));
  const others = fc
    .record({ name: names, link: names, type: fc.constantFrom("1", "2", "3", "5", "6"), mode: fc.nat(0o7777) })
    .map((fields) => tarHeader(fields));
  const archives = fc
    .array(fc.oneof(files, others, extensions, fc.constant(tarEnd)), { minLength: 1, maxLength: 8 })
    .map((pieces) => Buffer.concat(pieces));
  const chunkSizes = fc.integer({ min: 100, max: 1_500 });

  it("are read as earlier releases read them", async () => {
    const property = fc.property(archives, chunkSizes, async (archive, chunkBytes) => {
      expect(await list(archive, chunkBytes)).toEqual(await listByLibrary(archive));
    });
    await fc.assert(property, runs);
  });

  /** The offsets are those of a pax record, and of a header's mode, size, type, magic and prefix. */
  const damages = fc.record({
    block: fc.nat(),
    offset: fc.constantFrom(0, 2, 4, 100, 124, 128, 133, 134, 156, 257, 262, 345),
    bytes: fc.constantFrom(..."\0 -1579/LKxg\u0080\u00FF".split(""), `\u0080${"\0".repeat(10)}\u0001`, "\u0080".repeat(12)),
  });

  /** A header gets its right checksum, so that the damage reaches the rest of the parser. */
  function damage(archive: Buffer, { block, offset, bytes }: { block: number; offset: number; bytes: string }): void {
    const part = archive.subarray(512 * (block % (archive.length / 512))).subarray(0, 512);
    const isHeader = part.includes("ustar");
    part.write(bytes, offset, "latin1");
    if (!isHeader) return;
    const checksum = part.fill(" ", 148, 156).reduce((sum, byte) => sum + byte, 0);
    part.write(checksum.toString(8).padStart(7, "0"), 148);
  }

  it("that are damaged or cut short give whole files or a reason, whatever their chunks are", async () => {
    const outcomes = new Set<string>();
    const cuts = fc.oneof(fc.constant(Infinity), fc.constant(Infinity), fc.nat(4_000));
    const inputs = fc.record({
      whole: archives,
      changes: fc.array(damages, { maxLength: 4 }),
      cut: cuts,
      chunkBytes: chunkSizes,
    });
    const property = fc.property(inputs, async ({ whole, changes, cut, chunkBytes }) => {
      const copy = Buffer.from(whole);
      for (const change of changes) damage(copy, change);
      const archive = copy.subarray(0, cut);
      const outcome = await list(archive).catch(({ message }: Error) => message);
      expect(await list(archive, chunkBytes).catch(({ message }: Error) => message)).toEqual(outcome);
      outcomes.add(typeof outcome === "string" ? outcome : "read");
      if (typeof outcome === "string") return;
      expect(archive.length % 512).toBe(0);
      for await (const { path, target, type, bytes, content } of tarEntries(Readable.from([archive]))) {
        expect(path + target).not.toContain("\0");
        expect((await buffer(await content())).length).toBe(type === "folder" ? 0 : bytes);
      }
    });
    await fc.assert(property, { ...runs, numRuns: 500 });
    expect([...outcomes].toSorted()).toEqual([
      "a header has an unknown format",
      "a header's checksum is wrong",
      "a size is invalid",
      "an extended header is too large",
      "it ends too early",
      "read",
    ]);
  });
});
