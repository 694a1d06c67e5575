/** What a running machine is made of, and whether this node's QEMU can make the same. QEMU compares no CPUs when it migrates, so Aether does. */
import {
  parseCpuNeed,
  type MachineCpu as Cpu,
  type MachineRecord,
} from "@aether/core/internal/workloads/placement/machine-record";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { lastWords, toolEnvironment } from "../tool.ts";
import { resolveModel } from "./cpu-model.ts";
import { kvmWorks } from "./kvm.ts";
import { listDrives, type Monitor } from "./monitor.ts";
import { bareOptions, qemu } from "./qemu-command.ts";

export interface NodeQemu extends Cpu {
  readonly types: readonly string[];
  readonly models: readonly CpuDefinition[];
}

interface CpuDefinition {
  readonly name: string;
  /** The model's flags that this node cannot give a guest. */
  readonly "unavailable-features"?: readonly string[];
}

interface Expansion {
  readonly model: { readonly props: Readonly<Record<string, unknown>> };
}

/** Under KVM the models `max` and `host` are the same. */
const expansionQuery = { type: "static", model: { name: "max" } };
/** A bid asks for each need at once, and an upgrade of QEMU must be noticed. */
const probeFreshMs = 5_000;
const probes = new Map<string, Promise<NodeQemu>>();

/** QEMU 11.1 has deprecated `query-kvm`. Its successor came with 10.2. */
const askForKvm = (monitor: Monitor): Promise<{ readonly enabled: boolean }> =>
  monitor.ask<{ readonly enabled: boolean }>("query-kvm").catch(async () => {
    const { enabled } = await monitor.ask<{ readonly enabled: string }>("query-accelerators");
    return { enabled: enabled === "kvm" };
  });

export async function readMachine(monitor: Monitor): Promise<MachineRecord> {
  const [type, { enabled }, expansion, [cpu], drives, migration] = await Promise.all([
    monitor.ask<string>("qom-get", { path: "/machine", property: "type" }),
    askForKvm(monitor),
    monitor.ask<Expansion>("query-cpu-model-expansion", expansionQuery),
    monitor.ask<readonly { readonly "qom-path": string }[]>("query-cpus-fast"),
    listDrives(monitor),
    monitor.ask<{ readonly "blocked-reasons"?: readonly string[] }>("query-migrate"),
  ]);
  const offered = toCpu(enabled, expansion);
  // A guest that came from a poorer CPU has fewer flags than this node offers.
  const isOn = await Promise.all(
    offered.cpuFlags.map((property) => monitor.ask<boolean>("qom-get", { path: cpu?.["qom-path"], property })),
  );
  return {
    ...offered,
    type: type.replace(/-machine$/, ""),
    cpuFlags: offered.cpuFlags.filter((_, at) => isOn[at]),
    addressBits: await monitor.ask<number>("qom-get", { path: cpu?.["qom-path"], property: "phys-bits" }),
    disks: drives.filter(({ id, isWritable }) => isWritable || id === "seed").map(({ id, bytes }) => ({ id, bytes })),
    blockers: (migration["blocked-reasons"] ?? []).map((reason) => `QEMU cannot migrate it: ${reason}`),
  };
}

/** Checks the needs `machine-type`, `machine-model` and `machine-cpu`. Null: it is met. */
export async function lackOfMachine(dataDir: string, kind: string, what: string): Promise<string | null> {
  const own = await probeQemu(dataDir);
  if (kind === "machine-type") return own.types.includes(what) ? null : `its QEMU does not know the machine type ${what}`;
  return kind === "machine-model" ? lackOfModel(own, what) : lackOfCpu(own, parseCpuNeed(what));
}

