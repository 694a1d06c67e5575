/** The node a1 has a fence device that names no host, and that may be wired to another. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { showFence, showFenceLevels } from "@aether/core/internal/fencing/fence/show";
import { fencing } from "@aether/core/internal/fencing/levels/fencing";
import { fencings } from "@aether/core/internal/fencing/levels/state";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { beforeEach, describe, expect, it } from "vitest";
import { WrongHost } from "./host-check.ts";
import { bmc, Rack } from "./testing/rack.ts";

const ipmi = { type: "ipmi", host: "bmc1.example.org", port: 623, user: "aether", password: "${secrets:bmc}" } as const;
const second = { ...ipmi, host: "bmc2.example.org" };
let rack: Rack;

const setLevels = (...levels: object[]) => rack.must("SetFenceLevels", "a1", { levels });
const unverified = () => showFenceLevels(rack.world, "a1").unverified ?? [];

function reportBoot(boot: string): void {
  const { report } = rack.world.get(agents, "a1")!.row;
  const stamp = { epoch: { generation: 1, index: rack.world.index }, boot, sequence: 1 };
  rack.must("ReportAgent", "a1", { stamp, state: report?.state }, { name: "a1", role: "agent" });
}

async function reset(): Promise<void> {
  await rack.order("RequestPower", "a1", { action: "reset" });
  await rack.pass(2_000);
}

/** A reset that reboots the host. */
async function verify(boot = "second"): Promise<void> {
  await reset();
  await rack.contact("a1", "lost");
  await rack.pass(120_000);
  await rack.contact("a1", "reachable");
  await rack.pass(2_000);
  reportBoot(boot);
  await rack.pass(2_000);
}

async function cutOff(): Promise<void> {
  rack.join("a2");
  rack.reportAgent("a2", { level: 8 });
  await rack.contact("a1", "lost");
  await rack.pass(60_000);
}

async function choiceOf(name: string): Promise<string | undefined> {
  return (await rack.run(name, {}, { singleton: true })).instances[0]?.whenCutOff;
}

beforeEach(() => {
  rack = new Rack("a1");
  rack.reportAgent("a1", { level: 8 });
  rack.faults = { read: async () => ({ power: rack.off.has("a1") ? "off" : "on", evidence: "read", isUnverified: true }) };
  setLevels(ipmi);
});

describe("a fence device", () => {
  it("is named by the health's notes, and makes singletons stop, until a reset through it has rebooted the node", async () => {
    const notes = () => evaluateHealth(rack.world, 0).notes?.filter((note) => note.includes("aether node power a1 reset"));
    expect(notes()).toHaveLength(1);
    expect(await choiceOf("before")).toBe("stop");
    await verify();
    expect(notes() ?? []).toEqual([]);
    expect(await choiceOf("after")).toBe("run");
  });

  it("is not verified by a reset that the node has outlived, nor by a reboot by hand after that", async () => {
    await reset();
    await rack.pass(60_000);
    reportBoot("second");
    await rack.pass(2_000);
    expect(unverified()).toEqual([0]);
  });

  it("is not verified by the reset of a node that was silent already", async () => {
    await rack.contact("a1", "lost");
    await verify();
    expect(rack.orders).toEqual(["a1 reset"]);
    expect(unverified()).toEqual([0]);
  });

  it("stays verified with a new password or a lock, and not at another address", async () => {
    await verify();
    setLevels({ ...ipmi, password: "${secrets:bmc/new}" });
    rack.must("LockFencing", "a1", { because: "repair" });
    expect(unverified()).toEqual([]);
    setLevels(second);
    expect(unverified()).toEqual([0]);
  });

  it("is verified by the second reset if it is the second device", async () => {
    setLevels(ipmi, second);
    await verify();
    expect(unverified()).toEqual([1]);
    await verify("third");
    expect(unverified()).toEqual([]);
  });

  it("is not verified in a backup", async () => {
    await verify();
    expect(fencing.backup?.wanted(rack.world.get(fencings, "a1")!.row)).not.toHaveProperty("verified");
  });
});

describe("a Redfish BMC of a host that reports its UUID", () => {
  const notes = () => evaluateHealth(rack.world, 0).notes?.filter((note) => note.includes("aether node power a1 reset")) ?? [];

  async function declareBmc(): Promise<void> {
    rack.reportAgent("a1", { level: 8, systemUuid: "4c4c4544-0042-3510-8052-b4c04f385931" });
    setLevels(bmc);
    await rack.pass();
  }

  it("is not verified if it names none, until a reset has rebooted the node", async () => {
    await declareBmc();
    expect(unverified()).toEqual([0]);
    expect(notes()).toHaveLength(1);
    expect(await choiceOf("before")).toBe("stop");
    await verify();
    expect(notes()).toEqual([]);
    expect(await choiceOf("after")).toBe("run");
    await cutOff();
    expect(rack.where("after")).toEqual(["a2 running"]);
  });

  it("is not verified while it names another, also after a lock, and that is logged once", async () => {
    rack.faults = { read: () => Promise.reject(new WrongHost("it is another host's")) };
    await declareBmc();
    rack.must("LockFencing", "a1", { because: "repair" });
    expect(unverified()).toEqual([0]);
    await rack.pass(610_000);
    expect(rack.events("FenceDeviceCompared")).toMatchObject([{ uuid: "other" }]);
    rack.faults = {};
    await rack.pass(610_000);
    expect(unverified()).toEqual([]);
    expect(rack.openSwitches).toBe(0);
  });

  it("is read again if it could not be read at first", async () => {
    const { faults } = rack;
    rack.faults = { read: () => Promise.reject(new Error("no answer")) };
    await declareBmc();
    rack.faults = faults;
    await rack.pass(610_000);
    expect(unverified()).toEqual([0]);
  });
});

describe("the fence of a node with a singleton that runs on", () => {
  async function runSingletons(): Promise<void> {
    await rack.run("db", {}, { singleton: true, whenCutOff: "run" });
    await rack.run("lock", {}, { singleton: true, whenCutOff: "stop" });
  }

  it("frees only the other singletons by an unverified device, says why, and waits for a person", async () => {
    await runSingletons();
    await cutOff();
    expect([rack.where("db"), rack.where("lock")]).toEqual([["a1 unknown"], ["a2 running"]]);
    expect(showFence(rack.world, "a1")).toMatchObject({ needsPerson: true, instances: ["db.0"] });
    expect(rack.fence()?.proof?.evidence).toContain("ipmi reads off, but it is not verified");
    await rack.order("ConfirmFence", "a1", { because: "unplugged" });
    expect(rack.where("db")).toEqual(["a2 running"]);
  });

  it("tries a verified device again that has failed once, although an unverified one reads off", async () => {
    await verify();
    setLevels(ipmi, second);
    await runSingletons();
    const { read } = rack.faults;
    const hasFailedOnce = () => (rack.fence()?.failures.length ?? 0) > 0;
    rack.faults = { read: (...words) => (hasFailedOnce() ? read!(...words) : Promise.reject(new Error("no answer"))) };
    await cutOff();
    await rack.pass(300_000);
    expect(rack.where("db")).toEqual(["a2 running"]);
  });

  it("goes on to a later device that is verified, and is proven by it", async () => {
    await verify();
    setLevels(second, ipmi);
    await runSingletons();
    await cutOff();
    expect(rack.fence()?.failures[0]?.evidence).toContain("not verified");
    expect([rack.fence()?.proof?.by, rack.where("db")]).toEqual(["ipmi", ["a2 running"]]);
  });
});
