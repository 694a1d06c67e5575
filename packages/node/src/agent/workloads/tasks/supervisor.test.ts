import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { leaseMs, stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { emptyView } from "../../link/view.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { assignmentOf } from "../runtime/testing/task.ts";
import { steadyMs } from "./restart-policy.ts";
import { preparationsMax } from "./supervisor.ts";
import { Node, pass, works } from "./testing/node.ts";

const forEver = (): Promise<void> => new Promise(() => {});
const fails = (why: string) => (): Promise<void> => Promise.reject(new Error(why));
const placed = (...args: Parameters<typeof assignmentOf>) => ({ "placement/a": assignmentOf(...args) });
const restart = { when: "on-failure", attempts: 3, delayMs: 1_000, delayMaxMs: 3_000 } as const;
let node: Node;

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  node = new Node();
});
afterEach(() => void vi.useRealTimers());

it("a start that waits for a service goes on when it is woken, ahead of its next poll", async () => {
  node.awaitedService = "db";
  await node.show(placed());
  expect(node.runs()).toBe(false);
  node.awaitedService = undefined;
  node.supervisor.wakeStarting();
  await pass();
  expect(node.starts).toEqual([0]);
});

describe("restarts in a row", () => {
  async function crashTwice(level: number): Promise<void> {
    const things = placed({ restart });
    await node.show(things, { view: { ...emptyView, things, level } });
    for (let times = 0; times < 2; times++) {
      node.exit(1);
      await pass(5_000);
    }
  }

  it("are reported, and begin again after a steady run", async () => {
    await crashTwice(9);
    expect(node.report()).toMatchObject({ restarts: 2, restartsInRow: 2 });
    await pass(steadyMs);
    node.exit(1);
    await pass();
    expect(node.report()).toMatchObject({ restarts: 3, restartsInRow: 1 });
  });

  it("end with a restart that is no crash", async () => {
    await crashTwice(9);
    await node.restartAgent("second");
    const things = placed({ restart });
    await node.show(things, { view: { ...emptyView, things, level: 9 } });
    expect(node.report()).toMatchObject({ restarts: 2, restartsInRow: 0 });
  });

  it("are not reported to a cluster at level 8", async () => {
    await crashTwice(8);
    expect(node.report()).not.toHaveProperty("restartsInRow");
  });
});

it("tells at once that a task has let go of what it held", async () => {
  let held = 0;
  node.onChange = () => void (held = node.supervisor.tasks.length);
  await node.show(placed());
  expect(held).toBe(1);
  await node.show({ "placement/a": { wanted: "ended" } });
  node.exit(0);
  await pass();
  expect(held).toBe(0);
});

it("says that it unpacks while that takes long", async () => {
  node.prepare = () => new Promise((resolve) => setTimeout(resolve, 20_000));
  node.launch = forEver;
  await node.show(placed());
  await pass(10_000);
  expect(node.report()).toMatchObject({ phase: "starting", message: "it unpacks its artifact" });
  await pass(10_000);
  expect(node.report()).toMatchObject({ phase: "starting", message: "" });
});

describe("a new task whose start is quiet", () => {
  let told: unknown[];
  beforeEach(async () => {
    node.options = { quietStartMs: 2_000 };
    told = [];
    await node.restartAgent();
    node.onChange = () => void (node.report() && told.push(node.report()?.phase));
  });

  it("is first reported when it runs", async () => {
    await node.show(placed());
    expect(new Set(told)).toEqual(new Set(["running"]));
  });

  it("is reported as starting when that takes long", async () => {
    node.prepare = forEver;
    await node.show(placed());
    await pass(1_999);
    expect(told).toEqual([]);
    await pass(1);
    expect(told).toEqual(["starting"]);
  });

  it("is reported at once to a recovered cluster, whose row may say that it runs", async () => {
    await node.show(placed(), { settled: false });
    expect(node.report()?.phase).toBe("starting");
  });

  it("says at once what it waits for", async () => {
    await node.show(placed({ singleton: true }));
    expect(node.report()).toMatchObject({ phase: "starting", message: "it waits for the node's lease" });
  });
});

describe("a singleton that stays", () => {
  beforeEach(() => node.show(placed({ singleton: true, stay: true, restart })));

  it("runs without a lease, also after a boot", async () => {
    await pass(10 * leaseMs);
    expect(node.runs()).toBe(true);
    await node.restartAgent("second");
    expect([node.runs(), node.starts.length]).toEqual([true, 2]);
  });

  it("restarts under a view that is not settled, and stops when a settled one lacks it", async () => {
    await node.show({}, { settled: false });
    node.exit(1);
    await pass(1_000);
    expect(node.runs()).toBe(true);
    await node.show({});
    await pass(5_000);
    expect(node.records.size).toBe(0);
  });
});

