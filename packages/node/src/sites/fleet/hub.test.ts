/** A hub of three members on one world, with the real rules, intake and controllers, and a clock that the test moves. */
import * as fc from "fast-check";
import { beforeEach, describe, expect, it } from "vitest";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import { SiteReportForgotten } from "@aether/core/internal/sites/fleet/events";
import { fleetNouns, siteSilent } from "@aether/core/internal/sites/fleet/nouns";
import { fileValidMs, heartbeatMs, silentMs } from "@aether/core/internal/sites/fleet/protocol";
import { listedSite, showSite } from "@aether/core/internal/sites/fleet/show";
import { siteReports } from "@aether/core/internal/sites/fleet/state";
import type { Envelope } from "@aether/core/internal/sites/fleet/statement";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { runPass } from "../../cluster/runner/testing/run-pass.ts";
import type { ControllerContext } from "../../cluster/runner/controller.ts";
import { Heartbeats } from "./heartbeats.ts";
import { changesInBurst, Intake } from "./intake.ts";
import { silenceController } from "./silence.ts";
import { makeSiteKey, SimulatedSite } from "./testing/simulated-site.ts";

const dayMs = 86_400_000;

class Hub {
  readonly world = makePlainWorld(registry);
  now = 1_800_000_000_000;
  hasLeader = true;
  readonly events: string[] = [];
  readonly members = [0, 1, 2].map((id) => this.member(id));

  /** With an empty memory. */
  member(id: number): { readonly heartbeats: Heartbeats; readonly intake: Intake } {
    const now = () => this.now;
    const ask = (other: number, since: number) => Promise.resolve(this.members[other]?.heartbeats.since(since) ?? null);
    const heartbeats = new Heartbeats({ now, peers: () => [0, 1, 2].filter((other) => other !== id), ask });
    const submit = (command: Command) => Promise.resolve(this.decide(command, memberOf("n1")));
    return {
      heartbeats,
      intake: new Intake({ store: this, heartbeats, now, hasLeader: () => this.hasLeader, ca: () => "", submit }),
    };
  }

  decide(command: Command, actor: Identity) {
    const decision = registry.command(command.type)!.decide(this.world, command, { actor, at: this.now, bits: "" });
    if ("rejected" in decision) return decision;
    for (const event of decision.events) this.events.push(registry.event(event.type)!.parse(event).type);
    if (decision.events.length > 0) this.world.apply(decision.events, { at: this.now });
    return null;
  }

  /** By a person. The types of the events, or the refusal. */
  file(type: "AddSite" | "ImportSiteSummary", envelope: Envelope, replace = false): string {
    const before = this.events.length;
    return this.decide({ type, id: "shop-1", envelope, replace }, operator)?.message ?? this.events.slice(before).join();
  }

  async take(body: unknown, member = 0): Promise<string> {
    const answer = await this.members[member]!.intake.take(body);
    if ("rejected" in answer) return answer.message;
    return answer.isStale ? "stale" : "ok";
  }

  /** After a heartbeat's time. */
  hear(site: SimulatedSite, member = 0, offsetMs = 0): Promise<string> {
    this.now += heartbeatMs;
    return this.take(site.seal(this.now, this.now + offsetMs), member);
  }

  async list(member = 0) {
    const { heartbeats } = this.members[member]!;
    await heartbeats.fetch();
    return listedSite(this.world, "shop-1", heartbeats.of("shop-1"), this.now);
  }

  /** Returns one pass of the new leader's controller. */
  elect(member: number): () => Promise<void> {
    const context = { world: this.world, wake: () => undefined } as unknown as ControllerContext;
    const controller = silenceController(this.members[member]!.heartbeats).start(context);
    let sweep = true;
    return async () => {
      const commands = await runPass(controller, { changed: new Set(), due: [], sweep }, this.now);
      for (const command of commands) this.decide(command, memberOf("n1"));
      sweep = false;
    };
  }
}

let hub: Hub;
let site: SimulatedSite;

