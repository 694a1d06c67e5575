import { Packr } from "msgpackr";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { streamInFlightMax } from "@aether/core/internal/api/stream-frames";
import { reject, type Command } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { makeRegistry } from "@aether/core/internal/kernel/registry";
import { Broken } from "@aether/raft/internal/errors";
import type { Answer, EventStore, Submission } from "@aether/store/internal/types";
import { windows } from "./caller-turns.ts";
import type { Gateway } from "./gateway.ts";
import { openStreamSession, type StreamSocket } from "./stream-session.ts";

const codec = new Packr({ useRecords: false });
const registry = makeRegistry([
  {
    name: "setting",
    events: [],
    commands: [
      {
        type: "SetSetting",
        roles: ["operator"],
        parse: (x) => (typeof (x as Command)["value"] === "number" ? (x as Command) : reject("invalid", "value: a number", "")),
        decide: () => ({ events: [] }),
      },
    ],
    evolve: (row) => row,
  },
]);
const operator: Identity = { name: "ops", role: "operator" };
const member: Identity = { name: "n2", role: "member" };

const arrange = (caller: Identity = operator, row?: object) => {
  const sent: unknown[][] = [];
  const held: { submission: Submission; done: (a: Answer) => void }[] = [];
  const denied: string[] = [];
  const unread: (() => void)[] = [];
  const state = { buffered: 0, paused: false, closed: 0, commandMs: 0 };
  const began = Math.ceil(performance.now());
  const clock = vi.spyOn(performance, "now").mockImplementation(() => began + held.length * state.commandMs);
  onTestFinished(() => clock.mockRestore());
  const socket: StreamSocket = {
    get bufferedAmount() {
      return state.buffered;
    },
    get readyState() {
      return state.closed === 0 ? 1 : 3;
    },
    send: (data, onSent) => {
      sent.push(codec.unpack(data) as unknown[]);
      if (state.buffered === 0) onSent();
      else unread.push(onSent);
    },
    pause: () => (state.paused = true),
    resume: () => (state.paused = false),
    close: (code) => (state.closed = code),
  };
  const world = {
    get: (noun: string, id: string) => (noun === "setting" && id === "a" ? { id, version: 3, ...(row && { row }) } : undefined),
  };
  const gateway: Gateway = {
    submit: (submission, done) => {
      if (submission.command.id === "faulty") throw new TypeError("a fault in the rule");
      if (submission.command.id === "broken") throw new Broken("an invariant");
      held.push({ submission, done });
    },
    settle: () => Promise.reject(new Error("not used")),
    barrier: () => Promise.resolve(77),
  };
  const session = openStreamSession(socket, caller, {
    node: "n1",
    store: { world } as unknown as EventStore,
    gateway,
    registry,
    checkAccess: ({ name }) => (name === "former" ? reject("unauthenticated", "revoked") : null),
    leader: () => ({ node: "n2", address: "127.0.0.1:7002" }),
    onDenied: (what) => denied.push(what),
  });
  return { session, sent, held, denied, state, unread, send: (...frames: unknown[]) => session.onMessage(codec.pack(frames)) };
};
const settled = async (): Promise<void> => new Promise((resume) => setImmediate(resume));
const ok = (index: number): Answer => ({ ok: true, index, version: 1, changed: true, replayed: false });

