/** The order in which callers' commands reach the log: the product's streams, gateways, stores and Raft, under seeded delays. */
import { isDone, isServerFrame } from "@aether/core/internal/api/stream-frames";
import type { Identity } from "@aether/core/internal/kernel/event";
import { makeGateway, type LeaderLink } from "@aether/node/internal/cluster/gateway/gateway";
import { openStreamSession, type StreamDeps } from "@aether/node/internal/cluster/gateway/stream-session";
import { packValue, unpackValue } from "@aether/store/internal/events/value-codec";
import type { Answer, EventStore, Submission } from "@aether/store/internal/types";
import { expect, it, onTestFinished } from "vitest";
import { drawPlan, faultKinds } from "../plan/plan.ts";
import { addressOf, clusterId } from "../world/names.ts";
import { Cluster } from "./cluster.ts";
import { initialise } from "./newcomers.ts";

type Submit = (submission: Submission, done: (answer: Answer) => void) => void;

const burstSize = 600;
/** A leader decides five commands in a turn. */
const commandMs = 4;
const turnMs = 20;
/** A command may just miss a turn at the follower and at the leader. A follower's window alone would let 128 go first. */
const overtakersMax = 20;

it.each([
  { seed: 1, burstAt: "leader", otherAt: "leader" },
  { seed: 2, burstAt: "follower", otherAt: "follower" },
  { seed: 3, burstAt: "follower", otherAt: "leader" },
  { seed: 4, burstAt: "leader", otherAt: "follower" },
] as const)("writes at the $otherAt pass a burst at the $burstAt, which keeps its order", async ({ seed, burstAt, otherAt }) => {
  const cluster = await formCluster(seed);
  const { store, driver, node } = cluster.leader()!;
  const leader = serve(cluster, store, { submit: () => expect.unreachable() });
  const forward = connect(cluster, leader, { name: "follower", role: "member" });
  const followersStore = cluster.nodes.find((each) => each !== node)!.running!.store;
  const follower = serve(cluster, followersStore, { submit: (_leader, submission, done) => forward(submission, done) });
  const members = { leader, follower };
  const openWriter = (name: string, member: StreamDeps) => {
    const actor: Identity = { name, role: "operator" };
    const submit = connect(cluster, member, actor);
    return (value: number, committed: (index: number) => void): void =>
      submit(
        { command: { type: "SetSetting", id: name, value }, actor, request: null },
        (answer) => answer.ok && committed(answer.index),
      );
  };

  const burst = new Map<number, number>();
  const writeBurst = openWriter("burst", members[burstAt]);
  for (let value = 0; value < burstSize; value++) writeBurst(value, (index) => burst.set(index, value));
  const overtakers: number[] = [];
  const writeOther = openWriter("other", members[otherAt]);
  for (let value = 0; value < 10; value++) {
    cluster.world.after(cluster.stream("other").between(10, (burstSize * commandMs) / 2), null, "write", () => {
      const logEnd = driver.status().last.index;
      // A burst that is in the log already was decided in one turn, for which this write would have waited.
      if (burst.size === burstSize) cluster.failed(new Error("the burst has taken no turns"));
      writeOther(value, (index) => overtakers.push(index - logEnd - 1));
    });
  }
  await runUntil(cluster, () => burst.size === burstSize && overtakers.length === 10);

  expect(Math.max(...overtakers)).toBeLessThanOrEqual(overtakersMax);
  const inLogOrder = [...burst].toSorted(([a], [b]) => a - b).map(([, value]) => value);
  expect(inLogOrder).toEqual(Array.from({ length: burstSize }, (_, value) => value));
});

async function formCluster(seed: number): Promise<Cluster> {
  const cluster = new Cluster({ ...drawPlan({ seed, without: faultKinds }), inCloud: false });
  onTestFinished(() => cluster.nodes.forEach(({ process }) => process?.die()));
  const ids = [1, 2, 3];
  const peers = ids.map((member) => ({ name: `n${member}`, member, address: addressOf(`n${member}`) }));
  for (const id of ids) {
    const node = cluster.add();
    void node.format(id, ids, peers).then(() => node.start());
  }
  await runUntil(cluster, () => cluster.nodes.every(({ running }) => running !== null));
  let isFormed = false;
  initialise(cluster, clusterId, () => (isFormed = true));
  await runUntil(cluster, () => isFormed);
  return cluster;
}

async function runUntil(cluster: Cluster, isMet: () => boolean): Promise<void> {
  const hasEnded = await cluster.world.run(cluster.world.now + 60_000, isMet, () => {
    if (cluster.violation !== null) throw cluster.violation;
  });
  expect(hasEnded).toBe(true);
}

/** Simulated code takes no time, so this gateway's clock counts the commands that its store has in flight. */
function serve({ world, rules }: Cluster, store: EventStore, link: LeaderLink): StreamDeps {
  const after = (ms: number, then: () => void) => world.after(ms, null, "turn", then);
  const timers = { after, immediate: (turn: () => void) => void after(turnMs, turn) };
  const gateway = makeGateway({ store, link, timers, now: () => store.stats().inFlight * commandMs, random: () => 0 });
  return { node: "", store, gateway, registry: rules, leader: () => null, onDenied: () => undefined };
}

/** A stream to a member. Its delay is drawn once, so that its frames keep their order. */
function connect(cluster: Cluster, member: StreamDeps, caller: Identity): Submit {
  const delayMs = cluster.stream("streams").between(0.1, 5);
  const deliver = (then: () => void): void => void cluster.world.after(delayMs, null, "frame", then);
  const waiting: Parameters<Submit>[1][] = [];
  const receive = (data: Uint8Array): void => {
    for (const frame of (unpackValue(data) as unknown[][]).filter(([seq]) => seq !== "hello")) {
      if (!isServerFrame(frame) || !isDone(frame)) throw new Error(`a command was refused: ${JSON.stringify(frame)}`);
      const [seq, , index, version, changed, replayed] = frame;
      waiting[seq]?.({ ok: true, index, version, changed, replayed });
    }
  };
  const socket = {
    bufferedAmount: 0,
    send: (data: Uint8Array) => deliver(() => receive(data)),
    pause() {},
    resume() {},
    close() {},
  };
  const session = openStreamSession(socket, caller, member);
  return ({ command, request, actor }, done) => {
    const frame = [waiting.length, command, request, caller.role === "member" ? actor : null];
    waiting.push(done);
    deliver(() => session.onMessage(packValue([frame])));
  };
}
