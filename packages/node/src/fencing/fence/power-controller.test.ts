import { describe, expect, it } from "vitest";
import { powers } from "@aether/core/internal/fencing/power/state";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { makeLog } from "../../base/process/log.ts";
import { Runner } from "../../cluster/runner/runner.ts";
import { powerController, type PowerPorts } from "./power-controller.ts";
import type { OpenFenceDevice } from "../devices/fence-device.ts";
import { probeFenceLevels } from "./probe-levels.ts";

const login = { user: "aether", password: "${secrets:bmc/password}" };
const levels = [
  { type: "lease", by: "watchdog" },
  { type: "redfish", url: "https://bmc.example.org", ...login },
  { type: "ipmi", host: "bmc.example.org", port: 623, ...login },
];

/** One host with two switches. */
class Rack extends Market {
  power: "on" | "off" = "on";
  redfish: "works" | "is down" | "ignores orders" | "loses answers" | "hangs" = "works";
  sessions = 0;
  readonly orders: string[] = [];

  constructor() {
    super("box");
    this.must("SetFenceLevels", "box", { levels });
  }

  readonly openSwitch: OpenFenceDevice = (_node, { type }, signal) => {
    const fault = type === "redfish" ? this.redfish : "works";
    if (fault === "is down") return Promise.reject(new Error("no route"));
    if (fault === "hangs") return new Promise((_, reject) => signal.addEventListener("abort", reject));
    this.sessions++;
    return Promise.resolve({
      read: () => Promise.resolve({ power: this.power, evidence: `it is ${this.power}` }),
      set: (action) => {
        this.orders.push(`${type} ${action} while ${this.request?.state}`);
        if (fault !== "ignores orders") this.power = action === "off" ? "off" : "on";
        return fault === "loses answers" ? Promise.reject(new Error("timed out")) : Promise.resolve();
      },
      close: () => Promise.resolve(void this.sessions--),
    });
  };

  get request() {
    return this.world.get(powers, "box")?.row;
  }

  /** One leadership. */
  async lead(ms = 1_000, changes: Partial<PowerPorts> = {}): Promise<void> {
    const { store, clock, openSwitch } = this;
    const ports = {
      node: "n1",
      timers: clock,
      openSwitch,
      gateway: { barrier: () => Promise.resolve(1) },
      handOver: () => Promise.resolve(),
      ...changes,
    };
    const log = makeLog(
      (line) => this.orders.push(line),
      () => new Date(0),
    );
    const runner = new Runner([powerController(ports)], { ...ports, store, clock, log });
    await clock.advance(ms);
    await runner.stop();
    expect(this.sessions).toBe(0);
  }
}

function asked(action: string, redfish: Rack["redfish"] = "works"): Rack {
  const rack = Object.assign(new Rack(), { redfish });
  rack.must("RequestPower", "box", { action });
  return rack;
}

describe("a request to switch a node", () => {
  it.each([
    ["on", "works", "done", []],
    ["off", "works", "done", ["redfish"]],
    ["off", "is down", "done", ["ipmi"]],
    ["off", "ignores orders", "done", ["redfish", "ipmi"]],
    ["off", "loses answers", "done", ["redfish"]],
    ["reset", "is down", "done", ["ipmi"]],
    ["reset", "loses answers", "failed", ["redfish"]],
  ] as const)("%s, when the first switch %s, is %s after orders to %j", async (action, redfish, state, ordered) => {
    const rack = asked(action, redfish);
    await rack.lead(40_000);
    expect([rack.request?.state, rack.orders]).toEqual([state, ordered.map((level) => `${level} ${action} while ordered`)]);
  });

  it("is finished by the next leader, and forgotten after a day", async () => {
    const rack = asked("off", "ignores orders");
    await rack.lead();
    expect(rack.request?.state).toBe("ordered");
    rack.redfish = "works";
    await rack.lead();
    expect(rack.request).toMatchObject({ state: "done", evidence: "it is off" });
    await rack.runner.stop();
    await rack.pass(86_400_000);
    await rack.lead();
    expect(rack.request).toBeUndefined();
  });

  it.each<[string, (rack: Rack) => unknown]>([
    [
      "may have happened",
      (rack) =>
        rack.must("OrderPower", "box", { request: rack.request?.requested.index, level: "ipmi", evidence: "" }, memberOf("n2")),
    ],
    ["has locked it", (rack) => rack.must("LockFencing", "box", { because: "x".repeat(500) })],
    ["older than 10 minutes", (rack) => rack.pass(601_000)],
    ["switch it on instead", (rack) => (rack.power = "off")],
  ])("sends no reset, and says: %s", async (evidence, meanwhile) => {
    const rack = asked("reset");
    await meanwhile(rack);
    await rack.lead();
    expect([rack.request?.state, rack.request?.evidence, rack.orders]).toEqual(["failed", expect.stringContaining(evidence), []]);
  });

  it("is not sent by a leader without a quorum", async () => {
    const rack = asked("off");
    await rack.lead(1_000, {
      gateway: { barrier: () => Promise.resolve({ rejected: true, reason: "no_leader", message: "", hint: "" }) },
    });
    expect(rack.orders).toEqual([]);
  });

  it("is left to the successor by the node itself", async () => {
    const rack = asked("off");
    await rack.lead(500, { node: "box", handOver: () => Promise.resolve(rack.orders.push("hand over")) });
    await rack.lead();
    expect(rack.orders).toEqual(["hand over", "redfish off while ordered"]);
  });

  it("is refused while a fence acts, and while another is under way", () => {
    const rack = new Rack();
    rack.must("RequestFence", "box", { because: "it hangs" });
    rack.must("StartFenceLevel", "box", {}, memberOf("n1"));
    expect(() => rack.must("RequestPower", "box", { action: "on" })).toThrow("it is being fenced");
    expect(() => asked("off").must("RequestPower", "box", { action: "on" })).toThrow("under way");
  });

  it("leaves a quorum, also when two come at once", () => {
    const two = readyCluster(2);
    const three = readyCluster(3);
    const off = { type: "RequestPower", action: "off" };
    expect(two.outcome({ ...off, id: "n1" })).toBe("conflict");
    expect(two.outcome({ ...off, id: "n1", action: "on" })).toEqual(["PowerRequested"]);
    expect(["n1", "n2"].map((id) => three.outcome({ ...off, id }))).toEqual([["PowerRequested", "DisruptionBegun"], "conflict"]);
  });
});

it("reads every level, although one hangs", async () => {
  const rack = new Rack();
  rack.redfish = "hangs";
  const read = probeFenceLevels({ timers: rack.clock, openSwitch: rack.openSwitch }, rack.world, "box");
  await rack.pass(15_000);
  expect(await read).toMatchObject({
    power: "on",
    readings: [
      { usable: false, evidence: "its agent has reported no watchdog" },
      { usable: false, evidence: "no answer within 15 s" },
      { usable: true },
    ],
  });
  expect([rack.sessions, rack.orders]).toEqual([0, []]);
});
