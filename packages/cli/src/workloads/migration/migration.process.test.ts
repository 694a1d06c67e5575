/** Live migrations of a real guest on a real cluster, as a host of its LAN sees them. The tests share the guest. */
import { setTimeout as sleep } from "node:timers/promises";
import type { MigrationShown } from "@aether/core/internal/migration/vm/routes";
import { canMakeLan } from "@aether/node/internal/agent/workloads/runtime/vm/bridge/testing/lan";
import { Monitor } from "@aether/node/internal/agent/workloads/runtime/vm/monitor";
import { askMonitor } from "@aether/node/internal/agent/workloads/runtime/vm/qmp";
import { canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { Running } from "../../testing/operator.ts";
import { directPorts, MovingGuest, patience, type Qemu } from "./testing/moving-guest.ts";

const isShort = process.env["AETHER_TESTS"] === "short";
const phases = ["prepare", "disks", "memory", "switchover", "release"] as const;
const victims = ["target", "source's agent", "leader", "target's agent", "source"] as const;
type Phase = (typeof phases)[number];
type Victim = (typeof victims)[number];
/** The short form has each phase and each victim once. */
const kills = phases.flatMap((phase, at) => victims.flatMap((victim, n) => (isShort && n !== at ? [] : { phase, victim })));

/** Whether the only copy of the guest's memory can be in the process that dies. */
const mayReboot = (phase: Phase, victim: Victim): boolean =>
  victim === "source" ? phase !== "release" : victim === "target" && (phase === "switchover" || phase === "release");

describe.skipIf(!canRunGuests || !canMakeLan)("a running machine", { timeout: 500_000 }, () => {
  const guest = new MovingGuest();
  const { operator } = guest;
  beforeAll(() => guest.start(), 900_000);
  afterAll(() => guest.dispose(), 200_000);
  beforeEach(({ onTestFailed }) => onTestFailed(() => console.error(guest.logs())));

  const ask = ({ runFolder }: Qemu, command: string, parameters = {}) =>
    askMonitor(runFolder, command, AbortSignal.timeout(30_000), parameters).catch(() => null);
  const stateOf = async (qemu: Qemu) => ((await ask(qemu, "query-status")) as { status: string } | null)?.status ?? "gone";
  const migrate = async (): Promise<MigrationShown> => JSON.parse(await guest.aether("workload", "migrate", "db", "-o", "json"));

  /** Resolves with the one QEMU that is left, when it runs and only its node has the volume. */
  async function settle(): Promise<Qemu> {
    const look = async () => {
      const qemus = guest.qemus();
      const states = await Promise.all(qemus.map(stateOf));
      if (states.filter((state) => state === "running").length > 1) return "two guests run";
      const isSettled = states.join() === "running" && (await guest.nodesWithVolume()).join() === qemus[0]?.node;
      return isSettled ? "one guest runs" : `QEMUs: ${states.join()}`;
    };
    let seen = "";
    await expect.poll(async () => (seen = await look()), patience).toMatch(/ runs?$/);
    expect(seen).toBe("one guest runs");
    return guest.qemus()[0]!;
  }

  /** Begins a slow migration, and resolves in the phase. At the switchover the members are stopped, so that nothing is committed. */
  async function reach(phase: Phase, source: Qemu): Promise<{ readonly command: Running; readonly target: Qemu }> {
    const bandwidth = { prepare: "2MiB", disks: "2MiB", memory: "8MiB", switchover: "1GiB", release: "1GiB" }[phase];
    const ending = new AbortController();
    const stopped = Promise.withResolvers<void>();
    // Only this monitor tells the moment. The guest has no checks that would need it.
    const monitor = phase === "switchover" ? await Monitor.open(source.runFolder, "qmp", ending.signal) : undefined;
    if (monitor !== undefined) monitor.onEvent = (name) => name === "STOP" && stopped.resolve(guest.signalMembers("SIGSTOP"));
    // At 2 MiB/s the default pause takes 200 KiB, and the guest may dirty more than that however much it is slowed.
    const pause = bandwidth === "2MiB" ? ["--max-pause", "1s"] : [];
    const command = operator.begin(["workload", "migrate", "db", "--bandwidth", bandwidth, ...pause]);
    const failed = command.ended.then(({ code, stderr }) =>
      code === 0 ? sleep(1_000_000, 0, ending) : Promise.reject(new Error(stderr)),
    );
    const findTarget = () => guest.qemus().find(({ node }) => node !== source.node);
    const arrive = async (): Promise<Qemu> => {
      await expect.poll(findTarget, { ...patience, interval: 20 }).toBeDefined();
      const target = findTarget()!;
      if (phase === "disks" || phase === "memory") await command.sees(`${phase} to`);
      if (phase === "release") await expect.poll(() => stateOf(target), { ...patience, interval: 20 }).toBe("running");
      if (phase !== "switchover") return target;
      await stopped.promise;
      await monitor?.watch<{ status: string }>("query-status", ({ status }) => status !== "finish-migrate", 20).catch(() => null);
      await expect.poll(() => stateOf(target), { ...patience, interval: 20 }).not.toBe("inmigrate");
      return target;
    };
    return { command, target: (await Promise.race([arrive(), failed]).finally(() => ending.abort())) as Qemu };
  }

  it(`keeps its connection and its writes through ${isShort ? 3 : 20} migrations in a row`, async () => {
    for (let left = isShort ? 3 : 20; left > 0; left--) {
      const { node } = await settle();
      expect(await migrate()).toMatchObject({ from: node, route: "direct", pauseMs: expect.any(Number) });
      expect(guest.qemus().map((qemu) => qemu.node)).toEqual([node === "a1" ? "a2" : "a1"]);
      await guest.expectAllWrites();
    }
  }, 1_500_000);

  it("goes through members where a firewall is between the nodes", async () => {
    guest.onNodes(`nft 'table inet wall { chain in { type filter hook input priority 0; tcp dport ${directPorts} drop; }; }'`);
    expect(await migrate().finally(() => guest.onNodes("nft delete table inet wall"))).toMatchObject({ route: "members" });
    await guest.expectAllWrites();
  });

  it("stays where it is when its migration is cancelled", async () => {
    const source = await settle();
    const { id } = await operator.json<{ id: string }>("workload", "migrate", "db", "--bandwidth", "8MiB", "--detach");
    await expect.poll(() => ask(source, "query-migrate"), patience).toMatchObject({ status: "active" });
    await guest.aether("operation", "cancel", id);
    expect((await settle()).runFolder).toBe(source.runFolder);
    await guest.expectAllWrites();
  });

  it("leaves a node that is drained without a restart", async () => {
    const { node } = await settle();
    expect(await guest.aether("node", "drain", node, "--dry-run")).toContain("db.0 migrates live");
    expect(await operator.json("node", "show", node)).toMatchObject({ duty: "on-duty" });
    await guest.aether("node", "drain", node);
    expect((await settle()).node).not.toBe(node);
    await guest.expectAllWrites();
    await guest.aether("node", "undrain", node);
  });

  it.each(kills)("runs once, with all its writes, after a kill in the phase $phase of the $victim", async ({ phase, victim }) => {
    const source = await settle();
    const leader = victim === "leader" ? (await operator.json<{ leader: string }>("cluster", "status")).leader : "";
    const { command, target } = await reach(phase, source);
    const kill = {
      // After the commit it may have ended already.
      source: () => source.kill().catch(() => undefined),
      target: () => target.kill(),
      "source's agent": () => guest.killAgent(source.node),
      "target's agent": () => guest.killAgent(target.node),
      leader: () => operator.killMember(leader),
    };
    await kill[victim]();
    guest.signalMembers("SIGCONT");
    if (victim !== "source" && victim !== "target") await guest.aether("cluster", "start");
    const { code, stderr } = await command.ended;
    const { node } = await settle();
    // The command tells the truth about where the guest is.
    expect([code, node], stderr).toEqual(code === 0 ? [0, target.node] : [1, source.node]);
    if (mayReboot(phase, victim)) await guest.reconnect();
    await guest.expectAllWrites();
  });
});