/** The emulator lacks some flag of nearly every model, and leaves it out. */
export function lackOfModel(own: NodeQemu, name: string): string | null {
  const { model, flags } = resolveModel(name);
  const definition = own.models.find((each) => each.name === model);
  if (definition === undefined) return `its QEMU does not know the CPU model ${name}; see: ${qemu} -cpu help`;
  const unavailable = own.accelerator === "kvm" ? (definition["unavailable-features"] ?? []) : [];
  const missing = [...unavailable, ...flags.filter((flag) => !own.cpuFlags.includes(flag))];
  return missing.length === 0 ? null : `its CPU lacks ${missing.join(", ")} of ${name}`;
}

export function lackOfCpu(own: Cpu, needed: Cpu): string | null {
  if (own.accelerator !== needed.accelerator)
    return needed.accelerator === "kvm" ? "it has no working KVM" : "it has KVM, and the machine is emulated";
  if (own.cpuModel !== needed.cpuModel) return `its CPU is ${own.cpuModel}, and the machine's is ${needed.cpuModel}`;
  const missing = needed.cpuFlags.filter((flag) => !own.cpuFlags.includes(flag));
  if (missing.length > 0) return `its CPU lacks ${missing.join(", ")}`;
  const isNarrower = (own.addressBits ?? Infinity) < (needed.addressBits ?? 0);
  return isNarrower
    ? `its CPU has physical addresses of ${own.addressBits} bits, and the machine's of ${needed.addressBits}`
    : null;
}

export function probeQemu(dataDir: string): Promise<NodeQemu> {
  const forget = (): void => void setTimeout(() => probes.delete(dataDir), probeFreshMs).unref();
  return probes.getOrInsertComputed(dataDir, () => kvmWorks(dataDir).then(askQemu).finally(forget));
}

async function askQemu(hasKvm: boolean): Promise<NodeQemu> {
  const commands = [
    { execute: "qmp_capabilities" },
    { execute: "query-machines", id: "types" },
    { execute: "query-cpu-model-expansion", arguments: expansionQuery, id: "cpu" },
    { execute: "query-cpu-definitions", id: "models" },
    // The kernel's figure in /proc/cpuinfo is lower than a guest's where memory is encrypted.
    { execute: "qom-get", arguments: { path: "/machine/unattached/device[0]", property: "phys-bits" }, id: "bits" },
    { execute: "quit" },
  ];
  const machine = [
    "-accel",
    hasKvm ? "kvm" : "tcg,tb-size=1",
    "-machine",
    "q35",
    "-cpu",
    "max",
    "-m",
    "16M",
    "-S",
    "-qmp",
    "stdio",
  ];
  const settings = { env: toolEnvironment(), timeout: 30_000, killSignal: "SIGKILL" } as const;
  // The input stays open: at its end QEMU drops the commands that it has not run yet.
  const { stdout, stderr, error } = await runToEnd(qemu, [...bareOptions, ...machine], settings, (stdin) =>
    stdin.on("error", () => undefined).write(commands.map((command) => `${JSON.stringify(command)}\n`).join("")),
  );
  const answers = stdout.split("\n").flatMap((line) => (line.trim() === "" ? [] : [JSON.parse(line) as Record<string, unknown>]));
  const resultOf = (id: string): unknown => answers.find((answer) => answer["id"] === id)?.["return"];
  const types = resultOf("types");
  const cpu = resultOf("cpu");
  if (types === undefined || cpu === undefined)
    throw new Error(`QEMU does not tell its machines and CPU: ${lastWords(stderr) || error?.message}`);
  const addressBits = resultOf("bits");
  return {
    ...toCpu(hasKvm, cpu as Expansion),
    ...(typeof addressBits === "number" && { addressBits }),
    types: (types as readonly { readonly name: string }[]).map(({ name }) => name),
    models: (resultOf("models") ?? []) as readonly CpuDefinition[],
  };
}

const toCpu = (hasKvm: boolean, { model: { props } }: Expansion): Cpu => ({
  accelerator: hasKvm ? "kvm" : "tcg",
  cpuModel: String(props["vendor"]).replaceAll(/\W/g, ""),
  cpuFlags: Object.keys(props)
    .filter((name) => props[name] === true)
    .toSorted(),
});