describe("a singleton that runs on", () => {
  beforeEach(() => node.show(placed({ singleton: true, whenCutOff: "run", restart }), { leaseUntil: leaseMs }));

  it("outlasts its lease, and comes back after a crash, also under the next agent", async () => {
    await pass(10 * leaseMs);
    expect([node.runs(), node.starts.length]).toEqual([true, 1]);
    for (const restartAgent of [works, () => node.restartAgent()]) {
      await restartAgent();
      node.exit(1);
      await pass(3_000);
    }
    expect([node.runs(), node.starts.length]).toEqual([true, 3]);
  });

  it.each([
    ["a boot", "second"],
    ["the kill of a local node", "first"],
  ])("waits for a lease after %s, which may have been its fence", async (_after, boot) => {
    node.seen.clear();
    await node.restartAgent(boot);
    await pass(60_000);
    expect([node.runs(), node.report()?.message]).toEqual([false, "it waits for the node's lease"]);
    await node.show(undefined, { leaseUntil: Date.now() + leaseMs });
    expect(node.runs()).toBe(true);
  });
});

describe("a box that may be a copy", () => {
  it.each([{ whenCutOff: "run" }, { stay: true }] as const)(
    "on other hardware neither starts a singleton with %o nor calls it stopped, even with a lease",
    async (keys) => {
      const singleton = assignmentOf({ singleton: true, restart, ...keys });
      const show = (wanted: string) =>
        node.show(
          { "placement/a": { ...singleton, wanted }, "placement/b": assignmentOf() },
          { leaseUntil: Date.now() + leaseMs },
        );
      await show("running");
      node.isOtherMachine = true;
      await node.restartAgent("second");
      await show("running");
      await pass(5_000);
      expect([node.runs(), node.runs("b")]).toEqual([false, true]);
      expect(node.report()?.message).toContain("comes from another machine");
      await show("stopped");
      expect(node.report()?.phase).toBe("restarting");
    },
  );

  it("starts services, and jobs only when it is the node's one boot", async () => {
    await node.show({ ...placed({}, { type: "job" }), "placement/b": assignmentOf() }, { copy: "possible" });
    expect([node.runs(), node.runs("b")]).toEqual([false, true]);
    await node.show();
    expect(node.runs()).toBe(true);
  });

  it("beside another, restarts what it has run and starts nothing else", async () => {
    await node.show(placed({ restart }));
    await node.show({ ...placed({ restart }), "placement/b": assignmentOf() }, { copy: "seen" });
    node.exit(1);
    await pass(3_000);
    expect([node.runs(), node.runs("b"), node.report("b")?.message]).toEqual([true, false, "two machines run as this node"]);
  });
});

describe("a job's timeout", () => {
  const job = (more = {}) => placed({ timeoutMs: 20_000, restart: { ...restart, attempts: 100 }, ...more }, { type: "job" });
  const timedOut = { phase: "failed", message: "it ran into its timeout of 20 s" };

  it("ends the run and fails it, without a settled view and across a restart of the agent", async () => {
    await node.show(job());
    await pass(10_000);
    await node.restartAgent();
    await node.show({}, { settled: false });
    await pass(9_000);
    expect(node.report()).toBeUndefined();
    expect(node.runs()).toBe(true);
    await pass(7_000);
    expect([node.runs(), node.records.get("a")?.report]).toMatchObject([false, timedOut]);
  });

  it("does not fail a run that had ended in time, though the agent hears of that later", async () => {
    await node.show(job());
    const tell = node.exitUnheard(0);
    await pass(20_100);
    tell();
    await pass();
    expect(node.report()?.phase).toBe("succeeded");
  });

  it("counts through restarts and their delays", async () => {
    await node.show(job({ restart: { ...restart, delayMs: 15_000, delayMaxMs: 30_000 } }));
    node.exit(1);
    await pass(16_000);
    node.exit(1);
    await pass(5_000);
    expect([node.report(), node.starts.length]).toMatchObject([timedOut, 2]);
  });
});

