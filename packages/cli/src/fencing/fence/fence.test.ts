import { Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import { fenceRoutes } from "@aether/core/internal/fencing/fence/routes";
import { isUnsettled, showFence, showFenceLevels } from "@aether/core/internal/fencing/fence/show";
import { NodeLeft } from "@aether/core/internal/cluster/member/events";
import { pathPattern, type Route } from "@aether/core/internal/kernel/route";
import type { Command } from "@aether/core/internal/kernel/command";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { Market } from "@aether/node/internal/workloads/scheduler/testing/market";
import { commands, groups } from "../../commands.ts";
import type { Api, CallOptions } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { refused } from "../../base/terminal/failure.ts";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import { painter, type Shell } from "../../base/terminal/shell.ts";
import { confirmOff } from "./confirm.ts";
import { fenceHeld, requireProof } from "./fence.ts";
import { requireUsable, warnOfWrongDevices } from "./levels.ts";
import { levelsFacts, renderFences } from "./text.ts";

const typed = (line: string) => (parseCommandLine(line.split(" "), commands, groups) as { call: Invocation }).call;
const ipmi = { type: "ipmi", host: "bmc.example.org", port: 623, user: "aether", password: "${secrets:bmc/password}" };
const boxes = ["a1", "a2", "a3"];

/** Three hosts with a singleton each. The test takes the leader's steps. */
class Site extends Market {
  printed = "";
  beforeCall = (): Promise<void> => Promise.resolve();
  readonly shell = {
    out: (text: string) => void (this.printed += text),
    err: (text: string) => void (this.printed += text),
    inIsTerminal: true,
  } as Shell;
  readonly api = {
    bytes: () => Promise.resolve(Readable.from([Buffer.from(JSON.stringify({ index: 1, fences: this.open }))])),
    call: async (method: string, path: string, { body, ifVersion }: CallOptions = {}) => {
      await this.beforeCall();
      const node = path.split("/")[3] ?? "";
      if (method === "GET") return this.fence(node);
      if (ifVersion !== undefined && ifVersion !== this.fence(node).version)
        throw refused({ reason: "stale", message: "", hint: "" });
      const route = Object.values<Route>(fenceRoutes.routes).find(
        (each) => each.method === method && pathPattern(each.path).test(path),
      );
      const answer = this.try(route?.command?.(this.world, { params: { node }, payload: body } as never) as Command);
      if (!answer.ok) throw refused(answer.rejection);
      return answer;
    },
  } as unknown as Api;

  static async start(): Promise<Site> {
    const site = new Site(...boxes);
    for (const node of boxes)
      await site.run(
        `db-${node}`,
        { constraints: { pool: "default", classes: [], nodes: [node], labels: {}, notLabels: {} } },
        { singleton: true },
      );
    return site;
  }

  get open() {
    return boxes.filter((node) => isUnsettled(this.world, node)).map((node) => this.fence(node));
  }

  get status(): string {
    return renderFences(this.open, painter(false));
  }

  fence(node: string) {
    return showFence(this.world, node);
  }

  step(type: string, fields: object = {}): void {
    this.must(type, "a1", fields, memberOf("n1"));
  }

  async turn(contact: "reachable" | "suspected" | "lost", ...nodes: string[]): Promise<void> {
    for (const node of nodes) await this.contact(node, contact);
    for (let pass = 0; pass < 2; pass++) this.step("ReviewFences", { names: boxes });
    await this.pass(5_000);
  }
}

describe("the command line", () => {
  it.each([
    ["fence confrim a1 --reason x --yes", "did you mean: aether fence confirm"],
    ["fence lst", "did you mean: aether fence list"],
    ["fence a1 cancel --reason x --yes", "see: aether fence --help"],
    ["fence --reason x lock a1", "see: aether fence --help"],
  ])("%s fences nobody", (line, hint) => {
    expect(() => typed(line)).toThrow(expect.objectContaining({ hint }));
  });

  it("can name a node that is called like a verb", () => {
    expect(typed("fence start lock --reason x")).toMatchObject({ command: { path: ["fence", "start"] }, args: { node: "lock" } });
    expect(typed("fence lock lock --reason x")).toMatchObject({ command: { path: ["fence", "lock"] }, args: { node: "lock" } });
  });
});

describe("a fence", () => {
  it("by the lease is no success while a singleton runs on", async () => {
    const proven = { ...(await Site.start()).fence("a1"), proof: { by: "lease", evidence: "", at: 0 } } as const;
    expect(() => requireProof(proven)).not.toThrow();
    expect(() => requireProof({ ...proven, runsOn: ["db.0"] })).toThrow("db.0 may still run there");
  });

  it("needs a person from its first failed round to its proof, and keeps the evidence from tenants", async () => {
    const site = await Site.start();
    site.must("SetFenceLevels", "a1", { levels: [ipmi] });
    expect(levelsFacts(showFenceLevels(site.world, "a1")).devices).toBe(
      "not verified: level 1 (ipmi); verify by a reboot: aether node power a1 reset",
    );
    await site.turn("lost", "a1");
    const off = ["RecordFenceOff", { step: 2, evidence: "bmc.example.org is off" }] as const;
    const start = ["StartFenceLevel", {}] as const;
    const seen = [];
    for (const [type, fields] of [
      start,
      ["FailFenceLevel", { step: 1, evidence: "bmc.example.org is down" }] as const,
      start,
      start,
      off,
      off,
    ]) {
      site.step(type, fields);
      seen.push(`${site.fence("a1").waitsFor}${site.fence("a1").needsPerson ? "!" : ""}`);
      if (site.fence("a1").proof === null) expect(site.why("db-a1")?.join()).toContain(site.fence("a1").status);
      expect(JSON.stringify(site.show("db-a1"))).not.toContain("bmc.example.org");
      await site.pass(5_000);
    }
    expect(seen).toEqual(["power", "delay", "retry!", "power!", "second-reading!", "return"]);
    expect(site.fence("a1").next?.command).toBe("aether node power a1 on");
  });

  it("that the pool's guard holds goes on by one command, which spares a node that has returned", async () => {
    const site = await Site.start();
    await site.turn("lost", ...boxes);
    expect(site.status).toMatchInlineSnapshot(`
      "fences: a1, a2 and 1 more requested
      NEEDS A PERSON: fence of a1, a2, a3: held: too many nodes of the pool are silent
        waiting: db-a1.0, db-a2.0, db-a3.0
        if the network is not at fault: aether fence start --held default --reason TEXT
      "
    `);
    const ask = async () => {
      await site.contact("a2", "reachable");
      site.step("ReviewFences", { names: ["a2"] });
      return "default";
    };
    await fenceHeld(site.api, "default", typed("fence start --held default --reason fire --detach"), { ...site.shell, ask });
    expect(site.open.map(({ node, cause, hold }) => [node, cause, hold])).toEqual([
      ["a1", "operator", null],
      ["a3", "operator", null],
    ]);
    expect(site.printed).toContain("a2 is left out");
  });
});

it("a cancelled fence keeps the reason of its request", async () => {
  const site = await Site.start();
  await site.turn("lost", "a1");
  site.must("CancelFence", "a1", { because: "wrong node" });
  expect(site.fence("a1")).toMatchObject({ state: "cancelled", because: "it is silent" });
});

it("the fence of a node that has left is listed only until its proof", async () => {
  const site = await Site.start();
  await site.turn("lost", "a1");
  await site.order("ShutDownAgent", "a1", { force: true, reason: "gone" });
  expect(site.status).toContain("fences: a1");
  site.must("ConfirmFence", "a1", { because: "scrapped" });
  expect([site.status, site.fence("a1").status]).toEqual(["", "proven by operator; the node has left"]);
});

it("a switch that reads off is doubted while its node speaks", async () => {
  const site = await Site.start();
  const readings = [{ power: "on" }, { power: "off" }];
  await site.turn("reachable", "a1");
  expect(warnOfWrongDevices(site.fence("a1"), readings)).toMatch(/^warning: level 2 reads off, but a1 responds/);
  await site.turn("lost", "a1");
  expect(warnOfWrongDevices(site.fence("a1"), readings)).toBe("");
});

it("a test of levels passes only when each is usable", () => {
  expect(() => requireUsable("a1", [{ usable: true }])).not.toThrow();
  expect(() => requireUsable("a1", [{ usable: true }, { usable: false }])).toThrow("not every level");
  expect(() => requireUsable("a1", null)).toThrow("not every level");
});

it("a member that has left no longer counts as speaking", () => {
  const bench = readyCluster(3);
  bench.try({ type: "ShutDownNode", id: "n3", force: true, reason: "gone" });
  bench.world.apply([NodeLeft.of("n3", { member: 3 })]);
  expect([bench.node("n3").contact, showFence(bench.world, "n3").contact]).toEqual(["reachable", "unknown"]);
});

describe("a statement", () => {
  const call = typed("fence confirm a1 --reason unplugged");

  it("waits until the node is lost", async () => {
    const site = await Site.start();
    site.beforeCall = async () => {
      if (site.printed.endsWith("fall silent\n")) await site.turn("suspected", "a1");
      if (site.printed.endsWith("lease is over\n") && site.fence("a1").contact !== "lost") await site.turn("lost", "a1");
    };
    await confirmOff(site.api, "a1", call, site.shell);
    expect(site.printed).toContain("a1 is confirmed off; this frees db-a1.0");
    expect(site.fence("a1").proof).toMatchObject({ by: "operator", evidence: "unplugged" });
  });

  it("is refused when the node speaks again", async () => {
    const site = await Site.start();
    await site.turn("suspected", "a1");
    site.beforeCall = () => (site.printed === "" ? Promise.resolve() : site.turn("reachable", "a1"));
    await expect(confirmOff(site.api, "a1", call, site.shell)).rejects.toThrow("still responds");
  });

  it("is asked for when a singleton stays on a box that was given up", async () => {
    const site = new Site("a1");
    await site.run("till", {}, { singleton: true, stay: true });
    await site.turn("lost", "a1");
    expect(site.status).toBe("");
    await site.order("ShutDownAgent", "a1", { force: true, reason: "gone" });
    expect(site.status).toMatch(/till\.0[^]*aether fence confirm a1 --wiped/);
    await confirmOff(site.api, "a1", call, site.shell);
    expect(site.printed).toContain("till.0 cannot start elsewhere yet");
    await confirmOff(site.api, "a1", typed("fence confirm a1 --wiped --reason scrapped"), site.shell);
    expect([site.printed.includes("this frees till.0"), site.status]).toEqual([true, ""]);
  });

  it("of a wipe is taken for a node that was revoked after its proof, and frees its stray", async () => {
    const site = new Site("a1", "a2");
    site.reportAgent("a1", { running: 1, strays: ["placement/till.0.12345678"] });
    await site.run("till", {}, { singleton: true, stay: true });
    await site.turn("lost", "a1");
    await confirmOff(site.api, "a1", call, site.shell);
    await site.order("RevokeAgent", "a1", { reason: "scrapped" });
    await confirmOff(site.api, "a1", typed("fence confirm a1 --wiped --reason scrapped"), site.shell);
    await site.pass(20_000);
    expect(site.where("till")).toEqual(["a2 running"]);
  });

  it("covers the present box while a singleton of an earlier one waits to be wiped", async () => {
    const site = new Site("a1");
    await site.run("till", {}, { singleton: true, stay: true });
    await site.turn("lost", "a1");
    site.must("RevokeAgent", "a1", { reason: "stolen" });
    site.join("a1");
    await site.turn("reachable", "a1");
    await site.run("db", {}, { singleton: true });
    await expect(confirmOff(site.api, "a1", call, site.shell)).rejects.toThrow("whenever it boots");
    await site.turn("lost", "a1");
    await confirmOff(site.api, "a1", call, site.shell);
    expect(site.fence("a1").state).toBe("proven");
    expect(site.printed).toMatch(/^a1 is confirmed off; this frees db\.0$/m);
  });

  it("is asked for when a new box has taken the name, whose levels are not the old ones", async () => {
    const site = await Site.start();
    site.must("SetFenceLevels", "a1", { levels: [ipmi] });
    await site.turn("lost", "a1");
    site.must("RevokeAgent", "a1", { reason: "burnt" });
    site.join("a1");
    await site.turn("reachable", "a1");
    expect(site.status).toMatch(/earlier host[^]*db-a1\.0[^]*aether fence confirm a1/);
    expect(levelsFacts(showFenceLevels(site.world, "a1")).levels).toBe(
      "none (default; those declared belong to an earlier host)",
    );
    await confirmOff(site.api, "a1", call, site.shell);
    expect(site.status).toBe("");
  });
});
