import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, constants, existsSync, mkdtempSync, openSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { killAfterMs, stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import { renderCoverScript } from "../agent/fencing/deadman/cover.ts";
import { DeadmanProcess } from "../agent/fencing/deadman/deadman-process.ts";
import { gateScript } from "../agent/fencing/deadman/script.ts";
import type { NodeWork } from "../agent/node-work.ts";
import { pidFile } from "../agent/workloads/runtime/container/podman.ts";
import { Launcher, makeRunFolder } from "../agent/workloads/runtime/launcher.ts";
import { isAlive, processOf, signalGroup, type ProcessId } from "../agent/workloads/runtime/processes.ts";
import { ProcessRuntime } from "../agent/workloads/runtime/process.ts";
import { assignmentOf, disposeTask, taskOf } from "../agent/workloads/runtime/testing/task.ts";
import { qemu } from "../agent/workloads/runtime/vm/qemu-command.ts";
import { has, linux } from "../agent/workloads/runtime/vm/testing/guests.ts";
import { endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { clock, openWork, order } from "./testing/open-work.ts";

const id = "db.0.aa";
const longMs = 600_000;
const never = { when: "never", attempts: null, delayMs: 0, delayMaxMs: 0 } as const;
const stubborn = "trap '' TERM; echo $$; exec sleep 600";
let dataDir: string;
let deadman: DeadmanProcess;
let work: NodeWork;

const until = <T>(look: () => T) => vi.waitUntil(look, { timeout: 30_000, interval: 20 });
const file = (name: string): string => join(dataDir, "tasks", id, name);
const report = () => work.observe().states[`placement/${id}`] as PlacementReport | undefined;
const printed = () => (textIn(file("output.log")).match(/^\d+$/gm) ?? []).map((pid) => processOf(Number(pid)));
const placed = (script: string, template: Partial<Template> = {}, changes: Partial<Assignment> = {}) => ({
  [`placement/${id}`]: assignmentOf(
    { command: ["sh", "-c", script], singleton: true, restart: never, stop: { signal: "SIGTERM", graceMs: 100 }, ...template },
    changes,
  ),
});

async function run(things = placed(stubborn)): Promise<ProcessId> {
  order(work, things, clock.now() + longMs);
  return until(() => report()?.phase === "running" && printed()[0]);
}

async function nextAgent(watchdog?: string): Promise<void> {
  await work.close();
  work = await openWork(dataDir, watchdog);
}

/** The agent is gone, and the lease ended so long ago. */
async function loseLease(agoMs = 300): Promise<void> {
  await work.close();
  deadman.write("lease", `${clock.now() - agoMs} 0\n`);
}

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), "aether deadman's-"));
  deadman = new DeadmanProcess(dataDir);
  work = await openWork(dataDir);
});

afterEach(async () => {
  vi.restoreAllMocks();
  await work.close();
  await endWorkIn(dataDir, "kill");
  rmSync(dataDir, { recursive: true });
});

