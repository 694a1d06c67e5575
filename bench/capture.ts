/**
 * The pause of a folder's backup, and the times of a second backup and a restore beside plain restic's. It runs an agent's jobs without a
 * cluster. Each side has the key that it has in use: a node's, which is derived at once, and that of `restic init`.
 */
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { startJob } from "@aether/node/internal/agent/storage/backup/testing/backup-story";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { processTask, restoreCopy, writtenVolume } from "@aether/node/internal/agent/storage/backup/testing/true-backups";
import { folderDriver } from "@aether/node/internal/agent/storage/drivers/folder";

const usage = `node bench/capture.ts [--mib 256] [--files 10000] [--rounds 3] [--in /var/tmp] [--pause-only]

The volume has --mib of random data in files of 64 MiB, and --files of 100 bytes. One more small file is being written.
It needs room for four times the data, or with --pause-only for twice.`;

const { values } = parseArgs({
  options: {
    mib: { type: "string", default: "256" },
    files: { type: "string", default: "10000" },
    rounds: { type: "string", default: "3" },
    in: { type: "string", default: "/var/tmp" },
    "pause-only": { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(usage);
  process.exit(0);
}

/** It answers each line of its input with the longest time for which it has stood still since the last. */
const writerProgram = `let last = performance.now(), longest = 0;
setInterval(() => { longest = Math.max(longest, performance.now() - last); last = performance.now(); }, 2);
setInterval(() => require("fs").writeFile("log", ".", { flag: "a" }, () => {}), 20);
process.stdin.on("data", () => { console.log(longest); longest = 0; }).on("end", () => process.exit());`;

const folder = mkdtempSync(join(values.in, "aether-capture-"));
const data = join(folder, "volumes", writtenVolume);
const environment = {
  RESTIC_REPOSITORY: join(folder, "plain"),
  RESTIC_PASSWORD: "bench",
  RESTIC_CACHE_DIR: join(folder, "cache"),
};
const shell = (script: string, cwd = folder) =>
  promisify(execFile)("sh", ["-ec", script], { cwd, env: { ...process.env, ...environment } });

fillVolume(Number(values.mib), Number(values.files));
makeQuickRepository(join(folder, "repository"), "password");
const writer = spawn(process.execPath, ["-e", writerProgram], { cwd: data, detached: true });
const node = { folder, driver: folderDriver(folder), instance: () => ({ task: processTask, pid: writer.pid }) };
try {
  await shell("sync -f .");
  // Files that were written in the minute before a backup are read again by the next.
  await sleep(61_000);
  await measure(Number(values.rounds), !values["pause-only"]);
} finally {
  writer.kill("SIGKILL");
  await shell('rm -rf "$PWD"');
}

async function measure(rounds: number, hasPeer: boolean): Promise<void> {
  const first = await backUp();
  console.log(`first backup: ${seconds(first.ms)}, paused for ${seconds(first.pauseMs)}`);
  if (hasPeer) await shell("restic init -q; restic backup -q .", data);
  for (let round = 0; round < rounds; round++) {
    const { id, ms, pauseMs } = await backUp();
    console.log(`later backup: ${seconds(ms)}, paused for ${seconds(pauseMs)}`);
    if (!hasPeer) continue;
    printRatio("backup", ms, await time(() => shell("restic backup -q .", data)));
    const oursMs = await time(() => restoreCopy(node, id, {}));
    await shell("rm -rf volumes/copy.*; sync -f .");
    printRatio("restore", oursMs, await time(() => shell("restic restore -q latest --target restored; sync -f restored")));
    await shell("rm -rf restored; sync -f .");
  }
}

async function backUp() {
  const policy = { ...defaultBackupPolicy, method: "snapshot", maxPauseMs: 30_000 } as const;
  await askLongestStop();
  const began = performance.now();
  const { backup, fault } = await startJob(node, { kind: "backup" }, { inPasses: true, policy }).outcome;
  if (backup === undefined) throw new Error(fault);
  return { id: backup.id, ms: performance.now() - began, pauseMs: await askLongestStop() };
}

async function askLongestStop(): Promise<number> {
  writer.stdin.write("\n");
  return Number(String(await once(writer.stdout, "data")));
}

function fillVolume(mib: number, files: number): void {
  mkdirSync(data, { recursive: true });
  for (let at = 0; at < mib; at += 64) writeFileSync(join(data, `large-${at}`), randomBytes(Math.min(64, mib - at) * 2 ** 20));
  for (let at = 0; at < files; at++) {
    const parent = join(data, `small-${Math.floor(at / 10_000)}`, String(Math.floor(at / 100)));
    if (at % 100 === 0) mkdirSync(parent, { recursive: true });
    writeFileSync(join(parent, String(at)), randomBytes(100));
  }
}

async function time(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

function printRatio(what: string, oursMs: number, plainMs: number): void {
  console.log(`  ${what}: ${seconds(oursMs)} beside plain restic's ${seconds(plainMs)}, ${(oursMs / plainMs).toFixed(2)} times`);
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(2)} s`;
}