beforeEach(async () => {
  hub = new Hub();
  site = new SimulatedSite("shop-1");
  hub.file("AddSite", site.seal(null, hub.now));
  await hub.hear(site);
  hub.events.length = 0;
});

describe("heartbeats", () => {
  it("write nothing, yet every member knows the age, also one that has restarted", async () => {
    for (let beat = 0; beat < 20; beat++, site.index++) expect(await hub.hear(site)).toBe("ok");
    hub.now += 7_000;
    hub.members[2] = hub.member(2);
    for (const member of [0, 1, 2]) expect(await hub.list(member)).toMatchObject({ contact: "reporting", asOf: hub.now - 7_000 });
    expect(hub.events).toEqual([]);
  });

  it("that stop make the health unknown, and one event; the next one ends that", async () => {
    const pass = hub.elect(1);
    for (let beat = 0; beat < 8; beat++) await hub.hear(site).then(pass);
    const last = hub.now;
    for (let second = 0; second < 300; second += 5, hub.now += 5_000) await pass();
    expect([await hub.list(2), hub.events]).toMatchObject([
      { contact: "silent", health: "unknown", asOf: last },
      ["SiteFellSilent"],
    ]);
    await hub.hear(site, 2);
    expect(await hub.list()).toMatchObject({ contact: "reporting", health: "healthy" });
  });

  it("are not missed by a new leader after the hub's own outage, during which they are refused", async () => {
    hub.hasLeader = false;
    expect(await hub.hear(site)).toMatch(/knows no leader/);
    hub.now += dayMs;
    const pass = hub.elect(0);
    await pass();
    expect([hub.events, (await hub.list()).health]).toEqual([[], "unknown"]);
    hub.now += silentMs + 1;
    await pass();
    expect(hub.events).toEqual(["SiteFellSilent"]);
  });

  it("of a site that flaps write a burst, and then one entry for each interval", async () => {
    for (let second = 0; second < 300; second++) {
      site.change({ nodes: { total: second, reachable: 0 } });
      await hub.take(site.seal((hub.now += 1_000)));
    }
    expect(hub.events.length).toBeLessThanOrEqual(changesInBurst + 10);
    expect(hub.events.length).toBeGreaterThan(changesInBurst);
  });
});

describe("the alert site-silent", () => {
  const alertAfter = (ms: number) =>
    siteSilent.check(hub.world.get(siteReports, "shop-1")?.row, "shop-1", hub.world, hub.now + ms)?.summary;

  it("fires when the leader has recorded the silence, and not from the row's age, which heartbeats do not renew", async () => {
    const pass = hub.elect(1);
    await pass();
    expect(alertAfter(2 * dayMs)).toBeUndefined();
    hub.now += silentMs + 1;
    await pass();
    expect(alertAfter(0)).toBe("site shop-1 has stopped reporting");
  });

  it("fires when the last file is too old, as after a connection whose first summary never came", () => {
    hub.file("AddSite", site.seal(null, hub.now), true);
    expect([fileValidMs, fileValidMs + 1].map(alertAfter)).toEqual([undefined, "site shop-1 has sent no recent file"]);
  });

  it("fires for a site that a hub knows only from its backup", () => {
    hub.file("AddSite", site.seal(null, hub.now), true);
    hub.world.apply([SiteReportForgotten.of("shop-1", {})], { at: hub.now });
    expect([silentMs, silentMs + 1].map(alertAfter)).toEqual([undefined, "site shop-1 has not reported since the hub's restore"]);
  });
});

