import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { askWorker, workersProgram } from "./programs.ts";
import type { TreeTask } from "./workers.program.ts";

const MiB = 2 ** 20;

function setUp() {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-digest-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  const root = join(folder, "trée");
  fs.mkdirSync(root);
  const taskOf = (read: TreeTask["read"]): TreeTask => ({ root, cache: join(folder, "cache"), read, settledBefore: 2 ** 50 });
  return { root, taskOf };
}

it("a tree has the checksum that an agent of 0.6.0 computes, with and without the cache", async () => {
  const { root, taskOf } = setUp();
  const block = "x".repeat(MiB);
  const zeros = "\0".repeat(MiB);
  // Each file's content, and what is hashed for it.
  const files = {
    "/a": ["", "0"],
    "/b": ["text", "1text"],
    "/c": ["\0\0", "0"],
    "/d": [block, `1${block}0`],
    "/e\u00FF": [`${zeros}${block}end`, `01${block}1end`],
  } as const;
  const placeOf = (path: string): Buffer => Buffer.concat([Buffer.from(root), Buffer.from(path, "latin1")]);
  for (const [path, [content]] of Object.entries(files)) fs.writeFileSync(placeOf(path), content);
  fs.linkSync(placeOf("/b"), placeOf("/hard"));
  fs.symlinkSync("b", placeOf("/link"));
  const line = (path: string, description: unknown): string => {
    fs.lutimesSync(placeOf(path), 7, 7);
    const { mode, uid, gid } = fs.lstatSync(placeOf(path));
    return JSON.stringify([path, `${path === "/link" ? "link" : mode},${uid},${gid},7`, description]);
  };
  const lines = [
    line("", ""),
    ...Object.entries(files).map(([path, [content, hashed]]) =>
      line(path, [`${content.length}`, hash("sha256", hashed, "base64")]),
    ),
    line("/hard", { first: "/b" }),
    line("/link", "b"),
  ];

  for (const read of ["all", "update", "update"] as const)
    expect(await askWorker("treeDigester", taskOf(read), new AbortController().signal)).toBe(hash("sha256", lines.join("")));
});

it("a checksum of many small files writes its cache in few pieces, dirties no inode, and reads no file twice", () => {
  const { root, taskOf } = setUp();
  for (let file = 0; file < 1_000; file++) fs.writeFileSync(join(root, `${file}`), `${file}`);
  fs.utimesSync(join(root, "0"), 7, 7);
  // The worker opens the tree's files by paths that are buffers.
  const countCalls = `{
    const fs = require("node:fs");
    const { openSync, writeSync, writeFileSync } = fs;
    const counts = { opened: 0, writes: 0 };
    fs.openSync = (...words) => ((counts.opened += Buffer.isBuffer(words[0])), openSync(...words));
    fs.writeSync = (...words) => (counts.writes++, writeSync(...words));
    fs.writeFileSync = (...words) => (counts.writes++, writeFileSync(...words));
    process.on("exit", () => writeSync(2, JSON.stringify(counts)));
  }`;
  const digest = () => {
    const words = ["-e", countCalls + workersProgram, "treeDigester", JSON.stringify(taskOf("update"))];
    const { stdout, stderr } = spawnSync(process.execPath, words, { encoding: "utf8" });
    return { checksum: stdout, ...(JSON.parse(stderr) as { opened: number; writes: number }) };
  };

  const first = digest();
  expect(first.opened).toBe(1_000);
  expect(first.writes).toBeLessThan(5);
  expect(fs.statSync(join(root, "0")).atimeMs).toBe(7_000);
  expect(digest()).toMatchObject({ checksum: first.checksum, opened: 0 });
});
