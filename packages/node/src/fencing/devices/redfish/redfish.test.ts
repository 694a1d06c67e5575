import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { parse } from "smol-toml";
import { describe, expect, it, onTestFinished } from "vitest";
import { noPauses, ok } from "../../bmc/testing/fake-device.ts";
import { fenceWith, proof } from "../../fence/testing/fence-with.ts";
import { openOutlets } from "./outlets.ts";
import { openRedfish } from "./system.ts";
import { FakeRedfish, outletPaths, refusal, sessionsPath, systemPath, vendors, type Faults } from "./testing/fake-redfish.ts";

const never = new AbortController().signal;

async function serve(faults?: Faults) {
  const bmc = await new FakeRedfish(faults).listen();
  onTestFinished(() => bmc.close());
  return bmc;
}

async function open(bmc: FakeRedfish, changes: object = {}, signal = never, pace = noPauses) {
  const power = await openRedfish({ type: "redfish", ...bmc.access, ...changes }, bmc.resolveSecret, signal, pace);
  onTestFinished(() => power.close());
  return power;
}

const read = async (...args: Parameters<typeof open>) => (await open(...args)).read();
const offer = (bmc: FakeRedfish, action: object) => {
  bmc.resource(systemPath)["Actions"] = { "#ComputerSystem.Reset": { target: "/redfish/v1/elsewhere", ...action } };
};

describe.each(["standard", ...Object.keys(vendors)])("a BMC that answers like %s", (vendor) => {
  it.each([{}, { busy: 2 }, { sessionsMax: 0 }, { lag: 12 }])("proves a fence and keeps no session, with %o", async (faults) => {
    const bmc = await serve({ vendor, ...faults });
    const { steps, evidence } = await fenceWith(await open(bmc));
    expect(evidence).toBe(`${bmc.url}${systemPath} (serial FAKE0007) has PowerState Off`);
    expect([steps, bmc.orders, bmc.sessions.size]).toEqual([proof, ["ForceOff"], 0]);
    expect(bmc.calls.some(({ headers }) => "authorization" in headers)).toBe("sessionsMax" in faults);
    expect(bmc.calls.filter(({ path }) => path === sessionsPath)).toHaveLength("busy" in faults ? 3 : 1);
  });

  it("takes an order twice, and starts a system that is reset while off", async () => {
    const bmc = await serve({ vendor });
    const power = await open(bmc);
    for (const action of ["reset", "off", "off", "reset", "on"] as const) await power.set(action);
    expect(bmc.orders).toEqual(["ForceRestart", "ForceOff", "On"]);
    expect(bmc.calls.filter(({ path }) => path.endsWith(".Reset"))).toHaveLength(5);
  });
});

describe("a fence by Redfish fails", () => {
  it("when the order is accepted and not done", async () => {
    const bmc = await serve({ ignoresOrders: true });
    const { steps, evidence } = await fenceWith(await open(bmc));
    expect([steps, bmc.sessions.size]).toEqual([["OrderFencePowerOff", "FailFenceLevel"], 0]);
    expect(evidence).toMatch(/not off .* PowerState On/);
  });

  it("when the order is refused and the system is on", async () => {
    const bmc = await serve();
    bmc.intercept = ({ path }) => (path.endsWith(".Reset") ? refusal(409, "ResourceInUse") : undefined);
    expect((await fenceWith(await open(bmc))).evidence).toContain("409 (Base.1.8.ResourceInUse");
    expect(bmc.sessions.size).toBe(0);
  });

  it("when the BMC stays busy, whatever pause it asks for", async () => {
    const bmc = await serve();
    const pauses = new Array<number>();
    bmc.intercept = () => ({ status: 503, headers: { "Retry-After": "3600" } });
    const power = await open(bmc, {}, never, { ...noPauses, sleep: async (ms) => void pauses.push(ms) });
    expect((await fenceWith(power)).evidence).toContain("with 503");
    expect(pauses).toEqual([5_000, 5_000, 5_000, 5_000]);
  });

  it("when only the operating system could be asked", async () => {
    const bmc = await serve();
    offer(bmc, { "ResetType@Redfish.AllowableValues": ["On", "GracefulShutdown"] });
    expect((await fenceWith(await open(bmc))).evidence).toContain("offers no ForceOff, only On, GracefulShutdown");
  });
});

