import type { FlipMode, FlipRole } from "@aether/core/internal/sites/bond-flip/protocol";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { FlipCommand, FlipNote } from "./note.ts";
import { Trial, type TrialPorts } from "./trial.ts";

const from = "active-backup" as const;
const to = "balance-rr" as const;
const ports = ["eth1", "eth2"] as const;
const route = "10.9.0.0/16 via 10.0.0.254 dev bond0";

/** One of two hosts. Packets pass while both have the same mode. */
class End {
  mode: FlipMode = from;
  command: FlipCommand | null = "flip";
  losesRoute = false;
  /** The network's manager has deleted the route, and nothing has put it back. */
  lacksRoute = false;
  /** The peer's packets wait until then. */
  busyUntil = 0;
  /** For how long it works on each packet. */
  packetMs = 0;
  isCutOff = false;
  hasLink = true;
  /** For so long after its change of the mode, it answers no ping. */
  deafMs = 0;
  #deafUntil = 0;
  switches = 0;
  /** A write of the bond's files waits for it. */
  disk = Promise.resolve();
  note: FlipNote;
  #onText: ((text: string) => void) | undefined;

  constructor(role: FlipRole, change: Partial<FlipNote> = {}) {
    const limits = { udpPort: 7_479, confirmWithinMs: 60_000, linkTimeoutMs: 8_000, maxLossPercent: 1 };
    const order = { bond: "bond0", from, to, role, ports, primary: null, path: null, ...limits };
    const found = { oldPrimary: "eth1", files: [{ path: "bond0", before: null, after: to }], routes: [route], replicated: [] };
    const start = { phase: "staged", hasTried: false, why: "", isSettled: false, isClosed: false } as const;
    this.note = { operation: "5f0c1e7a", order, boot: "first", ...found, ...start, ...change };
  }