describe("when the lease ends", () => {
  it("a stopped agent without cgroups loses its singleton, a daemon of it and a command in it, even without the shim", async () => {
    chmodSync(dataDir, 0o777);
    const things = placed(`setsid sleep 600 & echo $!; ${stubborn}`);
    const source = `const { clock, openWork, order } = await import(${JSON.stringify(join(import.meta.dirname, "testing/open-work.ts"))});
      if (process.getuid() === 0) process.setuid(65534);
      const work = await openWork(${JSON.stringify(dataDir)});
      setInterval(() => order(work, ${JSON.stringify(things)}, clock.now() + ${longMs}), 100);
      const command = ["sh", "-c", "echo $$; exec sleep 600"];
      process.stdin.once("data", async () => (await work.exec("${id}", { command })).stdout.pipe(process.stdout));`;
    const agent = spawn(process.execPath, ["-e", source], { stdio: ["pipe", "pipe", "inherit"] });
    const folder = deadman.path.replace(/^\/run/, "/dev/shm");
    onTestFinished(() => {
      agent.kill("SIGKILL");
      rmSync(folder, { recursive: true, force: true });
    });
    await until(() => printed().length === 2);
    agent.stdin.write("\n");
    const all = [...printed(), processOf(Number(String(await once(agent.stdout, "data"))))];
    agent.kill("SIGSTOP");
    await until(() => textIn(`/proc/${agent.pid}/stat`).includes(") T "));
    signalGroup((JSON.parse(textIn(file("launch.json"))) as { shim: ProcessId }).shim, "SIGKILL");
    expect(all.map(isAlive)).toEqual([true, true, true]);
    const leaseUntil = clock.now() + 600;
    writeFileSync(join(folder, "short"), `${leaseUntil} 0\n`);
    chmodSync(join(folder, "short"), 0o644);
    renameSync(join(folder, "short"), join(folder, "lease"));
    await until(() => !all.some(isAlive) && textIn(join(folder, "pid")) === "");
    expect(clock.now()).toBeGreaterThan(leaseUntil);
  });

  it("a job gets its own signal, and has failed although it exits with 0 and the memory is lost", async () => {
    const stop = { signal: "SIGUSR1", graceMs: longMs } as const;
    const things = placed("trap 'exit 0' USR1; echo $$; sleep 600 & wait", { stop }, { type: "job" });
    await run(things);
    await loseLease();
    await until(() => deadman.id === null && existsSync(file("exit")));
    rmSync(deadman.path, { recursive: true });
    await nextAgent();
    order(work, things, clock.now() + longMs);
    await expect.poll(report).toMatchObject({ phase: "failed", exit: { code: 0 }, message: "the node's lease has run out" });
  });

  describe("a container's job, with a script in its engine's place", () => {
    /** `engine` gets podman's pid file as $0. If it writes cpu.stat, its folder is Docker's cgroup. It ends after the deadman's first pass. */
    async function loseLeaseUnder(engine: string, agoMs = -longMs) {
      const task = taskOf({ kind: "container", stop: { signal: "SIGTERM", graceMs: 0 } }, { type: "job" });
      makeRunFolder(task);
      const script = `${engine}; echo; until [ -e go ]; do sleep 0.05; done`;
      const child = spawn("sh", ["-c", script, pidFile(task)], { cwd: dataDir, detached: true });
      const leader = processOf(child.pid ?? 0);
      const exited = once(child, "exit");
      onTestFinished(() => disposeTask(task).finally(() => signalGroup(leader, "SIGKILL")));
      await once(child.stdout, "data");
      const isDocker = existsSync(join(dataDir, "cpu.stat"));
      const cover = renderCoverScript(task, {
        mark: "",
        cgroups: [],
        ...(isDocker && { cgroups: [dataDir], daemonCgroup: dataDir }),
      });
      // The second cover has no process. It comes later in each pass, and tells that it was read.
      deadman.write("job.cover", `${cover} since=1 start=${leader?.start} pid=${leader?.pid}\n`);
      deadman.write("last.cover", `true >${quoted(join(dataDir, "passed"))}\n`);
      deadman.write("lease", `1 ${clock.now() - agoMs}\n`);
      void deadman.ensure(null);
      await until(() => existsSync(join(dataDir, "passed")));
      writeFileSync(join(dataDir, "go"), "");
      return { exit: await exited, isMarked: existsSync(join(deadman.path, "job.ended")) };
    }
    const hasEnded = 'true & wait; echo $! >"$0"';
    const hasUsed = (micros: number): string => `true >cgroup.procs; echo usage_usec ${micros} >cpu.stat`;

    it.each([
      ["podman", hasEnded],
      ["Docker", hasUsed(5)],
    ])("keeps its result if only %s is left", async (_, engine) => {
      expect(await loseLeaseUnder(engine)).toEqual({ exit: [0, null], isMarked: false });
    });

    it.each([
      ["runs", 'sleep 600 & echo $! >"$0"', undefined],
      ["has not begun under podman", "true", undefined],
      ["has not begun under Docker", hasUsed(0), undefined],
      ["has an engine that outlasts the time for stopping", hasEnded, killAfterMs],
    ])("is cut off if it %s", async (_, engine, agoMs) => {
      expect(await loseLeaseUnder(engine, agoMs)).toEqual({ exit: [null, "SIGKILL"], isMarked: true });
    });
  });

  it("neither a long grace nor a disk that hangs saves a singleton or its daemon", async () => {
    await run(placed(`setsid sleep 600 & echo $!; ${stubborn}`, { stop: { signal: "SIGTERM", graceMs: longMs } }));
    await until(() => printed().length === 2);
    const all = [...printed(), deadman.id];
    execFileSync("mkfifo", [file("stopping")]);
    await loseLease(killAfterMs);
    await until(() => !all.some(isAlive));
    rmSync(file("stopping"));
    expect(deadman.id).toBeNull();
  });

  it("a new lease does not save what has run without one", async () => {
    const first = await run();
    await until(() => existsSync(join(dataDir, "tasks/.lease")));
    await loseLease(0);
    rmSync(join(dataDir, "tasks/.lease"));
    await nextAgent();
    order(work, placed(stubborn), clock.now() + longMs);
    await until(() => isAlive(printed()[1] ?? null));
    expect([isAlive(first), report()?.restarts]).toEqual([false, 0]);
  });

  it.skipIf(!has(qemu))("a machine's power button is pressed", async () => {
    const task = taskOf({ kind: "vm", vm: linux, stop: { signal: "SIGTERM", graceMs: longMs } });
    const monitors = ["-qmp", "unix:qmp,server=on,wait=off", "-qmp", "stdio"];
    const engine = spawn(qemu, ["-machine", "none", "-display", "none", ...monitors], {
      cwd: makeRunFolder(task),
      detached: true,
    });
    onTestFinished(() => disposeTask(task).finally(() => engine.kill()));
    let said = "";
    engine.stdout.on("data", (bytes) => (said += String(bytes)));
    engine.stdin.write('{"execute":"qmp_capabilities"}\n');
    await until(() => said.includes("return"));
    const machine = processOf(engine.pid ?? 0);
    deadman.write(
      "vm.cover",
      `${renderCoverScript(task, { cgroups: [], mark: "" })} since=1 start=${machine?.start} pid=${machine?.pid}\n`,
    );
    // A lease that ran out in the future lets the grace last.
    deadman.write("lease", `1 ${clock.now() + longMs}\n`);
    const left = deadman.ensure(null);
    await expect.poll(() => said).toContain("POWERDOWN");
    engine.kill();
    await left;
  });

  it("another process with the number of a singleton is left alone", async () => {
    const stranger = spawn("sleep", ["600"], { detached: true });
    onTestFinished(() => void stranger.kill());
    await run();
    await work.close();
    deadman.write("old.cover", `cgroup= mark= grace=0 since=1 start=1 pid=${stranger.pid}\n`);
    await loseLease();
    await until(() => deadman.id === null);
    expect(isAlive(processOf(stranger.pid ?? 0))).toBe(true);
  });
});

