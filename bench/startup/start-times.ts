/** Starts a workload through a node's supervisor, then the command line that this ran by hand, in turns. */
import { spawn, type ChildProcess } from "node:child_process";
import { on, once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, watch } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { bootClock } from "@aether/node/internal/agent/boot-clock";
import { NodeWork } from "@aether/node/internal/agent/node-work";
import { endWork } from "@aether/node/internal/agent/workloads/resources/end-work";
import { Launcher } from "@aether/node/internal/agent/workloads/runtime/launcher";
import { logName } from "@aether/node/internal/agent/workloads/runtime/shim";
import { assignmentOf } from "@aether/node/internal/agent/workloads/runtime/testing/task";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { StartTimes } from "./figures.ts";

export interface Trial {
  readonly template: Partial<Template>;
  /** How often it looks whether a round can go on. Looks take CPU from the start; the times do not come from them. */
  readonly pollMs: number;
  /** The file of an artifact. */
  readonly fetch?: (digest: string) => string;
  /** After one that warms up. No further one begins after `withinMs`, once one has counted. */
  readonly rounds: number;
  readonly withinMs: number;
  /** Ends the workload, and leaves its files. By default the process group is killed. */
  readonly kill?: (pid: number, folder: string) => void;
  /** Makes ready for the start by hand, and returns the words to put before the command. */
  readonly beforeHand?: (id: string) => readonly string[];
}

const word = "workload-is-up";
/** The shell stays, so that its command line can be read. */
const command = ["sh", "-c", `echo ${word}; sleep 600; exit`];
/** A workload that waits for its restart keeps its disks and seed. */
const restart = { when: "always", attempts: null, delayMs: 600_000, delayMaxMs: 600_000 } as const;
const stepMsMax = 120_000;
const nothing = (): void => undefined;
const killGroup = (pid: number): void => void process.kill(-pid, "SIGKILL");

export async function startTimes(trial: Trial): Promise<StartTimes> {
  const folder = agentFolder(mkdtempSync(join(tmpdir(), "aether-startup-")));
  const work = await NodeWork.open({
    key: "key",
    node: "bench",
    boot: "bench",
    folder,
    clock: bootClock(),
    log: { info: nothing, warn: console.error },
    artifacts: { fetch: async (digest) => trial.fetch!(digest), keepOnly: nothing },
    address: async () => "127.0.0.1",
    sensors: () => ({ temperatures: [], wear: [] }),
    onChange: nothing,
  });
  const rounds = new Array<readonly [number, number]>();
  const endAt = performance.now() + trial.withinMs;
  try {
    while (rounds.length < 2 || (rounds.length <= trial.rounds && performance.now() < endAt))
      rounds.push(await round(trial, work, folder.path, `round${rounds.length}.0.00000000`));
  } finally {
    await work.close();
    await endWork(folder, "kill");
    rmSync(folder.path, { recursive: true, force: true });
  }
  return { aether: rounds.slice(1).map(([ms]) => ms), byHand: rounds.slice(1).map(([, ms]) => ms) };
}

async function round(trial: Trial, work: NodeWork, dataDir: string, id: string): Promise<readonly [number, number]> {
  const thing = `placement/${id}`;
  const folder = join(dataDir, "tasks", id);
  const kill = trial.kill ?? killGroup;
  const until = async (holds: (phase: string | undefined) => boolean): Promise<void> => {
    for (const endAt = performance.now() + stepMsMax; ; await sleep(trial.pollMs)) {
      const report = work.observe().states[thing] as PlacementReport | undefined;
      if (holds(report?.phase)) return;
      if (report?.phase === "refused" || performance.now() > endAt)
        throw new Error(`${id} is ${report?.phase}: ${report?.message}`);
    }
  };
  // Earlier rounds stay in the view, so that no removal runs beside a start.
  const assignment = assignmentOf({ command, restart, ...trial.template });
  const things = Object.fromEntries([...work.observe().running, thing].map((each) => [each, assignment]));
  let outputAt = 0;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const watcher = watch(folder, (_, file) => {
    if (file === logName && textIn(join(folder, logName)).includes(word)) outputAt ||= performance.now();
  });
  const began = performance.now();
  work.obey({ view: { ...emptyView, things }, carries: true, settled: true, leaseUntil: 0 });
  await until((phase) => phase === "running" && outputAt > 0).finally(() => watcher.close());

  const pid = new Launcher(dataDir).locate({ id, folder }).pid!;
  const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0").slice(0, -1);
  const cwd = readlinkSync(`/proc/${pid}/cwd`);
  kill(pid, folder);
  await until((phase) => phase === "restarting");
  return [
    outputAt - began,
    await byHand([...(trial.beforeHand?.(id) ?? []), ...words], cwd, (child) => kill(child.pid!, folder)),
  ];
}

async function byHand([program, ...args]: readonly string[], cwd: string, kill: (child: ChildProcess) => void): Promise<number> {
  const began = performance.now();
  const child = spawn(program!, args, { cwd, detached: true, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  let output = "";
  try {
    for await (const [chunk] of on(child.stdout, "data", { close: ["end"], signal: AbortSignal.timeout(stepMsMax) }))
      if ((output += String(chunk)).includes(word)) return performance.now() - began;
    throw new Error(`${program} has ended: ${output}`);
  } finally {
    if (!child.stdout.readableEnded) kill(child);
    await exited;
  }
}
