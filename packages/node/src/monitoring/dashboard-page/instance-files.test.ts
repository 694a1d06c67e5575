/** The formats of the view of files, against the real sh, stat and tar. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, expect, it } from "vitest";
import { filesMax, listScript, packFile, parseListing, unpackFile } from "../../../page/text/files.ts";

const cwd = mkdtempSync(join(tmpdir(), "aether-files-"));
afterAll(() => rmSync(cwd, { recursive: true }));

const list = (path: string, env = process.env) =>
  parseListing(execFileSync("/bin/sh", ["-c", listScript, "sh", path], { cwd, env, encoding: "utf8" }));

it("lists any name with its size, folders first, and does without stat", () => {
  mkdirSync(join(cwd, "-odd/z"), { recursive: true });
  const names = ["two\nlines", "-n", ".hidden", "..more", "* $(x) %s \\", "1 2"];
  for (const name of names) writeFileSync(join(cwd, "-odd", name), name);
  symlinkSync("gone", join(cwd, "-odd/link"));
  const { files, path } = list("-odd");
  expect([path.endsWith("/-odd"), files[0]]).toMatchObject([true, { name: "z", isFolder: true }]);
  expect(new Map(files.slice(1).map(({ name, size }) => [name, size]))).toEqual(
    new Map([["link", 4], ...names.map((name) => [name, name.length] as const)]),
  );
  expect(list("-odd", { PATH: "/nowhere" }).files.map(({ size }) => size)).toEqual(files.map(() => null));
  expect(list("-odd/z").files).toEqual([]);
});

it("cuts a long list, and says so", () => {
  mkdirSync(join(cwd, "many"));
  for (let count = 0; count < filesMax + 5; count++) writeFileSync(join(cwd, "many", String(count)), "");
  expect(list("many")).toMatchObject({ isCut: true, files: { length: filesMax, 0: { size: 0 } } });
});

it.each([0, 1, 512, 1_000])("tar unpacks an upload of %i bytes", async (size) => {
  const input = await packFile(new Blob(["x".repeat(size)]), 1_700_000_000_000).bytes();
  expect(execFileSync("tar", ["-xvof", "-"], { cwd, input, encoding: "utf8" })).toBe("item\ncomplete\n");
  expect(readFileSync(join(cwd, "item"), "utf8")).toBe("x".repeat(size));
});

it.each(["gnu", "posix"])(
  "takes a file with a long name out of an archive of the format %s, and leaves a folder's whole",
  async (format) => {
    const name = "ä".repeat(100);
    writeFileSync(join(cwd, name), "content");
    const archive = (path: string) => new Blob([execFileSync("tar", [`--format=${format}`, "-cf", "-", path], { cwd })]);
    mkdirSync(join(cwd, format));
    expect([await (await unpackFile(archive(name)))?.text(), await unpackFile(archive(format))]).toEqual(["content", null]);
  },
);

it("survives whatever an instance sends", async () => {
  const pieces = fc.array(fc.constantFrom("\0", "\n", " ", "-", "d", "7", "99999999999999", "x".repeat(100), "0".repeat(11)), {
    maxLength: 200,
    size: "max",
  });
  const survives = async (parts: string[]): Promise<void> => {
    for (const { changedAt } of parseListing(parts.join("")).files) new Date(changedAt ?? 0).toISOString();
    await unpackFile(new Blob(parts));
  };
  await fc.assert(fc.property(pieces, survives), { seed: 1, numRuns: 300 });
});
