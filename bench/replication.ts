/** `npm run bench -- replication [--rounds N] [--quick]`: how long a copy of its disk keeps a machine from writing, and what it sends. */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { folderDriver } from "@aether/node/internal/agent/storage/drivers/folder";
import { Runtimes } from "@aether/node/internal/agent/workloads/runtime/list";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import { dataDirOf, disposeTask, noInputs, taskOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { buildImage, imageFiles, linux, logOf } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { id, startPair } from "@aether/node/internal/storage/replication/testing/pair";
import { machineLine } from "./machine.ts";
import { markdown, whole } from "./markdown.ts";
import { parseBench } from "./options.ts";
import { median } from "./statistics.ts";

const parsed = parseBench(process.argv.slice(2), { program: "", results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const { rounds, quick } = parsed.request.options;
const diskMiB = quick ? 256 : 2_048;
const restMs = 2_000;

/** It syncs a block somewhere on its disk, and prints its clock, which runs on while the machine is frozen. */
const writer = `for disk in /sys/block/vd*; do [ $(cat $disk/size) = ${diskMiB * 2_048} ] && break; done
while dd if=/dev/urandom of=/dev/\${disk##*/} bs=4k count=1 seek=$((RANDOM % 64 * ${diskMiB * 4})) conv=fsync 2>/dev/null; do
  read now _ </proc/uptime; echo wrote $now; sleep 0.05
done`;

const volumes = [{ name: "data", path: "", sizeBytes: diskMiB * MiB, driver: "folder" } as const];
const resources = { cpuMillis: 1_000, memoryBytes: 192 * MiB, diskBytes: 0 };
const bare = taskOf({ kind: "vm", vm: linux, command: ["sh", "-c", writer], resources, volumes }, { artifacts: imageFiles });
const folder = join(dataDirOf(bare), "a", "volumes", id);
const task: Task = { ...bare, volumes: { data: { type: "folder", path: folder } } };
const runtimes = new Runtimes(dataDirOf(task));
const writes = (): readonly number[] =>
  Array.from(logOf(task).matchAll(/wrote ([\d.]+)\s/g), ([, seconds]) => 1_000 * Number(seconds));

async function awaitWrite(): Promise<void> {
  const before = writes().length;
  const giveUpAt = performance.now() + 300_000;
  for (; writes().length === before; await sleep(100))
    if (performance.now() > giveUpAt) throw new Error(`the guest does not write: ${logOf(task)}`);
}

/** The longest time between two writes of the guest during `work`. */
async function longestGapMs(work: () => Promise<unknown>): Promise<number> {
  const first = writes().length - 1;
  await work();
  await awaitWrite();
  const times = writes().slice(first);
  return Math.max(...times.slice(1).map((time, at) => time - (times[at] ?? 0)));
}

/** The replicator takes a task without `vm` for a process, and freezes it while it reads the disk. */
const { vm: _vm, ...asProcess } = task.template;
let seen = task;
const pair = await startPair({ driver: "folder" }, (node) => ({
  dataDir: join(dataDirOf(task), node),
  launcher: runtimes.launcher,
  driver: async () => folderDriver(join(dataDirOf(task), node)),
  tasks: () => (node === "a" ? [seen] : []),
}));

async function measure(title: string, count: number, work: () => Promise<unknown>): Promise<string[]> {
  const gaps = new Array<number>();
  const sent = new Array<number>();
  for (let round = 0; round < count; round += 1) {
    await sleep(restMs);
    pair.wire.bytes = 0;
    gaps.push(await longestGapMs(work));
    sent.push(pair.wire.bytes / MiB);
  }
  return [title, whole(median(gaps)), whole(Math.max(...gaps)), whole(median(sent))];
}

process.env["AETHER_VM_NETWORK"] = "isolated";
buildImage();
try {
  mkdirSync(folder, { recursive: true });
  execFileSync("dd", ["if=/dev/urandom", `of=${folder}/disk.raw`, "bs=1M", `count=${diskMiB}`, "conv=fsync", "status=none"]);
  await (await runtimes.of(task)).start(task, noInputs);
  await Promise.all([awaitWrite(), pair.order()]);
  const rows = [
    ["copy", "longest gap, ms: median", "worst", "sent, MiB"],
    await measure("none", rounds, () => sleep(restMs)),
    await measure("the first", 1, pair.copy),
    await measure("by a dirty bitmap", rounds, pair.copy),
  ];
  seen = { ...task, template: asProcess };
  rows.push(await measure("in a pause", rounds, pair.copy));
  console.log(
    `${machineLine()}\n\nA guest with a full disk of ${diskMiB} MiB syncs a write, and rests 50 ms:\n\n${markdown(rows)}`,
  );
} finally {
  await pair.close();
  await disposeTask(task);
}