describe("discovery", () => {
  it("reads the system's UUID, unless that is a placeholder", async () => {
    const bmc = await serve();
    const power = await open(bmc);
    bmc.resource(systemPath)["UUID"] = "4C4C4544-0042-3510-8052-B4C04F385931";
    expect((await power.read()).systemUuid).toBe("4c4c4544-0042-3510-8052-b4c04f385931");
    bmc.resource(systemPath)["UUID"] = "00000000-0000-0000-0000-000000000000";
    expect((await power.read()).systemUuid).toBeUndefined();
  });

  it("reads nothing but Off as off", async () => {
    const bmc = await serve();
    const power = await open(bmc);
    const readings = new Array<string>();
    for (const state of ["Paused", "PoweringOff", "PoweringOn", "Reset", null, "Off"]) {
      bmc.resource(systemPath)["PowerState"] = state;
      readings.push((await power.read()).power);
    }
    expect(readings).toEqual(["on", "changing", "changing", "unknown", "unknown", "off"]);
  });

  it("chooses none of several systems, and takes no other resource for one", async () => {
    const bmc = await serve();
    bmc.resource("/redfish/v1/Systems")["Members"] = [{ "@odata.id": systemPath }, { "@odata.id": "/redfish/v1/Systems/2" }];
    await expect(read(bmc)).rejects.toThrow(`add the node's to the url: ${systemPath}, /redfish/v1/Systems/2`);
    await expect(read(bmc, { url: `${bmc.url}${outletPaths[0]}` })).rejects.toThrow("has no action ComputerSystem.Reset");
    expect((await read(bmc, { url: bmc.url + systemPath })).power).toBe("on");
  });

  it("follows an ActionInfo, the action's target and a redirect within the origin", async () => {
    const bmc = await serve();
    offer(bmc, { "@Redfish.ActionInfo": "/old" });
    bmc.resource("/info")["Parameters"] = [{ Name: "ResetType", AllowableValues: ["PowerCycle"] }];
    bmc.intercept = ({ path }) => (path === "/old" ? { status: 308, headers: { Location: "/info/" } } : undefined);
    await (await open(bmc)).set("reset");
    expect(bmc.orders).toEqual(["PowerCycle"]);
  });

  it("follows no link or redirect to another origin", async () => {
    const bmc = await serve();
    const other = await serve();
    offer(bmc, { target: `${other.url.replace("https:", "")}/reset` });
    await expect((await open(bmc)).set("off")).rejects.toThrow(`not followed: ${other.url}`);
    bmc.intercept = ({ path }) => (path === sessionsPath ? { status: 307, headers: { Location: other.url + path } } : undefined);
    await expect(read(bmc)).rejects.toThrow(`not followed: ${other.url}`);
    expect(other.calls).toEqual([]);
  });

  it("gives up on endless redirects, a huge answer and silence", async () => {
    const bmc = await serve();
    bmc.intercept = () => ({ status: 302, headers: { Location: "/again" } });
    await expect(read(bmc)).rejects.toThrow("with 302");
    bmc.intercept = () => ok("x".repeat(9 * 1024 * 1024));
    await expect(read(bmc)).rejects.toThrow("its answer has more than 8 MiB");
    bmc.intercept = () => new Promise(() => undefined);
    await expect(read(bmc, {}, never, { ...noPauses, exchangeMs: 50 })).rejects.toThrow("no answer within 0.05 s");
  });

  it("repeats a reading whose connection broke, but no reset", async () => {
    const bmc = await serve();
    bmc.intercept = ({ path }) => (bmc.calls.length === 1 || path.endsWith(".Reset") ? "drop" : undefined);
    await expect((await open(bmc)).set("reset")).rejects.toThrow(bmc.url);
    expect(bmc.calls.filter(({ path }) => path.endsWith(".Reset"))).toHaveLength(1);
  });
});

describe("the certificate", () => {
  it("is refused before any request, with the fingerprint to pin", async () => {
    const bmc = await serve();
    const other = await serve();
    const url = bmc.url.replace("127.0.0.1", "localhost");
    for (const trust of [
      { url, fingerprint: undefined },
      { url, fingerprint: other.access.fingerprint },
      { url, fingerprint: undefined, ca: other.certificate },
      { url, ca: other.certificate },
      { url: bmc.url, fingerprint: undefined, ca: bmc.certificate },
    ])
      await expect(read(bmc, trust)).rejects.toThrow(`pin ${bmc.access.fingerprint}`);
    expect(bmc.calls).toEqual([]);
    expect((await read(bmc, { url, fingerprint: undefined, ca: bmc.certificate })).power).toBe("on");
  });

  it("is checked on every connection", async () => {
    const bmc = await serve();
    const power = await open(bmc);
    await power.read();
    await bmc.renewCertificate();
    await expect(power.read()).rejects.toThrow("not the pinned one");
  });
});