describe("orders", () => {
  it("take a placement from running to deleted", async () => {
    await node.show(placed());
    expect(node.report()).toMatchObject({ phase: "running", host: "10.0.0.7", unenforced: ["memory"] });
    await node.show(placed({}, { run: 2 }));
    expect(node.report()).toMatchObject({ phase: "restarting", run: 1 });
    await pass(5_000);
    expect(node.report()).toMatchObject({ phase: "running", run: 2, restarts: 0 });
    await node.show(placed({}, { wanted: "stopped" }));
    expect(node.report()?.phase).toBe("stopping");
    await pass(5_000);
    expect(node.report()?.phase).toBe("stopped");
    await node.show({ "placement/a": { wanted: "ended" } });
    expect([node.supervisor.observe(), node.records.size]).toEqual([{ running: [], states: {} }, 1]);
    await node.show({});
    expect([node.records.size, node.seen.size, vi.getTimerCount()]).toEqual([0, 0, 0]);
  });

  it("never start what a drained node has reported stopped", async () => {
    await node.show(placed(), { carries: false });
    await node.restartAgent();
    expect([node.report()?.phase, node.starts]).toEqual(["stopped", []]);
  });

  it("change nothing until they are settled; then a stray ends before its volume is used again", async () => {
    const template = { volumes: [{ name: "data", path: "d", sizeBytes: 1, driver: "folder" }] } as const;
    await node.show(placed(template));
    await node.show({ "placement/b": assignmentOf(template), "volume/old": { wanted: "deleted", index: 4 } }, { settled: false });
    await pass(60_000);
    expect([node.runs(), node.runs("b"), node.deletedVolumes]).toEqual([true, false, []]);
    await node.show();
    await pass(5_000);
    expect([node.runs(), node.starts, node.deletedVolumes]).toEqual([false, [0, 65_000], ["old"]]);
    await node.show({ "volume/web.0.data": { wanted: "deleted", index: 5 } });
    expect(node.deletedVolumes).toEqual(["old"]);
    await pass(5_000);
    expect(node.supervisor.observe().states).toEqual({ "volume/web.0.data": { deleted: 5 } });
  });

  it("hold a new placement back while the fenced one, started again by a boot, has the volume", async () => {
    const template = { volumes: [{ name: "data", path: "d", sizeBytes: 1, driver: "folder" }] } as const;
    await node.show(placed(template));
    await node.restartAgent("second");
    await pass(5_000);
    await node.show({ "placement/a": { wanted: "ended" }, "placement/b": assignmentOf(template, { index: 9 }) });
    expect([node.runs(), node.runs("b"), node.report("b")?.message]).toEqual([
      true,
      false,
      "its node cleans up after the old instance",
    ]);
    await pass(5_000);
    expect([node.runs(), node.runs("b")]).toEqual([false, true]);
  });

  it("no longer blame the old instance for a slow start once it has ended", async () => {
    const template = { volumes: [{ name: "data", path: "d", sizeBytes: 1, driver: "folder" }] } as const;
    await node.show(placed(template));
    node.launch = forEver;
    await node.show({ "placement/a": { wanted: "ended" }, "placement/b": assignmentOf(template, { index: 9 }) });
    expect(node.report("b")?.message).toBe("its node cleans up after the old instance");
    await pass(15_000);
    expect(node.report("b")).toMatchObject({ phase: "starting", message: "" });
  });

  it("stop a task on a full disk, and report that only once it is stored", async () => {
    await node.show(placed());
    node.disk = fails("no space");
    await node.show(placed({}, { wanted: "stopped" }));
    await pass(20_000);
    expect([node.runs(), node.report()]).toMatchObject([false, { phase: "stopping", message: "no space" }]);
    node.disk = works;
    await pass(5_000);
    expect(node.report()?.phase).toBe("stopped");
  });

  it("prepare a few images at a time, let plain commands pass, and abort what is stopped", async () => {
    node.prepare = vi.fn<Runtime["prepare"]>(({ id }, signal) =>
      id === "a" ? works() : new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("aborted")))),
    );
    const images = Object.fromEntries(
      Array.from({ length: 9 }, (_, n) => [`placement/c${n}`, assignmentOf({ kind: "container" })]),
    );
    await node.show({ ...images, ...placed() });
    expect(node.prepare).toHaveBeenCalledTimes(preparationsMax + 1);
    const stopped = assignmentOf({}, { wanted: "stopped" });
    await node.show({ ...images, ...placed(), "placement/c0": stopped, "placement/c8": stopped });
    expect(["a", "c0", "c8"].map((id) => node.report(id)?.phase)).toEqual(["running", "stopped", "stopped"]);
    expect(node.prepare).toHaveBeenCalledTimes(preparationsMax + 2);
  });
});

