/** A shim, a deadman and a guard keep the text of the agent that started them. These are started with the texts of 0.7.0, and then adopted. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { textIn } from "@aether/system/internal/read-or-empty";
import { GuardedProxy } from "../agent/delivery/ingress/guarded-proxy.ts";
import { forever } from "../agent/delivery/ingress/ports.ts";
import { ProxyFolder } from "../agent/helper-process/proxy-folder.ts";
import { freePort } from "../agent/delivery/ingress/testing/instance.ts";
import { DeadmanProcess } from "../agent/fencing/deadman/deadman-process.ts";
import { isAlive, parseProcess } from "../agent/workloads/runtime/processes.ts";
import { assignmentOf } from "../agent/workloads/runtime/testing/task.ts";
import { endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { clock, openWork, order } from "./testing/open-work.ts";

const longMs = 600_000;
const readOlder = (name: string): string =>
  textIn(join(import.meta.dirname, "../../../../fixtures/releases/b16d00e/programs", name));
let isOlderAgent: boolean;
let dataDir: string;

vi.mock(import("../agent/workloads/runtime/shim.ts"), async (original) => {
  const real = await original();
  return {
    ...real,
    get shimScript() {
      return isOlderAgent ? readOlder("shim.sh") : real.shimScript;
    },
  };
});
vi.mock(import("../agent/workloads/runtime/log-capture.ts"), async (original) => {
  const real = await original();
  return {
    ...real,
    get captureProgram() {
      // On another processor the shim copies the log without Perl.
      return isOlderAgent ? readOlder(`log-capture-${process.arch}.pl`) || "exit 127" : real.captureProgram;
    },
  };
});
vi.mock(import("../agent/fencing/deadman/script.ts"), async (original) => {
  const real = await original();
  return {
    ...real,
    get deadmanScript() {
      return isOlderAgent ? readOlder("deadman.sh") : real.deadmanScript;
    },
  };
});
vi.mock(import("../agent/helper-process/guard.ts"), async (original) => ({
  ...(await original()),
  spawnGuarded: (folder: ProxyFolder, _guard: unknown, command: readonly string[]) =>
    folder.spawn("proxy", readOlder("proxy-guard.sh"), [folder.dataDir, ...command]),
}));

beforeEach(() => {
  isOlderAgent = true;
  dataDir = mkdtempSync(join(tmpdir(), "aether-older-"));
  onTestFinished(async () => {
    await endWorkIn(dataDir, "kill");
    rmSync(dataDir, { recursive: true });
  });
});

it("a singleton runs on with its log, and its deadman ends both it and a newer one when the lease is lost", async () => {
  const script = `trap 'exit 7' TERM; until [ -e ${dataDir}/go ]; do sleep 0.1; done; echo adopted; sleep 600 & wait`;
  const singleton = assignmentOf({
    command: ["sh", "-c", script],
    singleton: true,
    stop: { signal: "SIGTERM", graceMs: longMs },
  });
  const read = (id: string, name: string): string => textIn(join(dataDir, "tasks", id, name));
  const deadman = new DeadmanProcess(dataDir);
  let work = await openWork(dataDir);
  onTestFinished(() => work.close());
  const run = async (...ids: readonly string[]): Promise<void> => {
    order(work, Object.fromEntries(ids.map((id) => [`placement/${id}`, singleton])), clock.now() + longMs);
    for (const id of ids)
      await expect.poll(() => work.observe().states[`placement/${id}`] as PlacementReport).toMatchObject({ phase: "running" });
  };
  await run("old.0.aa");
  const instance = parseProcess(read("old.0.aa", "pid"));
  expect(textIn(`/proc/${instance?.parent}/cmdline`).split("\0")).toContain(readOlder("shim.sh"));

  await work.close();
  isOlderAgent = false;
  work = await openWork(dataDir);
  const both = ["old.0.aa", "new.0.aa"];
  await run(...both);
  writeFileSync(join(dataDir, "go"), "");
  for (const id of both) await expect.poll(() => read(id, "output.log")).toBe("adopted\n");
  expect(isAlive(instance)).toBe(true);
  expect(deadman.read("aether-deadman")).toBe(readOlder("deadman.sh"));

  await work.close();
  deadman.write("lease", `${clock.now()} 0\n`);
  for (const id of both) await expect.poll(() => read(id, "exit")).toBe("7 lease\n");
});

it("an entrance's proxy takes routes from the next agent, and ends with the lease that this agent writes", async () => {
  const folder = new ProxyFolder(dataDir);
  onTestFinished(() => folder.clear());
  const builtin = [process.execPath, join(import.meta.dirname, "../agent/delivery/ingress/testing/builtin-main.ts")];
  const settings = { address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy: "builtin" } as const;
  const table = { settings, routings: {}, certificates: {}, challenges: {} };
  await new GuardedProxy(folder, builtin).start(table, forever);
  const guard = folder.leaderOf("proxy");

  const adopted = new GuardedProxy(new ProxyFolder(dataDir), builtin);
  expect(await adopted.apply(table)).toEqual([]);
  expect(isAlive(guard)).toBe(true);

  adopted.renew(clock.now());
  await expect.poll(() => isAlive(guard)).toBe(false);
});
