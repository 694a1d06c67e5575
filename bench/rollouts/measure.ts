/**
 * The part `rollouts`: what the control plane adds to the time of each wave, beside a perfect schedule in which a machine begins
 * to boot at the instant when another is back. Simulated machines reboot for 30 to 90 s. The rules and controllers run on rows in
 * memory, and a commit is assumed to take 2 ms. Raft, disks, sessions and workloads are left out.
 */
import { hash } from "node:crypto";
import { RecordAgentContact, ReportAgent } from "@aether/core/internal/cluster/agent/commands";
import { AgentJoined } from "@aether/core/internal/cluster/agent/events";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import { ReportTarget } from "@aether/core/internal/maintenance/operation/commands";
import { targetId, targets } from "@aether/core/internal/maintenance/operation/state";
import { ordersFor } from "@aether/core/internal/maintenance/operation/view";
import { ReportNodeSystem } from "@aether/core/internal/maintenance/rollout/commands";
import { rolloutKind } from "@aether/core/internal/maintenance/rollout/kind";
import type { RolloutOrder } from "@aether/core/internal/maintenance/rollout/protocol";
import { ApplyFleet } from "@aether/core/internal/metal/fleet-file/commands";
import { planFleet } from "@aether/core/internal/metal/fleet-file/plan";
import { fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { memberOf, operator, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { step } from "../agents/meters.ts";
import type { Stage } from "../stage.ts";
import { highest } from "../statistics.ts";
import { commitMs, cpuMs, Leader } from "./leader.ts";
import type { RolloutsData, RolloutsStep } from "./tables.ts";

/** Machines, and how many of them may be down. The first is run twice, and the first time only compiles the code. */
const fleets = [
  [500, 25],
  [5_000, 250],
  [5_000, 25],
  [50_000, 250],
] as const;

/** From 30 to 90 s, so that answers do not come in bursts that one pass could serve. */
const bootMsOf = (node: string): number => 30_000 + (parseInt(hash("sha256", node).slice(0, 8), 16) % 60_000);

export async function measureRollouts({ options }: Stage): Promise<RolloutsData> {
  const steps: RolloutsStep[] = [];
  await rollOut(...fleets[0]);
  for (const [machines, budget] of options.quick ? fleets.slice(0, 1) : fleets)
    steps.push(await step(`${machines} machines`, rollOut(machines, budget)));
  return { commitMs, steps };
}

/** One rollout, which takes 5,000 of the machines at most. */
export async function rollOut(machines: number, budget: number): Promise<RolloutsStep> {
  const leader = new Leader();
  const { world, timers } = leader;
  for (const events of readyCluster(3).entries) leader.append(events, operator);
  const fleet = new Machines(leader);
  for (let n = 0; n < machines; n++) fleet.join(`box-${n}`);
  await leader.runUntil(() => world.countBy(agents, "has", "unavailable") === 0);
  const runner = leader.startControllers();
  const seen = { operation: "", hasEnded: false, times: new Array<number>(), cpuMs: 0, logged: leader.logged };
  leader.listeners.push((_, [first]) => {
    if (first?.type === "OperationRequested")
      Object.assign(seen, { operation: first.id, cpuMs: cpuMs(), logged: { ...leader.logged } });
    if (/^Operation(Requested|WaveBegun|Ended)/.test(first?.type ?? "")) seen.times.push(timers.now());
    seen.hasEnded ||= first?.type === "OperationEnded";
  });
  const objects = fleetIn(`[host_deployments.all]
system = { driver = "nixos", store_path = "/nix/store/${"0".repeat(32)}-box" }
max_unavailable = ${budget}
soak = "0s"`);
  const appliedAt = timers.now();
  leader.submit(
    ApplyFleet.of("fleet", { objects, prune: false, rollOut: true, revision: planFleet(world, objects, false).revision }),
    operator,
  );
  await leader.runUntil(() => seen.hasEnded);
  const spentMs = cpuMs() - seen.cpuMs;
  await runner.stop();
  const rows = world.by(targets, "operation", seen.operation).map(({ row }) => row);
  if (rows.some(({ state }) => state !== "done")) throw new Error("not all machines are done");
  const waves = seen.times.slice(1).map((endedAt, wave) => {
    const own = rows.filter((row) => row.wave === wave).toSorted((a, b) => a.rank - b.rank);
    const bootsMs = own.map(({ node }) => bootMsOf(node));
    return { machines: own.length, addedMs: endedAt - seen.times[wave]! - idealMs(bootsMs, budget) };
  });
  const { entries, bytes, bytesMax } = leader.logged;
  const logged = { entries: entries - seen.logged.entries, bytes: bytes - seen.logged.bytes, bytesMax };
  return { machines, budget, startMs: seen.times[0]! - appliedAt, waves, cpuMs: spentMs, ...logged };
}

/** How long a wave takes if each machine begins to boot at the instant when another is back. */
function idealMs(bootsMs: readonly number[], budget: number): number {
  const freeAt = Array.from({ length: budget }, () => 0);
  for (const ms of bootsMs) freeAt[freeAt.indexOf(Math.min(...freeAt))]! += ms;
  return highest(freeAt);
}

/** They answer each order at once, but for the reboot, after which they are healthy. */
class Machines {
  readonly #leader: Leader;
  readonly #rebooted = new Set<string>();
  #sequence = 0;

  constructor(leader: Leader) {
    this.#leader = leader;
    leader.listeners.push((_, events) => events.forEach((event) => this.#obey(event)));
  }

  join(node: string): void {
    const joined = { key: hash("sha256", node), token: "ab".repeat(6), profile: defaultProfile, address: "192.0.2.7" };
    this.#leader.append([AgentJoined.of(node, joined)], operator);
    this.#report(node);
  }

  #obey({ type, id }: DomainEvent): void {
    if (type === "AgentDrainStarted") this.#report(id);
    if (type === "NodeSystemAssigned") this.#reportSystem(id, "installed");
    if (type !== "TargetStepBegun") return;
    const node = id.slice(id.indexOf("/") + 1);
    const [view] = ordersFor(this.#leader.world, rolloutKind, node);
    if (view === undefined) return;
    const { operation, step: name, attempt, order } = view;
    const answer = (outcome: "working" | "done"): void => {
      const facts = {
        runs: name === "confirm" ? "new" : "old",
        ...(name === "trial" && outcome === "done" && { isHealthy: true }),
      };
      const state = { operation, step: name, attempt, outcome, facts };
      this.#leader.submit(ReportTarget.of(targetId(operation, node), { stamp: this.#stamp(node), state }), this.#agent(node));
    };
    if (name === "confirm") this.#reportSystem(node, (order as RolloutOrder).system.id);
    answer(name === "trial" ? "working" : "done");
    if (name === "trial") this.#reboot(node, () => answer("done"));
  }

  #reboot(node: string, then: () => void): void {
    const { timers, world } = this.#leader;
    const record = (contact: "suspected" | "lost" | "reachable"): void =>
      this.#leader.submit(RecordAgentContact.of(contact, { contact, names: [node], asOf: world.index }), memberOf("n1"));
    timers.after(10_000, () => record("suspected"));
    timers.after(28_000, () => record("lost"));
    timers.after(bootMsOf(node), () => {
      this.#rebooted.add(node);
      this.#report(node);
      record("reachable");
      then();
    });
  }

  #report(node: string): void {
    const row = this.#leader.world.get(agents, node)?.row;
    const obeys = row?.duty === "draining" || row?.duty === "decommissioned" ? row.since.index : null;
    const state = { version: "0.9.0", level: 9, running: 0, strays: [], refused: [], obeys };
    this.#leader.submit(ReportAgent.of(node, { stamp: this.#stamp(node), state }), this.#agent(node));
  }

  #reportSystem(node: string, id: string): void {
    const state = {
      driver: "nixos",
      running: { id, label: id },
      previous: null,
      drift: [],
      driftCount: 0,
      refusal: null,
    } as const;
    this.#leader.submit(ReportNodeSystem.of(node, { stamp: this.#stamp(node), state }), this.#agent(node));
  }

  #agent = (name: string) => ({ name, role: "agent" }) as const;

  #stamp = (node: string) => ({
    epoch: { generation: 1, index: this.#leader.world.index },
    boot: this.#rebooted.has(node) ? "second" : "first",
    sequence: ++this.#sequence,
  });
}