describe("a command stream", () => {
  it("refuses a command whose rule throws, and frees its place", async () => {
    const t = arrange();
    const faulty = { type: "SetSetting", id: "faulty", value: 1 };
    t.send(...Array.from({ length: windows.leading.eachClient }, (_, seq) => [seq, faulty]));
    t.send([9_999, { ...faulty, id: "a" }]);
    await settled();
    expect(t.sent.flat()[1]).toEqual([0, 0, "conflict", "SetSetting failed inside member n1", "see why: aether node logs n1"]);
    expect(t.held).toHaveLength(1);
    expect(t.session.inFlight).toBe(1);
  });

  it("sends answers together, and at once when no other can follow", async () => {
    const t = arrange();
    t.send(...[1, 2].map((seq) => [seq, { type: "SetSetting", id: "a", value: seq }]));
    await settled();
    t.sent.length = 0;
    t.held[0]?.done(ok(8));
    expect(t.sent).toEqual([]);
    t.held[1]?.done(ok(9));
    expect(t.sent.map((frames) => frames.length)).toEqual([2]);
    await settled();
    expect(t.sent).toHaveLength(1);
  });

  it("sends a forwarded client's last answer at once, although another client's burst shares the stream", async () => {
    const t = arrange(member);
    const forward = (seq: number, name: string) => [
      seq,
      { type: "SetSetting", id: "a", value: seq },
      null,
      { ...operator, name },
    ];
    t.send(forward(1, "burst"), forward(2, "other"), forward(3, "burst"));
    await settled();
    t.sent.length = 0;
    t.held[0]?.done(ok(8));
    expect(t.sent).toEqual([]);
    t.held[1]?.done(ok(9));
    expect(t.sent.map((frames) => frames.length)).toEqual([2]);
  });

  it("does not hide a broken invariant of the store", () => {
    expect(() => arrange().send([1, { type: "SetSetting", id: "broken", value: 1 }])).toThrow(Broken);
  });

  it("answers many reads of large rows over several turns", async () => {
    const t = arrange(operator, { value: "x".repeat(60_000) });
    t.send(...Array.from({ length: 100 }, (_, seq) => [seq, { type: "get", noun: "setting", id: "a" }]));
    await expect.poll(() => t.sent.flat().length, { timeout: 20_000 }).toBe(101);
    expect(Math.max(...t.sent.map((frames) => frames.length))).toBeLessThan(12);
  });

  it("does not round an integer of 64 bits", async () => {
    const t = arrange();
    t.send(
      [1n, { type: "SetSetting", id: "a", value: 5n }, null],
      [2, { type: "SetSetting", id: "a", value: 2n ** 53n + 1n }, null],
    );
    await settled();
    expect(t.held.map(({ submission }) => submission.command["value"])).toEqual([5]);
  });

  it("greets with who it is, who leads and what it takes", async () => {
    const t = arrange();
    await settled();
    expect(t.sent).toEqual([
      [
        [
          "hello",
          { node: "n1", leader: { node: "n2", address: "127.0.0.1:7002" }, limits: { inFlight: 4096, messageBytes: 4194304 } },
        ],
      ],
    ]);
  });

  it("puts all answers of a turn into one message, in any order, each under its number", async () => {
    const t = arrange();
    await settled();
    t.send([1, { type: "SetSetting", id: "a", value: 1 }, null], [2, { type: "SetSetting", id: "b", value: 2 }, "k2"]);
    t.held[1]?.done(ok(11));
    t.held[0]?.done({ ok: false, rejection: reject("stale", "is 4", "read again"), leader: 0 });
    await settled();
    expect(t.sent[1]).toEqual([
      [2, 1, 11, 1, true, false],
      [1, 0, "stale", "is 4", "read again"],
    ]);
    expect(t.held[0]?.submission.request).toBeNull();
    expect(t.held[1]?.submission.request).toEqual({ client: "operator:ops", id: "k2" });
  });

  it("reads linearizably: all reads of a message share one read point", async () => {
    const t = arrange();
    t.send([1, { type: "get", noun: "setting", id: "a" }], [2, { type: "get", noun: "setting", id: "zz" }]);
    await settled();
    expect(t.sent.flat()).toContainEqual([1, 2, { id: "a", version: 3 }, 77]);
    expect(t.sent.flat()).toContainEqual([2, 2, null, 77]);
  });

  it("refuses what is over the limit, typed, and goes on when there is room again", async () => {
    const t = arrange();
    await settled();
    t.send(...Array.from({ length: streamInFlightMax + 1 }, (_, i) => [i, { type: "SetSetting", id: "a", value: i }, null]));
    await settled();
    expect(t.sent[1]?.map((f) => (f as unknown[]).slice(0, 3))).toEqual([[streamInFlightMax, 0, "too_many"]]);
    expect(t.held).toHaveLength(windows.leading.eachClient);
    t.held[0]?.done(ok(5));
    t.send([9000, { type: "SetSetting", id: "a", value: 1 }, null]);
    expect(t.session.inFlight).toBe(streamInFlightMax);
    expect(t.session.inFlight).toBe(streamInFlightMax);
  });

  it("lets other work run between costly commands, and keeps their order", async () => {
    const t = arrange();
    t.state.commandMs = 1;
    const frames = Array.from({ length: 40 }, (_, i) => [i, { type: "SetSetting", id: "a", value: i }, null]);
    for (let at = 0; at < frames.length; at += 10) t.send(...frames.slice(at, at + 10));
    expect(t.held).toHaveLength(20);
    await settled();
    expect(t.held.map(({ submission }) => submission.command["value"])).toEqual([...frames.keys()]);
  });

  it("lets a follower's other clients and its agents pass a burst that it has forwarded", async () => {
    const t = arrange(member);
    t.state.commandMs = 1;
    const others: Identity[] = [
      { name: "ada", role: "operator" },
      { name: "a1", role: "agent" },
    ];
    const actors = [...Array.from({ length: 100 }, () => operator), ...others];
    t.send(...actors.map((actor, seq) => [seq, { type: "SetSetting", id: "a", value: seq }, null, actor]));
    await settled();
    expect(t.held.slice(20, 24).map(({ submission }) => submission.actor.name)).toEqual(["ops", "ada", "a1", "ops"]);
  });

  it("drops the commands that still wait when their connection has closed", async () => {
    const t = arrange();
    t.state.commandMs = 1;
    t.send(...Array.from({ length: 40 }, (_, seq) => [seq, { type: "SetSetting", id: "a", value: seq }, null]));
    t.state.closed = 1006;
    await settled();
    expect([t.held.length, t.session.inFlight]).toEqual([20, 20]);
  });

  it("stops reading from a client that does not read its answers", async () => {
    const t = arrange();
    await settled();
    t.send([1, { type: "SetSetting", id: "a", value: 1 }, null]);
    t.state.buffered = 2 * 1024 * 1024;
    t.held[0]?.done(ok(5));
    await settled();
    expect(t.state.paused).toBe(true);
    t.state.buffered = 1000;
    t.unread.forEach((f) => f());
    expect(t.state.paused).toBe(false);

    t.send([2, { type: "get", noun: "setting", id: "a" }]);
    t.state.buffered = 65 * 1024 * 1024;
    await settled();
    expect(t.state.closed).toBe(1013);
  });

  it("refuses what a member forwards for somebody who is revoked", async () => {
    const m = arrange(member);
    m.send([1, { type: "SetSetting", id: "a", value: 1 }, null, { name: "former", role: "operator" }]);
    await settled();
    expect(m.held).toHaveLength(0);
    expect(m.sent.flat()).toContainEqual([1, 0, "unauthenticated", "revoked", ""]);
  });

  it("lets a member speak for others and nobody else", async () => {
    const m = arrange(member);
    m.send([
      1,
      { type: "SetSetting", id: "a", value: 1 },
      { client: "operator:ops", id: "k" },
      { name: "ops", role: "operator" },
    ]);
    expect(m.held[0]?.submission).toMatchObject({ actor: operator, request: { client: "operator:ops", id: "k" } });
    const o = arrange();
    o.send([1, { type: "SetSetting", id: "a", value: 1 }, null, { name: "root", role: "operator" }]);
    await settled();
    expect(o.held).toHaveLength(0);
    expect(o.sent.flat()).toContainEqual([1, 0, "forbidden", expect.any(String), expect.any(String)]);
    expect(o.denied).toHaveLength(1);
  });

  it("answers a frame it does not understand, and closes on bytes that are no frames", async () => {
    const t = arrange();
    t.send(
      [1, { type: "DropTable", id: "a" }, null],
      [2, { type: "SetSetting", id: "a", value: "x" }, null],
      [3, { type: "SetSetting", id: "a", value: 1 }, 7],
    );
    await settled();
    expect(
      t.sent
        .flat()
        .filter((f) => (f as unknown[])[1] === 0)
        .map((f) => (f as unknown[])[2]),
    ).toEqual(["invalid", "invalid", "invalid"]);
    t.session.onMessage(Buffer.from([0xc1, 0xff, 0x00]));
    expect(t.state.closed).toBe(1007);
    const u = arrange();
    u.send("frame");
    expect(u.state.closed).toBe(1007);
  });
});
