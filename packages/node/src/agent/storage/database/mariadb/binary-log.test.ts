/** What the files alone show of a server that refuses the login. They have no events, because only their marks and times matter here. */
import { hash } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import type { Server } from "../engine.ts";
import { probeLogFiles, readLogFiles } from "./binary-log.ts";

const cursor = `aether-bin.000001 4 durable ${hash("sha256", "").slice(0, 16)}`;

function makeFolder(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "binary-log-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

function writeLog(folder: string, base: string, bytes: Uint8Array, writtenAtS = 1_000): void {
  fs.writeFileSync(join(folder, `${base}.index`), `./${base}.000001\n`);
  fs.writeFileSync(join(folder, `${base}.000001`), bytes);
  fs.utimesSync(join(folder, `${base}.000001`), writtenAtS, writtenAtS);
}

const head = new Uint8Array(32);

function probe(folder: string): Promise<boolean> {
  const exec = async () => ({ stdin: new PassThrough(), stdout: Readable.from([]), stderr: Readable.from([]), exited: 0 });
  const server = { folder: { onNode: folder, inside: folder }, exec, signal: new AbortController().signal };
  return probeLogFiles(server as unknown as Server);
}

it.for([
  { when: "before it", writtenAtS: 999, link: { kind: "continues" } },
  { when: "after it", writtenAtS: 1_001, link: undefined },
])(
  "a log leads to the present only if the server has not gone on in another: one written $when",
  async ({ writtenAtS, link }) => {
    const folder = makeFolder();
    writeLog(folder, "aether-bin", new Uint8Array(4));
    writeLog(folder, "mysql-bin", head, writtenAtS);
    expect((await readLogFiles(folder, cursor))?.link).toEqual(link);
  },
);

it("an index whose files were deleted is no sign that the server writes a log", async () => {
  const folder = makeFolder();
  writeLog(folder, "aether-bin", head);
  fs.writeFileSync(join(folder, "ibtmp1"), "");
  writeLog(folder, "mysql-bin", head, Date.now() / 1_000 + 1);
  expect(await probe(folder)).toBe(true);
  fs.rmSync(join(folder, "mysql-bin.000001"));
  expect(await probe(folder)).toBe(false);
});