describe("a session", () => {
  it.each([sessionsPath, systemPath])("is deleted, and no order goes out, after an abort during %s", async (during) => {
    const bmc = await serve();
    const abort = new AbortController();
    bmc.intercept = ({ path }) => (path === during ? abort.abort() : undefined);
    const power = await open(bmc, {}, abort.signal);
    await expect(power.set("off")).rejects.toThrow("aborted");
    expect(bmc.sessions.size).toBe(1);
    await power.close();
    expect([bmc.sessions.size, bmc.orders]).toEqual([0, []]);
  });

  it("is renewed when it has expired", async () => {
    const bmc = await serve();
    const power = await open(bmc);
    await power.read();
    bmc.sessions.clear();
    expect((await power.read()).power).toBe("on");
  });

  it("tries a wrong password once, and does not show it", async () => {
    const bmc = await serve();
    bmc.intercept = ({ method }) => (method === "POST" ? refusal(401, "AccessDenied", `no\n${bmc.password}`) : undefined);
    await expect(read(bmc)).rejects.toThrow("401 (Base.1.8.AccessDenied: no ***); check the password");
    expect(bmc.calls).toHaveLength(2);
  });

  it("says when the first password must be changed", async () => {
    const bmc = await serve();
    bmc.intercept = ({ path }) => (path === systemPath ? refusal(403, "PasswordChangeRequired") : undefined);
    await expect(read(bmc)).rejects.toThrow("must be changed on the device");
  });
});

describe("the outlets of two PDUs", () => {
  async function feeds(faults: Faults) {
    const left = await serve();
    const right = await serve(faults);
    const outlets = [left, right].map(({ access }, index) => ({ ...access, url: `${access.url}${outletPaths[index]}` }));
    const power = await openOutlets({ type: "outlet", outlets }, left.resolveSecret, never, noPauses);
    onTestFinished(() => power.close());
    return { left, right, power };
  }

  it("prove a fence when both are off", async () => {
    const { left, right, power } = await feeds({ lag: 3, busy: 1 });
    expect((await fenceWith(power)).steps).toEqual(proof);
    expect([left.orders, right.orders, left.sessions.size + right.sessions.size]).toEqual([["Off"], ["Off"], 0]);
  });

  it("prove nothing while one stays on", async () => {
    const { power } = await feeds({ ignoresOrders: true });
    expect((await fenceWith(power)).evidence).toMatch(/not off .*A1 has PowerState Off; .*A2 has PowerState On/);
  });

  it("are left alone when one cannot be reached", async () => {
    const { left, right, power } = await feeds({});
    right.intercept = () => "drop";
    expect([(await fenceWith(power)).steps, left.orders, left.sessions.size]).toEqual([["FailFenceLevel"], [], 0]);
  });

  it("reset only by being off at once, and are switched on again either way", async () => {
    const slow = await feeds({ lag: 5 });
    const stuck = await feeds({ ignoresOrders: true });
    await slow.power.set("reset");
    await expect(stuck.power.set("reset")).rejects.toThrow("not all off at once");
    for (const { orders } of [slow.left, slow.right, stuck.left]) expect(orders).toEqual(["Off", "On"]);
  });
});

it("fake-bmc prints a level, whose power-off kills the given process", async () => {
  const node = spawn("sleep", ["120"]);
  const bmc = spawn(process.execPath, [
    join(import.meta.dirname, "testing/fake-bmc.ts"),
    "--pid",
    String(node.pid),
    "--profile",
    "idrac10",
    "--lag",
    "2",
  ]);
  onTestFinished(() => [node, bmc].forEach((child) => child.kill()));
  const ended = once(node, "exit");
  const [level] = parse(String(await once(bmc.stdout, "data")))["levels"] as [Parameters<typeof openRedfish>[0]];
  expect((await fenceWith(await openRedfish(level, async () => "tryout", never, noPauses))).steps).toEqual(proof);
  expect(await ended).toEqual([null, "SIGKILL"]);
});

it.skipIf(spawnSync("sh", ["-c", "command -v redfishtool"]).status !== 0)("DMTF's redfishtool can use the fake", async () => {
  const bmc = await serve();
  bmc.password = "plain";
  const login = ["-r", new URL(bmc.url).host, "-u", bmc.user, "-p", bmc.password, "-S", "Always", "-T", "30", "-W", "1:30"];
  const run = (...args: string[]) =>
    promisify(execFile)("redfishtool", [...login, ...args], { env: { PATH: process.env["PATH"] } });
  await run("-A", "Session", "Systems", "-1", "reset", "ForceOff");
  expect([bmc.orders, bmc.sessions.size, bmc.calls.at(-1)?.method]).toEqual([["ForceOff"], 0, "DELETE"]);
  expect((await run("-A", "Basic", "Systems", "-1", "get")).stdout).toContain('"PowerState": "Off"');
});