describe("the restart policy", () => {
  it("backs off up to its cap, also across restarts of the agent", async () => {
    await node.show(placed({ restart }));
    for (let exits = 0; exits < 4; exits++) {
      node.exit(1);
      await pass(100);
      await node.restartAgent();
      await pass(9_900);
    }
    expect(node.starts).toEqual([0, 1_000, 12_000, 23_000]);
    expect(node.report()).toMatchObject({ phase: "failed", restarts: 3, exit: { code: 1 } });
  });

  it("backs off also when the first restart has no delay", async () => {
    await node.show(placed({ restart: { ...restart, delayMs: 0 } }));
    for (let exits = 0; exits < 3; exits++) {
      node.exit(1);
      await pass(1_000);
    }
    expect(node.starts).toEqual([0, 0, 1_100, 2_200]);
  });

  it("follows a run that a recovery has taken back", async () => {
    await node.show(placed({}, { run: 2 }));
    await node.show(placed({}, { run: 1 }));
    await pass(60_000);
    expect(node.report()).toMatchObject({ phase: "running", run: 1 });
  });

  it("counts anew after a steady run", async () => {
    await node.show(placed({ restart }));
    for (let exits = 0; exits < 5; exits++) {
      node.exit(1);
      await pass(1_000 + steadyMs);
    }
    expect(node.report()).toMatchObject({ phase: "running", restarts: 5 });
  });

  it.each([
    ["always", 0, "restarting"],
    ["on-failure", 0, "succeeded"],
    ["never", 1, "failed"],
  ] as const)("%s after code %i is %s", async (when, code, phase) => {
    await node.show(placed({ restart: { ...restart, when } }));
    node.exit(code);
    await pass();
    expect(node.report()?.phase).toBe(phase);
  });

  it("counts a start that fails after a run as a failure, and refuses only what never ran", async () => {
    await node.show(placed({ restart }));
    node.launch = fails("no secret");
    node.exit(1);
    await node.show({ ...placed({ restart }), "placement/b": assignmentOf() });
    await pass(10_000);
    expect([node.report()?.phase, node.report("b")?.phase]).toEqual(["failed", "refused"]);
  });

  it.each([
    ["service", "running", 2],
    ["job", "failed", 1],
  ] as const)("after a power cut a %s is %s", async (type, phase, starts) => {
    await node.show(placed({}, { type }));
    await node.restartAgent("second");
    expect([node.report()?.phase, node.starts.length]).toEqual([phase, starts]);
  });

  it("does not take the exit of the run before for that of a start that a crash cut off", async () => {
    await node.show(placed());
    await node.show(placed({}, { run: 2 }));
    node.launch = forEver;
    node.exit(0);
    await pass();
    node.launch = works;
    await node.restartAgent();
    expect(node.report()).toMatchObject({ phase: "running", run: 2 });
  });
});

describe("health checks", () => {
  const health = { type: "tcp", intervalMs: 10_000, timeoutMs: 1_000, graceMs: 0, failures: 2 } as const;

  it("find the first success early, and restart after the allowed failures", async () => {
    node.health = fails("refused");
    await node.show(placed({ health }));
    await pass(400);
    expect(node.report()?.health).toBe("unknown");
    node.health = works;
    await pass(100);
    expect(node.report()?.health).toBe("healthy");
    node.health = forEver;
    await pass(21_000);
    expect(node.report()?.health).toBe("healthy");
    await pass(1_000);
    expect(node.report()).toMatchObject({ health: "unhealthy", message: "its health check failed: no answer within 1 s" });
    await pass(6_000);
    expect(node.report()).toMatchObject({ phase: "running", health: "unknown", restarts: 1 });
  });

  it("do not count a long run that was never healthy as steady", async () => {
    node.health = fails("refused");
    await node.show(placed({ restart, health: { ...health, graceMs: steadyMs } }));
    await pass(6 * steadyMs);
    expect(node.report()?.phase).toBe("failed");
    expect(node.starts[1]).toBeGreaterThan(steadyMs);
  });
});

