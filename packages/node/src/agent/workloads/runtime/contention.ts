/**
 * Who gives way when instances want more than the node has, which those with a limit above their reservation can
 * (docs/internals/workloads.md).
 */
import { existsSync } from "node:fs";
import { totalmem } from "node:os";
import { limitsOf, type Sized } from "@aether/core/internal/workloads/spec/limits";
import { textIn } from "@aether/system/internal/read-or-empty";
import { failureMessage, runTool } from "./tool.ts";

export interface Precedence {
  /** For `cpu.weight`. */
  readonly cpuWeight: number;
  /** For `oom_score_adj`. */
  readonly oomScore: number;
}

/** What the shim gives every workload. Members and agents have 0. */
export const usualOomScore = 500;
const oomScoreMin = 100;
/** Of the member, and of the agent. The kernel protects only as much of it as they use. */
const protectedBytes = 256 * 2 ** 20;
let protecting: Promise<unknown> | undefined;

/**
 * Busy cores are shared in proportion to the reservations. Without memory the kernel kills the process with the highest sum of its score and
 * its thousandths of the node's memory. With the reservation taken off the score, that is the one which is furthest above its reservation.
 */
export function precedenceOf(template: Sized, nodeBytes = totalmem()): Precedence {
  const { cpuMillis, memoryBytes } = template.resources;
  const score = Math.max(oomScoreMin, 1_000 - Math.ceil((1_000 * memoryBytes) / nodeBytes));
  return {
    cpuWeight: cpuMillis === 0 ? 100 : Math.min(10_000, Math.ceil(cpuMillis / 10)),
    oomScore: mayExceedMemory(template) ? score : Math.min(usualOomScore, score),
  };
}

const mayExceedMemory = (template: Sized): boolean => limitsOf(template).memoryBytes !== template.resources.memoryBytes;

/**
 * Before it kills anything the kernel evicts the code of all programs, and a member would stall for that long. So the first instance that can
 * fill the node gets the daemons' memory protected until the next boot. A failure costs only that protection.
 */
export async function protectDaemons(template: Sized): Promise<void> {
  if (!mayExceedMemory(template) || process.getuid?.() !== 0 || !existsSync("/run/systemd/system")) return;
  await (protecting ??= protectUnits());
}

async function protectUnits(): Promise<void> {
  const own = /\/system\.slice\/(aether[\w.-]*\.service)/.exec(textIn("/proc/self/cgroup"))?.[1];
  if (own === undefined) return;
  const units = [...new Set([own, "aetherd.service"])];
  // A unit is protected only as far as its slice is.
  const wanted = [["", units.length * protectedBytes] as const, ...units.map((unit) => [unit, protectedBytes] as const)];
  for (const [unit, bytes] of wanted) {
    const present = textIn(`/sys/fs/cgroup/system.slice/${unit}/memory.min`).trim();
    const words = ["set-property", "--runtime", unit || "system.slice", `MemoryMin=${bytes}`];
    if (present !== "" && Number(present) < bytes) await failureMessage(runTool("systemctl", words));
  }
}

/** The size of a tmpfs that states none. Without a limit it is the kernel's default. */
export const tmpfsBytesOf = (template: Sized): number => limitsOf(template).memoryBytes || Math.floor(totalmem() / 2);