describe("a replay", () => {
  it("brings back neither an old state nor a dead site, at any member, and raises no doubt", async () => {
    const healthy = site.seal((hub.now += 1_000));
    await hub.take(healthy);
    site.change({ health: "critical" });
    const critical = site.seal((hub.now += 1_000));
    await hub.take(critical);
    const asOf = hub.now;
    for (const laterMs of [1_000, 30_000, dayMs]) {
      hub.now += laterMs;
      for (const member of [0, 1, 2]) for (const envelope of [healthy, critical]) await hub.take(envelope, member);
      expect(await hub.list()).toMatchObject({ asOf, conflict: null, summary: { health: "critical" } });
    }
  });

  it("of a file from before the last heartbeat leaves a dead site silent, and a later file counts", async () => {
    const pass = hub.elect(1);
    await pass();
    site.index++;
    const earlier = site.seal(null, hub.now);
    site.index++;
    await hub.hear(site);
    const asOf = hub.now;
    hub.now += silentMs + 1;
    await pass();
    expect([hub.file("ImportSiteSummary", earlier), await hub.list()]).toMatchObject(["", { contact: "silent", asOf }]);
    expect(hub.file("ImportSiteSummary", site.seal(null, hub.now))).toBe("SiteReported");
  });

  it("of a file changes nothing, and a file is no heartbeat", async () => {
    const earlier = site.seal(null, (hub.now += dayMs));
    site.change({ health: "warning" });
    const later = site.seal(null, hub.now + 1);
    expect([later, earlier, later].map((file) => hub.file("ImportSiteSummary", file))).toEqual(["SiteReported", "", ""]);
    expect(await hub.take(later)).toMatch(/no sign of life/);
    expect(hub.file("ImportSiteSummary", site.seal(hub.now))).toMatch(/not made to come by file/);
    expect(await hub.list()).toMatchObject({ contact: "file", health: "warning" });
    hub.now += 2 * dayMs;
    expect(await hub.list()).toMatchObject({ contact: "file", health: "unknown" });
  });
});

describe("a site that is not what it was", () => {
  it.each([
    ["has restored disks", { index: 50 }, /went back from entry 120 to 50/],
    ["is a copy of its disks", { history: "copy" }, /two different logs at entry 120/],
    ["was made from its backup", { clusterId: "c".repeat(32), index: 9_000 }, /another cluster \(cccccccc\)/],
  ])("and %s is suspect, once, until a person trusts it", async (_what, changes, why) => {
    // Only a member's memory has this index.
    site.index = 120;
    await hub.hear(site);
    const other = site.copy(changes);
    for (const _ of [1, 2]) expect(await hub.hear(other)).toMatch(why);
    await hub.hear(site);
    expect([await hub.list(1), hub.events]).toMatchObject([{ contact: "suspect", health: "unknown" }, ["SiteConflictFound"]]);
    hub.file("AddSite", other.seal(null, hub.now), true);
    for (const member of [0, 1]) expect(await hub.hear(other, member)).toBe("ok");
    expect(await hub.list()).toMatchObject({ contact: "reporting", conflict: null });
  });

  it("is followed through a recovery, and its former self then is a clone", async () => {
    const recovered = site.copy({ clusterId: "d".repeat(32), ancestors: [site.clusterId], index: 60 });
    expect([await hub.hear(recovered), await hub.hear(recovered), (await hub.list()).contact]).toEqual(["ok", "ok", "reporting"]);
    expect(await hub.hear(site)).toMatch(/another cluster/);
  });

  it("is followed through a rotation, after which its old key is refused", async () => {
    const old = site.copy();
    const next = makeSiteKey();
    for (const keys of [[...site.keys, next], [next]]) expect(await hub.hear(Object.assign(site, { keys }))).toBe("ok");
    expect(await hub.hear(old)).toMatch(/knows no site of this name and key/);
  });

  it("is not lost to whoever has its old key, once the hub knows the new one", async () => {
    const [old] = site.keys;
    const next = makeSiteKey();
    const thief = site.copy({ keys: [makeSiteKey(), old!], index: site.index + 50 });
    for (const keys of [
      [next, old!],
      [old!, next],
    ]) {
      expect(await hub.hear(Object.assign(site, { keys }))).toBe("ok");
      expect(await hub.hear(thief)).toMatch(/knows no site of this name and key/);
      expect(hub.file("ImportSiteSummary", thief.seal(null))).toMatch(/has not signed/);
    }
    expect(await hub.hear(Object.assign(site, { keys: [next] }))).toBe("ok");
  });

  it.each([-400 * dayMs, 400 * dayMs])("in its clock, by %d ms, has the right age, and the error is shown", async (offsetMs) => {
    await hub.hear(site, 0, offsetMs);
    expect(await hub.list()).toMatchObject({ contact: "reporting", asOf: hub.now, clockOffsetMs: offsetMs });
    expect(await hub.take(site.seal(hub.now + offsetMs))).toBe("stale");
  });

  it("cannot date a file into the future", async () => {
    site.index++;
    hub.file("ImportSiteSummary", site.seal(null, hub.now + 400 * dayMs));
    expect(await hub.list()).toMatchObject({ asOf: hub.now, clockOffsetMs: 400 * dayMs });
  });
});

