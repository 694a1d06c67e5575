import { createHook } from "node:async_hooks";
import { hash } from "node:crypto";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { rename } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { packedHeaders, type PackedHeader } from "@aether/core/internal/workloads/spec/packed-headers";
import * as fc from "fast-check";
import { pack } from "tar-stream";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { unpack } from "../../agent/workloads/archive/unpack.ts";
import { padding, tarHeader, tarTypes } from "../../host/tar.ts";
import { packFolder } from "./pack-folder.ts";

const top = mkdtempSync(join(tmpdir(), "aether-pack-folder-"));
afterAll(() => rmSync(top, { recursive: true }));

function folderOf(files: readonly (readonly [path: string, content: string])[]): string {
  const folder = mkdtempSync(join(top, "f"));
  for (const [path, content] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content, { mode: content.startsWith("#!") ? 0o700 : 0o600 });
  }
  return folder;
}

it("a folder keeps the digest that it had when tar-stream packed it", async () => {
  const folder = folderOf([
    ["bin/start", "#!/bin/sh\n"],
    ["empty", ""],
    ["block", "b".repeat(512)],
    ["large", "large".repeat(500_000)],
    [`${"long/".repeat(30)}name`, "with a prefix"],
    [`${"lông/".repeat(60)}name`, "with a pax header"],
  ]);
  symlinkSync("../empty", join(folder, "bin/near"));
  symlinkSync("far/".repeat(30), join(folder, "far"));
  const digest = await packFolder(folder, async (file) => hash("sha256", readFileSync(file)), { explain: String });
  expect(digest).toBe("16fa93b1ad14e54351d1875e68c5b7596a5da7ea50a85ba5079d3aa1e1ea69d1");
});

it("any entry has the headers that tar-stream gives it", async () => {
  const part = fc.oneof(
    { weight: 9, arbitrary: fc.integer({ min: 1, max: 105 }).map((length) => "a".repeat(length)) },
    { weight: 1, arbitrary: fc.constantFrom("é", "😀", "new\nline", "é".repeat(50), "é".repeat(51)) },
  );
  const paths = fc.array(part, { minLength: 1, maxLength: 11 }).map((parts) => parts.join("/"));
  const sizes = fc.constantFrom(1, 8 ** 11 - 1, 8 ** 11, 2 ** 34 - 1);
  const types = fc.constantFrom(...(["file", "folder", "link"] as const));
  const libraryTypes = { file: "file", folder: "directory", link: "symlink" } as const;
  const property = fc.property(paths, types, sizes, fc.oneof(part, paths), async (path, type, size, link) => {
    const entry: PackedHeader = {
      path,
      type,
      mode: 0o755,
      bytes: type === "file" ? size : 0,
      target: type === "link" ? link : "",
    };
    const ours = Buffer.concat(packedHeaders(entry));
    const tar = pack();
    const header = {
      name: path,
      type: libraryTypes[type],
      mode: 0o755,
      size: entry.bytes,
      linkname: entry.target,
      mtime: new Date(0),
    };
    tar.entry(header).on("error", () => undefined);
    let theirs = Buffer.alloc(0);
    for await (const piece of tar as AsyncIterable<Buffer>) {
      theirs = Buffer.concat([theirs, piece]);
      if (theirs.length >= ours.length) break;
    }
    expect(ours.toString("latin1")).toBe(theirs.toString("latin1"));
  });
  await fc.assert(property, { numRuns: 300 });
});

it("a file that grows while the folder is packed is refused", async () => {
  const folder = folderOf([["log", "first line\n"]]);
  // The walk is over when the folder for the tar file is asked for.
  const hook = createHook({
    init: (_id, type) => type === "FSREQPROMISE" && appendFileSync(join(folder, "log"), "more\n"),
  }).enable();
  const packing = packFolder(folder, async () => undefined, { explain: String }).finally(() => hook.disable());
  await expect(packing).rejects.toThrow('has the file "log", whose size has changed meanwhile');
});

/** How many asynchronous resources of each type the work makes. */
async function countResources(work: () => Promise<unknown>): Promise<(type: string) => number> {
  const counts = new Map<string, number>();
  const hook = createHook({ init: (_id, type) => void counts.set(type, (counts.get(type) ?? 0) + 1) }).enable();
  await work().finally(() => hook.disable());
  return (type) => counts.get(type) ?? 0;
}

describe("a folder of many small files", () => {
  const files = 1_500;
  const archive = join(top, "many.tar");
  let packing: (type: string) => number;
  beforeAll(async () => {
    const contentOf = (file: number): string => (file % 2 === 0 ? `#!${file}` : "");
    const folder = folderOf(Array.from({ length: files }, (_, file) => [`${file % 10}/${file}`, contentOf(file)]));
    packing = await countResources(() => packFolder(folder, (file) => rename(file, archive), { explain: String, within: top }));
  });

  it("is packed without a round trip to a thread for each, and the event loop gets its turns", () => {
    expect(packing("FSREQCALLBACK") + packing("FSREQPROMISE")).toBeLessThan(files / 10);
    expect(packing("Immediate")).toBeGreaterThanOrEqual(5);
  });

  it("is unpacked with round trips only for the first 512, and without a stream for each", async () => {
    const copy = folderOf([]);
    const unpacking = await countResources(() => unpack(archive, copy));
    expect(unpacking("FSREQCALLBACK") + unpacking("FSREQPROMISE")).toBeLessThan(4 * 512 + 100);
    expect(unpacking("TickObject") + unpacking("Microtask")).toBeLessThan(files / 5);
    const again = await packFolder(copy, async (file) => readFileSync(file), { explain: String });
    expect(again.equals(readFileSync(archive))).toBe(true);
  });

  it("may end with a link to its last file, and with a newer one", async () => {
    const copy = folderOf([]);
    const longer = join(top, "longer.tar");
    const more = [
      tarHeader({ name: "twin", type: tarTypes.hardLink, link: "9/999" }),
      ...["older", "new"].flatMap((text) => [
        tarHeader({ name: "last", mode: 0o6777, size: text.length }),
        Buffer.from(text),
        padding(text.length),
      ]),
    ];
    writeFileSync(longer, Buffer.concat([readFileSync(archive), ...more]));
    await unpack(longer, copy);
    expect(statSync(join(copy, "twin")).nlink).toBe(2);
    expect([readFileSync(join(copy, "last"), "utf8"), statSync(join(copy, "last")).mode & 0o7777]).toEqual(["new", 0o755]);
  });

  it.each(["first", "last"])("fails with the system's error if its %s file cannot be written", async (where) => {
    const copy = folderOf([["blocked/file", ""]]);
    const pieces = [tarHeader({ name: "blocked" }), readFileSync(archive)];
    const blocked = join(top, "blocked.tar");
    writeFileSync(blocked, Buffer.concat(where === "first" ? pieces : pieces.toReversed()));
    await expect(unpack(blocked, copy)).rejects.toMatchObject({ code: "EISDIR", syscall: "open" });
  });
});