describe("a start", () => {
  it("passes the gate only in time, and under a deadman that runs", async () => {
    await run();
    await work.close();
    const pass = (leftMs: number) => () =>
      execFileSync("sh", ["-c", gateScript(deadman.path, "late", "", clock.now() + leftMs)], { stdio: "pipe" });
    expect(pass(longMs)).not.toThrow();
    expect(pass(0)).toThrow(/\nuncovered/);
    signalGroup(deadman.id, "SIGKILL");
    await until(() => !isAlive(deadman.id));
    expect(pass(longMs)).toThrow(/\nuncovered/);
  });

  it("that was held up does not use a lease which came with the end of its placement", async () => {
    const held = vi.spyOn(ProcessRuntime.prototype, "start").mockImplementationOnce(function (this: ProcessRuntime, ...args) {
      order(work, placed(stubborn, {}, { wanted: "stopped" }), clock.now() + longMs);
      return this.start(...args);
    });
    order(work, placed(stubborn), clock.now() + longMs);
    await until(() => report()?.phase === "stopped");
    expect([held.mock.calls.length, report()?.exit, printed()]).toEqual([2, null, []]);
  });
});

describe("the deadman", () => {
  it("is adopted, is replaced when it or its folder is lost, and leaves with the last singleton", async () => {
    const program = await run();
    const first = deadman.id;
    await nextAgent();
    order(work, placed(stubborn));
    expect([deadman.id, isAlive(first)]).toEqual([first, true]);
    signalGroup(first, "SIGKILL");
    const second = await until(
      () => deadman.id?.pid !== first?.pid && deadman.read("ready").startsWith(`${deadman.id?.pid} `) && deadman.id,
    );
    rmSync(deadman.path, { recursive: true });
    const third = await until(() => deadman.read("ready") !== "" && deadman.id);
    expect([isAlive(program), deadman.covered]).toEqual([true, [id]]);
    order(work, {});
    await until(() => !deadman.exists && !isAlive(second) && !isAlive(third));
  });

  it.each([{ singleton: false }, { stay: true }] as const)("does not run for %j", async (template) => {
    await run(placed(stubborn, template));
    expect(deadman.exists).toBe(false);
  });
});

