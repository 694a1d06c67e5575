/** `npm run bench -- microvm [--rounds N] [--quick]`: how fast a small machine starts, and what memory it takes besides its guest's. */
import { readdirSync, watch } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { Runtimes } from "@aether/node/internal/agent/workloads/runtime/list";
import { processOf } from "@aether/node/internal/agent/workloads/runtime/processes";
import { logName } from "@aether/node/internal/agent/workloads/runtime/shim";
import { dataDirOf, disposeTask, noInputs, taskOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { runsGuest } from "@aether/node/internal/agent/workloads/runtime/vm/kvm";
import { buildImage, file, imageFiles, linux } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { textIn } from "@aether/system/internal/read-or-empty";
import { machineLine } from "./machine.ts";
import { fixed, markdown, whole } from "./markdown.ts";
import { parseBench } from "./options.ts";
import { median } from "./statistics.ts";

type Machine = NonNullable<Template["vm"]>;
interface Round {
  /** From the runtime's `start` to the command's first line in the log, and the part of that by the guest's own clock. */
  readonly startMs: number;
  readonly guestMs: number;
  /** Resident, without the guest's memory; and what the other processes of the machine share with nobody. */
  readonly engineMb: number;
  readonly helpersMb: number;
}

const memoryBytes = 192 * MiB;
const roundMsMax = 300_000;
const engines: Readonly<Record<string, Machine>> = {
  Firecracker: { ...linux, engine: "firecracker", kernel: file("vmlinux") },
  "QEMU microvm": { ...linux, machine: "microvm" },
};

async function measureRound(runtimes: Runtimes, vm: Machine): Promise<Round> {
  const command = ["sh", "-c", "echo up after $(cat /proc/uptime); sleep 600"];
  const task = taskOf(
    { kind: "vm", vm, command, resources: { cpuMillis: 1_000, memoryBytes, diskBytes: 0 } },
    { artifacts: imageFiles },
  );
  const runtime = await runtimes.of(task);
  const up = Promise.withResolvers<{ at: number; guestMs: number }>();
  const log = () => textIn(join(task.folder, logName));
  const watcher = watch(task.folder, () => {
    const [, seconds] = /up after ([\d.]+) /.exec(log()) ?? [];
    if (seconds !== undefined) up.resolve({ at: performance.now(), guestMs: 1_000 * Number(seconds) });
  });
  try {
    const began = performance.now();
    await runtime.start(task, noInputs);
    const first = await Promise.race([up.promise, sleep(roundMsMax, null)]);
    if (first === null) throw new Error(`the guest has not started: ${log()}`);
    return { startMs: first.at - began, guestMs: first.guestMs, ...measureMemory(runtimes.launcher.locate(task).pid ?? 0) };
  } finally {
    watcher.close();
    await runtime.remove(task);
    await disposeTask(task);
  }
}

/** The engine is the process that maps the guest's memory. Its helpers are the rest of the tree below the task's first process. */
function measureMemory(first: number): Pick<Round, "engineMb" | "helpersMb"> {
  const isOfTask = (pid: number): boolean => pid === first || (pid > 1 && isOfTask(processOf(pid)?.parent ?? 0));
  const total = { engineMb: 0, helpersMb: 0 };
  for (const pid of readdirSync("/proc").map(Number).filter(isOfTask)) {
    const mappings = textIn(`/proc/${pid}/smaps`).split(/^(?=Size:)/m);
    const own = mappings.filter((mapping) => Math.abs(bytesOf(mapping, "Size") - memoryBytes) > 4 * MiB);
    const sum = (...fields: string[]) =>
      own.flatMap((each) => fields.map((field) => bytesOf(each, field))).reduce((a, b) => a + b, 0) / 1e6;
    if (own.length < mappings.length && /^(?:qemu|firecracker)/.test(textIn(`/proc/${pid}/comm`))) total.engineMb += sum("Rss");
    else total.helpersMb += sum("Private_Clean", "Private_Dirty");
  }
  if (total.engineMb === 0) throw new Error("no process of the machine maps the guest's memory in one piece");
  return total;
}

const bytesOf = (mapping: string, field: string): number =>
  1024 * Number(new RegExp(`^${field}: +(\\d+)`, "m").exec(mapping)?.[1] ?? 0);

async function measureEngine(runtimes: Runtimes, vm: Machine, count: number): Promise<string[]> {
  const rounds: Round[] = [];
  // The first round fills the page cache, and tries KVM.
  for (let at = 0; at <= count; at++) rounds.push(await measureRound(runtimes, vm));
  const middle = (figure: keyof Round): number => median(rounds.slice(1).map((round) => round[figure]));
  return [whole(middle("startMs")), whole(middle("guestMs")), fixed(middle("engineMb"), 1), fixed(middle("helpersMb"), 1)];
}

const parsed = parseBench(process.argv.slice(2), { program: "", results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const { rounds, quick } = parsed.request.options;
const hasKvm = await runsGuest("kvm", 4_000);
console.log(machineLine());
if (!hasKvm)
  console.log("KVM runs no guest here, so real start times cannot be measured. With --quick, QEMU runs under emulation.");
if (hasKvm || quick) {
  process.env["AETHER_VM_NETWORK"] = "isolated";
  buildImage();
  const node = taskOf();
  const runtimes = new Runtimes(dataDirOf(node));
  const rows = [["engine", "start, ms", "of that in the guest", "engine, MB", "helpers, MB"]];
  try {
    for (const [name, vm] of Object.entries(engines)) {
      const lack = await runtimes.probe(vm.engine);
      if (lack === null) rows.push([name, ...(await measureEngine(runtimes, vm, rounds))]);
      else console.log(`${name} is not measured: ${lack}`);
    }
  } finally {
    await disposeTask(node);
  }
  console.log(`\nMedians of ${rounds} rounds, with the example guest:\n\n${markdown(rows)}`);
  // The timers of the rounds' limits are still set.
  process.exit(0);
}
