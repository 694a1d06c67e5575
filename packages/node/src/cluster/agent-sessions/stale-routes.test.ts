/** What agents are told, and may do, for the days without a leader. */
import { EventEmitter } from "node:events";
import { beforeEach, expect, it } from "vitest";
import type { WebSocket } from "ws";
import type { Horizon } from "@aether/core/internal/cluster/agent-protocol/frames";
import { settleMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { RevokeAgent } from "@aether/core/internal/cluster/agent/commands";
import { PortHolds } from "../../agent/workloads/resources/port-holds.ts";
import { Liveness } from "./lost-node-detector.ts";
import type { AgentCertificate } from "./ports.ts";
import { Standbys } from "./standbys.ts";
import { joinBox, type LabBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

let lab: Lab;
let edge: LabBox;
let other: LabBox;
beforeEach(async () => {
  lab = new Lab();
  edge = await joinBox(lab, "edge");
  other = await joinBox(lab, "other");
});

it("each confirmation names the node that is lost, until it returns", async () => {
  let horizon: Horizon | undefined;
  other.restart({ onHorizon: (told) => (horizon = told) });
  edge.plugged = false;
  await lab.clock.advance(60_000);
  expect(horizon?.lost).toEqual({ node: "edge", index: edge.row?.contactIndex });
  edge.plugged = true;
  await lab.clock.advance(40_000);
  expect(horizon).toEqual({ index: lab.members[0].store.applied });
});

it("a port stays held while elections keep a silent node from being lost", async () => {
  const folder = { read: async () => null, save: async () => undefined };
  const holds = new PortHolds({ folder, clock: lab.clock, log: { info: () => undefined, warn: () => undefined } });
  other.restart({ onHorizon: (told) => holds.confirm(told) });
  edge.plugged = false;
  await holds.hold({ tenant: null, workload: "shop", type: "service" }, { http: 20_001 });
  for (let elections = 0; elections < 20; elections++) {
    lab.depose();
    lab.elect();
    await lab.clock.advance(20_000);
  }
  expect([edge.row?.contact, holds.ports]).toEqual(["suspected", [20_001]]);
  expect(holds.obstacle({ tenant: null, workload: "bank", type: "service" }, 20_001)).toContain("is held");
  edge.plugged = true;
  await lab.clock.advance(settleMs + 40_000);
  expect(holds.ports).toEqual([]);
});

it("a leader that stalls, and so finds nobody lost, is unsure after a minute of a node's silence", async () => {
  const liveness = new Liveness({ store: lab.leader, timers: lab.clock, gateway: { barrier: async () => 1 } });
  liveness.start({ world: lab.leader.world, wake: () => undefined } as never);
  const isUnsure = async (...names: string[]) => (await liveness.confirm({ relay: "n1", names }))?.unsure === true;
  const seen = [await isUnsure("edge", "other")];
  for (const ms of [59_000, 2_000]) seen.push(await lab.clock.advance(ms).then(() => isUnsure("other")));
  expect(seen).toEqual([false, false, true]);
});

it("the auctions are unsure until a leader has heard all nodes for 5 minutes, and again when one returns from a long silence", async () => {
  const liveness = new Liveness({ store: lab.leader, timers: lab.clock, gateway: { barrier: async () => 1 } });
  liveness.start({ world: lab.leader.world, wake: () => undefined } as never);
  const isUnsureAfter = async (minutes: number, ...names: string[]): Promise<boolean> => {
    for (let beats = 0; beats < 2 * minutes; beats++)
      await lab.clock.advance(30_000).then(() => liveness.confirm({ relay: "n1", names }));
    return liveness.isUnsure;
  };
  expect([await isUnsureAfter(4, "edge", "other"), await isUnsureAfter(2, "edge", "other")]).toEqual([true, false]);
  expect(await isUnsureAfter(2, "other")).toBe(true);
  expect([await isUnsureAfter(4, "edge", "other"), await isUnsureAfter(2, "edge", "other")]).toEqual([true, false]);
});

it("the return of a node that only observes, and so routes nothing, leaves the auctions sure", async () => {
  await joinBox(lab, "observer", { observeOnly: true });
  const liveness = new Liveness({ store: lab.leader, timers: lab.clock, gateway: { barrier: async () => 1 } });
  liveness.start({ world: lab.leader.world, wake: () => undefined } as never);
  await liveness.confirm({ relay: "n1", names: ["observer"] });
  await lab.clock.advance(settleMs);
  await liveness.confirm({ relay: "n1", names: ["observer"] });
  expect(liveness.isUnsure).toBe(false);
});

it("a member lets an agent wait with an expired certificate, but not with another key, cluster, or a revoked one", async () => {
  const standbys = new Standbys({ clusterId: lab.clusterId, store: lab.members[0].store });
  const isReached = async (certificate: AgentCertificate): Promise<boolean> => {
    const ws = new EventEmitter();
    const terminate = () => ws.emit("close");
    standbys.accept(
      certificate,
      Object.assign(ws, { terminate, send: (text: string) => ws.emit("message", text) }) as never as WebSocket,
    );
    const replies = await standbys.ask({ names: [certificate.name], topic: "stream", body: { ticket: "1" }, withinMs: 5_000 });
    terminate();
    return replies.length > 0;
  };
  lab.submit(RevokeAgent.of("other", {}));
  await lab.clock.advance(100);
  const seen = [await isReached(other.certificate)];
  for (const change of [{ digest: "0" }, { clusterId: "0" }, { until: 0 }])
    seen.push(await isReached({ ...edge.certificate, ...change }));
  expect(seen).toEqual([false, false, false, true]);
});
