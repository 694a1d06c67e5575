/** The file to which all singletons append, and its checker. The kernel orders appends, so no clock is needed. */
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";

export interface Write {
  readonly workload: string;
  readonly epoch: Epoch;
  readonly node: string;
  readonly pid: number;
  /** From 1 in each process. */
  readonly sequence: number;
}

export interface Violation {
  readonly rule: "no overlap" | "one node for an epoch" | "no write is lost";
  readonly workload: string;
  readonly detail: string;
}

/** For sh, with the file as $0. */
export const writeOnce = 'echo "$AETHER_WORKLOAD $AETHER_EPOCH $AETHER_NODE $$ $((n += 1))" >>"$0"';
/** Ignores SIGTERM, so it keeps writing until it is killed. It also exits when the file's folder is removed. */
export const writeForever = `trap '' TERM; while ${writeOnce}; do sleep 0.2; done`;

/** Leaves out a last line that is still being written. */
export const parseWrites = (text: string): readonly Write[] => text.split("\n").slice(0, -1).map(parseWrite);

function parseWrite(line: string): Write {
  const [, workload, generation, index, node, pid, sequence] = /^(\S+) (\d+)\.(\d+) (\S+) (\d+) (\d+)$/.exec(line) ?? [];
  if (workload === undefined || node === undefined) throw new Error(`"${line}" is not WORKLOAD EPOCH NODE PID SEQUENCE`);
  const epoch = { generation: Number(generation), index: Number(index) };
  return { workload, epoch, node, pid: Number(pid), sequence: Number(sequence) };
}

/** The first violation of each workload, and how often one went on at another node. */
export function checkWrites(writes: readonly Write[]): { readonly violations: readonly Violation[]; readonly moves: number } {
  const last = new Map<string, Write>();
  const violations = new Map<string, Violation>();
  let moves = 0;
  for (const [at, write] of writes.entries()) {
    const { workload } = write;
    const before = last.get(workload);
    last.set(workload, write);
    if (before === undefined || violations.has(workload)) continue;
    const rule = brokenRule(before, write);
    if (rule !== null)
      violations.set(workload, { rule, workload, detail: `line ${at + 1}: ${shown(write)} after ${shown(before)}` });
    else if (write.node !== before.node) moves += 1;
  }
  return { violations: [...violations.values()], moves };
}

function brokenRule(before: Write, write: Write): Violation["rule"] | null {
  const order = compareEpochs(write.epoch, before.epoch);
  if (order < 0) return "no overlap";
  if (order === 0 && write.node !== before.node) return "one node for an epoch";
  if (write.sequence === 1) return null;
  if (order === 0 && write.pid !== before.pid) return "no overlap";
  return order === 0 && write.sequence === before.sequence + 1 ? null : "no write is lost";
}

const shown = ({ epoch, node, pid, sequence }: Write): string =>
  `write ${sequence} of epoch ${epoch.generation}.${epoch.index} (${node}, pid ${pid})`;

/** Those of the workloads that have not written so often. */
export const lagging = (writes: readonly Write[], workloads: readonly string[], times: number): readonly string[] =>
  workloads.filter((name) => writes.filter(({ workload }) => workload === name).length < times);
