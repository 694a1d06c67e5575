import { hash } from "node:crypto";
import { AgentJoined, AgentReported } from "@aether/core/internal/cluster/agent/events";
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { GenerationBegun } from "@aether/core/internal/cluster/generation/events";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { EndpointListed } from "@aether/core/internal/delivery/discovery/events";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import { planAddresses } from "@aether/core/internal/network/address/plan";
import { addressOf } from "@aether/core/internal/network/address/state";
import { NetworkNodeReported } from "@aether/core/internal/network/node/events";
import { planNodes, type Plan } from "@aether/core/internal/network/node/plan";
import { networkNodes } from "@aether/core/internal/network/node/state";
import { registry } from "@aether/core/internal/registry";
import { clusterId, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { PlacementAbandoned, PlacementMade } from "@aether/core/internal/workloads/placement/events";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { WorkloadDeclared } from "@aether/core/internal/workloads/workload/events";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { describe, expect, it } from "vitest";
import { Broadcast } from "../cluster/agent-sessions/broadcast.ts";
import type { Session } from "../cluster/agent-sessions/session.ts";
import { Views } from "../cluster/agent-sessions/views.ts";
import { routerReport } from "./testing/network-bench.ts";

const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: 1 };
const agentState = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null, host: "192.0.2.7" };

/** One member with a session for each node. The rules of the network are the real ones; the rest is written as events. */
class Fleet {
  readonly world = readyCluster(1).world;
  readonly sessions = new Map<string, Session>();
  readonly views = new Views(this.world, registry.nouns, this.sessions);
  readonly broadcast = new Broadcast(this.world, registry.nouns, makeManualClock());
  /** By node, the frames since the last `takeFrames`. */
  #frames = new Map<string, string[]>();

  constructor(count: number, mode = "enforcing") {
    const names = Array.from({ length: count }, (_, index) => `a${index}`);
    this.apply([GenerationBegun.of(generationId, { generation: 1, clusterId })]);
    this.setMode(mode);
    const joined = { token: "0".repeat(12), profile: defaultProfile, address: "192.0.2.7" };
    this.apply(
      names.flatMap((name) => [
        AgentJoined.of(name, { key: name, ...joined }),
        AgentReported.of(name, { stamp, state: agentState }),
      ]),
    );
    this.#settle(names, (ids) => planNodes(this.world, ids, this.#context));
    this.apply(names.map((name) => NetworkNodeReported.of(name, { stamp, state: routerReport(name) })));
  }

  connect(): void {
    for (const { id: name } of this.world.all(networkNodes)) {
      const link = { send: (frame: string) => this.#frames.set(name, [...(this.#frames.get(name) ?? []), frame]) };
      const session = { name, link, level: 8, sent: new Map(), unanswered: new Set() } as unknown as Session;
      this.sessions.set(name, session);
      this.views.sendWhole(session, stamp.epoch);
      this.broadcast.add(session);
    }
    this.takeFrames();
  }

  setMode(mode: string, more: object = {}): void {
    this.apply([ClusterConfigured.of("home", { configuration: { network: { mode, ...more } } })]);
  }

  declare(workload: string, uses?: readonly string[]): void {
    this.apply([WorkloadDeclared.of(workload, { spec: specOf({}, uses && { uses }) })]);
  }

  /** Returns the placements' ids. */
  place(instances: readonly (readonly [workload: string, node: string])[]): readonly string[] {
    const made = instances.map(([workload, node], slot) => {
      const incarnation = this.world.get(networkNodes, node)?.row.incarnation ?? 0;
      const reservation = { cpuMillis: 0, memoryBytes: 0, diskBytes: 0, balloonBytes: 0, units: 1 };
      const fields = { node, incarnation, revision: 1, run: 1, serial: 1, workloadType: "service", n: 0, reservation } as const;
      return PlacementMade.of(`${workload}.${slot}.${this.world.index}`, fields);
    });
    this.apply(made);
    const ids = made.map(({ id }) => id);
    this.#settle(ids, (some) => planAddresses(this.world, some, this.#context));
    return ids;
  }

  end(placement: string): void {
    this.apply([PlacementAbandoned.of(placement, {})]);
    this.#settle([placement], (some) => planAddresses(this.world, some, this.#context));
  }

  apply(events: readonly DomainEvent[]): void {
    this.world.apply(events);
    if (this.sessions.size === 0) return;
    const changed = new Set(events.map(({ type, id }) => `${registry.nounOf(type)?.name}/${id}`));
    this.views.sendChanges(changed, { generation: 1, index: this.world.index });
    this.broadcast.applied(changed);
  }

  takeFrames(): ReadonlyMap<string, readonly string[]> {
    const frames = this.#frames;
    this.#frames = new Map();
    return frames;
  }

  /** The ids of the noun's things in the node's view. */
  seenBy(node: string, noun = "network-node"): readonly string[] {
    const things = [...(this.sessions.get(node)?.sent.keys() ?? [])];
    return things.flatMap((thing) => (thing.startsWith(`${noun}/`) ? [thing.slice(noun.length + 1)] : [])).toSorted();
  }

  get #context() {
    return { at: 0, bits: hash("md5", String(this.world.index)) };
  }

