import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { filesAhead, readFiles } from "./files.ts";

/** More than are read ahead, and ever shorter, so that each buffer is used again for less than it holds. */
const names = Array.from({ length: 3 * filesAhead }, (_, at) => `${at}.ldb`);
const textOf = (name: string): string => name.repeat(names.length - names.indexOf(name));
let folder = "";

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "aether-files-"));
  for (const name of names) await writeFile(join(folder, name), textOf(name));
});
afterEach(() => rm(folder, { recursive: true }));

it("gives each file whole and in order, and leaves out one that is gone", async () => {
  const seen = [];
  for await (const { name, bytes } of readFiles(folder, names.toSpliced(2, 0, "gone.ldb"))) seen.push([name, bytes.toString()]);
  expect(seen).toEqual(names.map((name) => [name, textOf(name)]));
});

it("reads the next files without being asked, into a few buffers", async () => {
  const buffers = new Set<ArrayBufferLike>();
  let asked = 0;
  const counted = names.values().map((name) => {
    asked++;
    return name;
  });
  const begun = [];
  for await (const { bytes } of readFiles(folder, counted)) {
    begun.push(asked);
    buffers.add(bytes.buffer);
  }
  expect(begun).toEqual(names.map((_, at) => Math.min(names.length, at + filesAhead)));
  expect(buffers.size).toBe(filesAhead);
});

it("a file that cannot be read fails the reader who asks for it, and no other", async () => {
  await mkdir(join(folder, "folder.ldb"));
  await writeFile(join(folder, "folder.ldb", "inside"), "");
  const withFolder = ["0.ldb", "folder.ldb"];
  await expect(Array.fromAsync(readFiles(folder, withFolder))).rejects.toThrow("EISDIR");
  for await (const { name } of readFiles(folder, withFolder)) if (name === "0.ldb") break;
});