describe("a watchdog", () => {
  const watchdog = { timeoutMs: 15_000, virtual: true };
  let device: string;
  let fed: string;

  beforeEach(() => {
    device = join(dataDir, "watchdog");
    fed = "";
    execFileSync("mkfifo", [device]);
    const reader = new Socket({ fd: openSync(device, constants.O_RDWR), writable: false });
    reader.on("data", (bytes) => (fed += String(bytes)));
    onTestFinished(() => void reader.destroy());
  });

  it("is fed while a singleton runs, and disarmed when the node stops, also after its deadman was killed", async () => {
    await nextAgent(device);
    expect([work.observe().watchdog, fed]).toEqual([watchdog, ""]);
    await run();
    await until(() => fed.length > 1);
    await work.close();
    signalGroup(deadman.id, "SIGKILL");
    await until(() => !isAlive(deadman.id));
    await endWorkIn(dataDir, "halt");
    await expect.poll(() => fed).toMatch(/^\.+V$/);
    expect(deadman.exists).toBe(false);
  });

  it("starves after K while anything survives, also under the next deadman", async () => {
    await nextAgent(device);
    await run();
    await work.close();
    // A folder that looks like a cgroup which no kill empties.
    writeFileSync(join(dataDir, "cgroup.procs"), "0\n");
    deadman.write("stuck.cover", `cgroup="${dataDir}" mark= ask= grace=0 since=1 start=1 pid=${process.pid}\n`);
    await loseLease(stopMs);
    await until(() => deadman.read("ready") === "");
    writeFileSync(device, "|");
    signalGroup(deadman.id, "SIGKILL");
    await until(() => !isAlive(deadman.id));
    const next = deadman.ensure(deadman.watchdog);
    for (let passes = 0; passes < 3; passes++) {
      rmSync(join(dataDir, "cgroup.kill"), { force: true });
      await until(() => existsSync(join(dataDir, "cgroup.kill")));
    }
    writeFileSync(join(dataDir, "cgroup.procs"), "");
    await expect.poll(() => fed).toMatch(/^\.+\|V$/);
    expect(await next).toBe(false);
  });

  it("that cannot be opened lets no deadman become ready", async () => {
    deadman.write("lease", `${clock.now() + 300} 0\n`);
    expect([await deadman.ensure({ ...watchdog, device: `${device}9` }), existsSync(`${device}9`)]).toEqual([false, false]);
  });

  it("is not reported while a singleton runs that began without it", async () => {
    await run();
    await nextAgent(device);
    expect(work.observe().watchdog).toBeUndefined();
    order(work, {});
    await expect.poll(() => work.observe().watchdog).toEqual(watchdog);
  });

  it("that was turned off holds singletons back until the cluster knows", async () => {
    order(work, { ...placed(stubborn), "agent/box": { watchdog, labels: {} } }, clock.now() + longMs);
    await until(() => report()?.message === "it waits for the node's lease");
    expect(new Launcher(dataDir).runs({ id, folder: file("") })).toBe(false);
    await run();
  });
});