  #settle(ids: readonly string[], planFor: (ids: readonly string[]) => Plan): void {
    for (let plan = planFor(ids); plan.events.length > 0; plan = planFor(plan.changing)) this.apply(plan.events);
  }
}

it("among 5,000 nodes, a new instance changes only the views of nodes that may talk to it", () => {
  const fleet = new Fleet(5_000);
  // 500 pairs of a database on two nodes and its users on eight.
  const pairs = Array.from({ length: 500 }, (_, pair) => pair);
  for (const pair of pairs) {
    fleet.declare(`db${pair}`);
    fleet.declare(`web${pair}`, [`db${pair}`]);
  }
  fleet.place(
    Array.from({ length: 5_000 }, (_, node) => [`${node % 10 < 2 ? "db" : "web"}${Math.floor(node / 10)}`, `a${node}`]),
  );
  fleet.declare("report", ["db7"]);
  fleet.connect();
  expect(fleet.seenBy("a4999")).toHaveLength(10);

  const [placement = ""] = fleet.place([["report", "a4999"]]);
  const frames = fleet.takeFrames();
  // Its own node gets the placement and then the address. The database's other users hear nothing.
  expect(Object.fromEntries(Array.from(frames, ([node, all]) => [node, all.length]))).toEqual({ a4999: 2, a70: 1, a71: 1 });
  expect(frames.get("a70")?.[0]?.length).toBeLessThan(1_000);
  expect(fleet.seenBy("a70")).toContain("a4999");

  fleet.end(placement);
  expect([...fleet.takeFrames().keys()].toSorted()).toEqual(["a4999", "a70", "a71"]);
  expect([fleet.seenBy("a4999").length, fleet.seenBy("a70").length]).toEqual([10, 10]);
}, 60_000);

describe("a view", () => {
  it("keeps a thing that is still watched under another group", () => {
    const fleet = new Fleet(2);
    fleet.connect();
    fleet.declare("db");
    fleet.declare("web", ["db"]);
    const [db = "", , web = ""] = fleet.place([
      ["db", "a0"],
      ["db", "a1"],
      ["web", "a1"],
    ]);
    fleet.end(web);
    expect(fleet.seenBy("a1")).toEqual(["a0", "a1"]);
    expect(fleet.seenBy("a1", "network-address")).toContain(addressOf(fleet.world, db)?.id);
  });

  it("has the private endpoints of what its node uses, and no broadcast has them", () => {
    const fleet = new Fleet(2);
    fleet.connect();
    fleet.declare("web", ["db"]);
    fleet.place([["web", "a1"]]);
    fleet.takeFrames();
    const endpoint = {
      node: "a9",
      pool: "default",
      host: "192.0.2.7",
      ports: [],
      groups: ["service:/db"],
      isPrivate: true,
    } as const;
    fleet.apply([EndpointListed.of("db.0.1", { endpoint })]);
    expect([...fleet.takeFrames().keys()]).toEqual(["a1"]);
    expect(fleet.seenBy("a1", "endpoint")).toEqual(["db.0.1"]);
  });
});

it("the addresses of all nodes leave the broadcast when the cluster enforces, and come back when it counts or has allow_from", () => {
  const fleet = new Fleet(2, "counting");
  fleet.connect();
  const broadcastAfter = (mode: string, more?: object): unknown => {
    fleet.setMode(mode, more);
    return JSON.parse(fleet.takeFrames().get("a0")?.at(-1) ?? "");
  };
  expect(broadcastAfter("enforcing")).toMatchObject({ t: "broadcast", removed: ["agent/a0", "agent/a1"] });
  expect(broadcastAfter("counting")).toMatchObject({ things: { "agent/a1": { host: "192.0.2.7" } } });
  fleet.setMode("enforcing");
  const withLan = broadcastAfter("enforcing", { allow_from: ["192.0.2.0/24"] });
  expect(withLan).toMatchObject({ things: { "agent/a1": { host: "192.0.2.7" } } });
});