describe("a readiness check", () => {
  const check = { type: "tcp", intervalMs: 1_000, timeoutMs: 500, graceMs: 0, failures: 2 } as const;

  it("ends traffic and brings it back, without a restart", async () => {
    await node.show(placed({ readiness: check }));
    await pass(100);
    expect(node.report()?.health).toBe("healthy");
    node.readiness = fails("no database");
    await pass(1_000);
    expect(node.report()?.health).toBe("healthy");
    await pass(600_000);
    expect(node.report()).toMatchObject({
      phase: "running",
      health: "unhealthy",
      message: "its readiness check failed: no database",
    });
    node.readiness = works;
    await pass(1_000);
    expect([node.report()?.health, node.report()?.message, node.starts.length]).toEqual(["healthy", "", 1]);
  });

  it("gives no traffic before the health check has passed too, and does not stop that from restarting", async () => {
    node.health = fails("refused");
    await node.show(placed({ readiness: check, health: check }));
    await pass(1_500);
    expect(node.report()).toMatchObject({ health: "unknown", message: "its health check has not passed: refused" });
    await pass(8_000);
    expect(node.report()?.restarts).toBe(1);
  });

  it("keeps its verdict when the agent restarts", async () => {
    await node.show(placed({ readiness: check, health: check }));
    await pass(100);
    node.readiness = fails("no database");
    await pass(3_000);
    await node.restartAgent();
    await pass(100);
    expect(node.report()).toMatchObject({ health: "unhealthy", message: "its readiness check failed: no database" });
  });

  it("does not report each of many different outputs", async () => {
    node.readiness = () => Promise.reject(new Error(`failed at ${Date.now()}`));
    await node.show(placed({ readiness: check }));
    const messages = new Set<string | undefined>();
    for (let second = 0; second < 600; second++) await pass(1_000).then(() => messages.add(node.report()?.message));
    expect(messages.size).toSatisfy((count: number) => count > 3 && count < 12);
  });
});

describe("a singleton", () => {
  const template = { singleton: true, stop: { signal: "SIGTERM", graceMs: 3_600_000 } } as const;

  it("runs only under a lease, and comes back with the next", async () => {
    await node.show(placed(template));
    expect([node.report()?.phase, node.runs()]).toEqual(["starting", false]);
    await node.show(undefined, { leaseUntil: leaseMs });
    await pass(leaseMs + stopMs);
    expect([node.report()?.phase, node.runs()]).toEqual(["restarting", false]);
    await node.show(undefined, { leaseUntil: Date.now() + leaseMs });
    expect(node.report()).toMatchObject({ phase: "running", restarts: 0 });
  });

  it.each([
    ["the agent restarts", () => node.restartAgent()],
    ["the disk hangs", async () => void (node.disk = forEver)],
    ["the view is not settled", () => node.show(undefined, { settled: false })],
    ["it is in a long grace", () => node.show(placed(template, { wanted: "stopped" }))],
  ])("lasts as long as the lease, and ends in time, when %s", async (_, happen) => {
    await node.show(placed(template), { leaseUntil: leaseMs });
    await happen();
    await pass(leaseMs);
    expect(node.runs()).toBe(true);
    await pass(stopMs - 1_000);
    expect(node.runs()).toBe(false);
  });

  it("has not succeeded when it obeyed a signal whose cause could not be stored", async () => {
    await node.show(placed(template), { leaseUntil: leaseMs });
    node.disk = fails("ENOSPC");
    await pass(leaseMs + 100);
    node.exit(0);
    await node.restartAgent();
    node.disk = works;
    await node.show(undefined, { leaseUntil: Date.now() + leaseMs });
    expect(node.report()).toMatchObject({ phase: "running", restarts: 0 });
  });

  it("that is a job does not run again if it had succeeded, though the agent hears of that after the lease", async () => {
    await node.show(placed({ ...template, restart }, { type: "job" }), { leaseUntil: leaseMs });
    const tell = node.exitUnheard(0);
    await pass(leaseMs + 100);
    tell();
    await node.show(undefined, { leaseUntil: Date.now() + leaseMs });
    await pass(5_000);
    expect([node.report()?.phase, node.starts]).toEqual(["succeeded", [0]]);
  });

  it("does not start under the stored lease, because the node may have been fenced since", async () => {
    await node.show(placed(template), { leaseUntil: leaseMs });
    node.exit(137);
    await node.restartAgent();
    await pass(leaseMs / 2);
    expect([node.starts, node.report()?.message]).toEqual([[0], "it waits for the node's lease"]);
    await node.show(undefined, { leaseUntil: Date.now() + leaseMs });
    expect(node.runs()).toBe(true);
  });

  it("does not start when the lease ends while its start is being stored", async () => {
    node.disk = () => new Promise((resolve) => setTimeout(resolve, leaseMs));
    await node.show(placed(template), { leaseUntil: leaseMs });
    await pass(60_000);
    expect(node.starts).toEqual([]);
  });
});

it("new work waits for the room of a fenced placement that still runs", async () => {
  await node.show(placed({}));
  await node.show({ "placement/a": { wanted: "ended" }, "placement/b": placed({})["placement/a"] });
  expect([node.runs("a"), node.runs("b")]).toEqual([true, false]);
  await pass(60_000);
  expect([node.runs("a"), node.runs("b")]).toEqual([false, true]);
});