  #receive(text: string): void {
    if (text.includes('"ping"') && Date.now() < this.#deafUntil) return;
    if (this.packetMs === 0) return this.#onText?.(text);
    this.busyUntil = Math.max(this.busyUntil, Date.now()) + this.packetMs;
    setTimeout(() => this.#onText?.(text), this.busyUntil - Date.now());
  }

  run(peer: End): Promise<void> {
    const bond = { name: "bond0", up: true, mtu: 1_500, primary: null, active: null, lacp: null };
    const p: TrialPorts = {
      clock: { now: () => Date.now(), after: (ms, f) => clearTimeout.bind(null, setTimeout(f, ms)) },
      boot: "first",
      log: { info: () => undefined, warn: () => undefined },
      socket: {
        send: (text) => void (peer.mode === this.mode && peer.#receive(text)),
        listen: (onText) => void (this.#onText = onText),
      },
      readNote: async () => this.note,
      saveNote: async (note) => void (this.note = note),
      command: () => this.command,
      isCutOff: () => this.isCutOff,
      readBond: async () => ({ ...bond, mode: this.mode, ports: ports.map((name) => ({ name, up: this.hasLink })) }),
      readRoutes: async () => (this.lacksRoute || (this.losesRoute && this.mode === to) ? [] : [route]),
      addRoutes: async () => void (this.lacksRoute = false),
      prepare: async (mode) => async () => {
        this.mode = mode;
        this.switches += 1;
        this.#deafUntil = Date.now() + this.deafMs;
      },
      writeFile: () => this.disk,
    };
    return new Trial(this.note, p).run();
  }
}

/** Each end's phase and mode after 30 s. */
async function outcomeOf(a: End, b: End): Promise<readonly string[]> {
  void Promise.all([a.run(b), b.run(a)]);
  return after(30_000, a, b);
}

async function after(ms: number, ...ends: readonly End[]): Promise<readonly string[]> {
  await vi.advanceTimersByTimeAsync(ms);
  return ends.map(({ note, mode }) => `${note.phase} ${mode}`);
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("verifies a mode that works at both ends", async () => {
  expect(await outcomeOf(new End("coordinator"), new End("participant"))).toEqual([`verified ${to}`, `verified ${to}`]);
});

it("takes both ends back when one has lost a route", async () => {
  const a = new End("coordinator");
  const b = new End("participant");
  b.losesRoute = true;
  expect(await outcomeOf(a, b)).toEqual([`reverted ${from}`, `reverted ${from}`]);
  for (const { note } of [a, b]) expect(note.why).toContain(`after the flip bond0 lacks the route ${route}`);
});

it("puts back a route that the network's manager deletes just after a change, also on the way back", async () => {
  const a = new End("coordinator");
  const b = new End("participant");
  void Promise.all([a.run(b), b.run(a)]);
  for (const [switches, state] of [
    [1, `verified ${to}`],
    [2, `reverted ${from}`],
  ] as const) {
    while (b.switches < switches) await after(50);
    await after(100);
    b.lacksRoute = true;
    expect([await after(5_000, b), b.lacksRoute]).toEqual([[state], false]);
    a.command = "revert";
  }
});

it("does not take a busy peer's late answers for loss", async () => {
  const a = new End("coordinator");
  const b = new End("participant");
  b.packetMs = 25;
  expect(await outcomeOf(a, b)).toEqual([`verified ${to}`, `verified ${to}`]);
});

it.each([
  [7_000, `verified ${to}`],
  [15_000, `reverted ${from}`],
])("waits until the link's timeout for ports that carry nothing for %d ms", async (deafMs, outcome) => {
  const a = new End("coordinator");
  const b = new End("participant");
  b.deafMs = deafMs;
  expect(await outcomeOf(a, b)).toEqual([outcome, outcome]);
});

it("lets a participant that has verified and rebooted find a coordinator that has flipped", async () => {
  const a = new End("coordinator", { phase: "flipped", hasTried: true, isSettled: true });
  const b = new End("participant", { phase: "verified", hasTried: true, boot: "earlier" });
  a.mode = to;
  expect(await outcomeOf(a, b)).toEqual([`flipped ${to}`, `flipped ${to}`]);
});

it.each(["coordinator", "participant"])("takes both ends back at once when the %s has lost the members", async (role) => {
  const a = new End("coordinator");
  const b = new End("participant");
  await outcomeOf(a, b);
  (role === "coordinator" ? a : b).isCutOff = true;
  expect(await after(1_000, a, b)).toEqual([`reverted ${from}`, `reverted ${from}`]);
  expect(a.note.why).toMatch(role === "coordinator" ? /its agent has lost/ : /the other end has lost the members/);
});

it("lets a participant follow a coordinator that it hears, although it is cut off and told to go back", async () => {
  const a = new End("coordinator");
  const b = new End("participant");
  const disk = Promise.withResolvers<void>();
  await outcomeOf(a, b);
  a.disk = disk.promise;
  a.command = "confirm";
  await after(1_000);
  b.isCutOff = true;
  b.command = "revert";
  await after(5_000);
  disk.resolve();
  expect(await after(1_000, a, b)).toEqual([`flipped ${to}`, `flipped ${to}`]);
});

describe("a participant whose coordinator is gone", () => {
  const verified = { phase: "verified", hasTried: true } as const;
  const hourMs = 3_600_000;

  it("leaves its bond alone after a few tries, and tries again when a cable gets its link back", async () => {
    const a = new End("coordinator", { phase: "flipped", hasTried: true, isSettled: true });
    const b = new End("participant", verified);
    a.mode = to;
    b.mode = to;
    void b.run(a);
    expect([await after(hourMs / 4, b), b.switches]).toEqual([[`verified ${from}`], 9]);
    expect([await after(hourMs / 4, b), b.switches]).toEqual([[`verified ${from}`], 9]);
    b.hasLink = false;
    await after(2_000);
    b.hasLink = true;
    void a.run(b);
    expect(await after(10_000, a, b)).toEqual([`flipped ${to}`, `flipped ${to}`]);
  });

  it("goes back when the cluster says so", async () => {
    const b = new End("participant", verified);
    b.mode = to;
    b.command = "revert";
    void b.run(new End("coordinator"));
    expect([await after(2_000, b), b.note.isSettled]).toEqual([[`reverted ${from}`], true]);
  });
});