describe("a stranger", () => {
  it.each([
    ["AddSite", "if this is the site that counts now, add --replace"],
    ["ImportSiteSummary", "if this is the site that counts now: aether site add FILE --replace"],
  ])("is refused by %s with a hint that fits the command", (type, hint) => {
    const envelope = site.copy({ keys: [makeSiteKey()], index: 1 }).seal(null);
    expect(hub.decide({ type, id: "shop-1", envelope, replace: false }, operator)).toMatchObject({ hint });
  });

  it("with the site's name changes nothing, and raises no doubt, also with a signature added to the site's", async () => {
    const stranger = site.copy({ keys: [makeSiteKey()], index: 1 });
    expect(await hub.hear(stranger)).toBe(await hub.hear(new SimulatedSite("shop-2")));
    expect(hub.file("AddSite", stranger.seal(null))).toMatch(/has not signed/);
    const genuine = site.seal(hub.now);
    await hub.take({ ...genuine, signatures: [...genuine.signatures, ...stranger.seal(hub.now).signatures] });
    expect([await hub.hear(stranger), hub.events]).toEqual([expect.stringMatching(/knows no site/), []]);
  });

  it("who has edited a site's file is not offered for trust", () => {
    const file = site.seal(null, hub.now + 1);
    const edited = { ...file, statement: file.statement.replace("healthy", "warning") };
    expect(hub.file("ImportSiteSummary", edited)).toBe("the summary was changed after it was signed");
  });

  it("gets a refusal for any damaged summary", async () => {
    site.change({ health: "critical" });
    const envelope = site.seal((hub.now += 1_000));
    const { statement } = envelope;
    const damaged = fc.tuple(fc.nat(statement.length - 1), fc.constantFrom("", "7", '"', "null", "[]", "\u0000"));
    const bodies = damaged.map(([at, put]) => ({
      ...envelope,
      statement: statement.slice(0, at) + put + statement.slice(at + 1),
    }));
    const changed = fc.oneof(
      fc.jsonValue(),
      bodies.filter((body) => body.statement !== statement),
    );
    await fc.assert(
      fc.property(changed, async (body) => (await hub.take(body)) !== "ok"),
      { seed: 32, numRuns: 300 },
    );
    expect(hub.events).toEqual([]);
  });
});

it("a newer release's fields are dropped, and its actions are commands of checked words only", async () => {
  const operations = [{ id: "0a1b2c3d", kind: "bond-flip", title: "$(reboot)", state: "unapproved", done: 0, total: 2 }];
  site.change({ operations, phase: "levitating", ...{ command: "rm -rf /" } });
  await hub.hear(site);
  expect(hub.world.get(siteReports, "shop-1")?.row.summary).not.toHaveProperty("command");
  expect(showSite(hub.world, "shop-1", undefined, hub.now)?.actions.map(({ command }) => command)).toEqual([
    "aether --context shop-1 health",
    "aether --context shop-1 operation show 0a1b2c3d",
  ]);
});

it("the alert of a critical site gives the site's reason", async () => {
  site.change({ health: "critical", reasons: [{ severity: "critical", text: "on a1, bond bond0 has no link" }] });
  await hub.take(site.seal((hub.now += 1_000)));
  const condition = fleetNouns.flatMap(({ conditions = [] }) => conditions).find(({ name }) => name === "site-critical");
  expect(condition?.check(hub.world.get(siteReports, "shop-1")?.row, "shop-1", hub.world, hub.now)).toMatchObject({
    summary: "site shop-1 has reported critical health: on a1, bond bond0 has no link",
  });
});
