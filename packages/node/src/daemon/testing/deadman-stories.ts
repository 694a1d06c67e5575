/** Runs in the guest of deadman-guest.ts, and in those of the watchdog's and the runtimes' tests. */
import assert from "node:assert/strict";
import { chmodSync, copyFileSync, existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { textIn } from "@aether/system/internal/read-or-empty";
import { DeadmanProcess } from "../../agent/fencing/deadman/deadman-process.ts";
import { findFirstProcess } from "../../agent/workloads/runtime/container/docker/cgroup.ts";
import { leaderOf, readLaunch } from "../../agent/workloads/runtime/launcher.ts";
import { pidFile } from "../../agent/workloads/runtime/container/podman.ts";
import { isAlive, processOf, sendSignal, signalGroup, type ProcessId } from "../../agent/workloads/runtime/processes.ts";
import { assignmentOf } from "../../agent/workloads/runtime/testing/task.ts";
import { clock, openWork, order } from "./open-work.ts";

assert.equal(hostname(), "guest", "this arms a watchdog; use npm run deadman-guest");
const [story, watchdog] = process.argv.slice(2);
const dataDir = mkdtempSync("/var/tmp/agent-");
const folder = join(dataDir, "tasks/db");
const work = await openWork(dataDir, watchdog);
const deadman = new DeadmanProcess(dataDir);
const state = (): string => textIn("/sys/class/watchdog/watchdog0/state").trim();
// Not in its log: a daemon that hangs copies no output.
const asked = mkdtempSync("/var/tmp/asked-");
chmodSync(asked, 0o777);
const wasAsked = (): boolean => existsSync(join(asked, "it"));
const output = (): string => textIn(join(folder, "output.log"));

async function until(holds: () => boolean): Promise<void> {
  for (let tries = 0; tries < 2_000 && !holds() && !JSON.stringify(work.observe()).includes("refused"); tries++) await sleep(200);
  assert.ok(holds(), JSON.stringify(work.observe()));
}

assert.deepEqual(work.observe().watchdog, watchdog === "off" ? undefined : { timeoutMs: 15_000, virtual: true });
assert.equal(state(), "inactive");
if (story !== "killed") copyFileSync("/payload/image.tar", join(dataDir, "cached"));
const script = "trap 'echo >/asked/it' USR1; echo ready; until [ -e /asked/end ]; do /bin/busybox sleep 1; done";
const assignment = assignmentOf(
  {
    singleton: true,
    command: ["/bin/busybox", "sh", "-c", script],
    stop: { signal: "SIGUSR1", graceMs: 5_000 },
    ...(story === "killed" && { failoverMs: 120_000 }),
    ...(story !== "killed" && {
      kind: "container",
      mounts: [{ source: asked, path: "/asked", readOnly: false }],
      image: { digest: `sha256:${"a".repeat(64)}`, name: "image.tar" },
    }),
  },
  // A job is the harder case: the deadman must tell its container from its engine.
  story === "killed" ? {} : { type: "job" },
);
order(work, { "placement/db": assignment }, clock.now() + 600_000);
await until(() => output().includes("ready"));
assert.equal(state(), watchdog === "off" ? "inactive" : "active");
await work.close();

if (story === "killed") signalGroup(deadman.id, "SIGKILL");
else {
  const { daemonCgroup } = readLaunch({ id: "db", folder });
  const pid = daemonCgroup === undefined ? Number(textIn(pidFile({ folder }))) : (findFirstProcess(daemonCgroup) ?? 0);
  // The deadman must not need Docker's daemon.
  const daemon = daemonCgroup === undefined ? 0 : Number(textIn("/var/run/docker.pid"));
  sendSignal(daemon, "SIGSTOP");
  process.once("exit", () => sendSignal(daemon, "SIGCONT"));
  const first = processOf(pid);
  const guard = deadman.id;
  const leaseUntil = clock.now();
  assert.ok(isAlive(first));
  if (story === "ended") await endBeforeEngine(first, daemon || (leaderOf({ id: "db", folder })?.pid ?? 0));
  deadman.write("lease", `${leaseUntil} 0\n`);
  await until(() => !isAlive(first));
  const tookMs = clock.now() - leaseUntil;
  await until(() => !isAlive(guard));
  assert.deepEqual([wasAsked(), tookMs < stopMs, state()], [true, true, "inactive"]);
  process.stdout.write(`a container of user ${process.getuid?.()} got its signal, and was killed ${tookMs} ms after the lease\n`);
}
process.exit(0);

/** The container ends by itself, and its engine stands still until the deadman has seen the end of the lease. */
async function endBeforeEngine(first: ProcessId | null, engine: number): Promise<never> {
  sendSignal(engine, "SIGSTOP");
  writeFileSync(join(asked, "end"), "");
  await until(() => !isAlive(first));
  // A lease that ran out in the future gives the emulated engine its time.
  deadman.write("lease", `1 ${clock.now() + 600_000}\n`);
  await until(() => deadman.read("ready") === "");
  sendSignal(engine, "SIGCONT");
  await until(() => existsSync(join(folder, "exit")));
  assert.equal(textIn(join(folder, "exit")), "0\n");
  process.exit(0);
}
