/** `aether why` for workloads, instances and nodes, over the real scheduler. */
import { showJob } from "@aether/core/internal/storage/backup/show";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { AgentLabelled } from "@aether/core/internal/cluster/agent/events";
import { RestoreApplied, RestorePartStaged } from "@aether/core/internal/cluster/restoration/events";
import type { RecordedEntry } from "@aether/core/internal/kernel/event";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import { GitCommitApplied, GitSourceSet } from "@aether/core/internal/sources/git-source/events";
import { plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { ProposalApproved } from "@aether/core/internal/sources/proposal/events";
import { samples as proposalSamples } from "@aether/core/internal/sources/proposal/testing/samples";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { SecretRemoved } from "@aether/core/internal/workloads/secret/events";
import { GiB, MiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { WorkloadDeclared, WorkloadRestarted, WorkloadReworded } from "@aether/core/internal/workloads/workload/events";
import { formatStoreStep } from "@aether/core/internal/storage/job/waits";
import { describe, expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { memory } from "../../workloads/scheduler/testing/market.ts";
import { exited, unready, WhySite } from "./testing/why-site.ts";
import { ask, policy, report } from "../../storage/jobs/testing/job-market.ts";
import { VolumeLost } from "@aether/core/internal/storage/volume/events";
import { volumeUnavailable } from "@aether/core/internal/storage/backup/unavailable";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";

const onA1 = { constraints: { ...specOf().constraints, nodes: ["a1"] } };
const withPassword = { environment: { PASSWORD: "${secrets:db/password}" } };
const typo = { command: ["sleeep"] };
const volumes = [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] as const;

/** `web` has run well on a1 for two minutes. */
async function running(...[spec, template]: Parameters<typeof specOf>): Promise<WhySite> {
  const site = new WhySite();
  site.setSecret("db/password");
  await site.run("web", { ...onA1, ...spec }, template);
  await site.pass(120_000);
  return site;
}

describe("an instance that fails", () => {
  it("is traced to the author and the approver of a proposal", async () => {
    const site = await running();
    site.apply(proposalSamples.slice(0, 1));
    const approved = ProposalApproved.of("5f3a9c1e", { author: "assistant", revision: "0".repeat(16) });
    site.apply([approved, WorkloadDeclared.of("web", { spec: specOf(onA1, typo) })]);
    await site.pass();
    await site.fail("web", exited(127), exited(127, 2));
    expect(await site.chain("web")).toContain("by ops, who approved proposal 5f3a9c1e of assistant");
  });

  it("is traced to the change of its file, with each link's entry and the instance's last lines", async () => {
    const site = await running();
    const before = site.world.index;
    await site.run("web", onA1, typo);
    await site.fail("web", exited(127), exited(127, 2));
    site.keepLines("web", "sleeep: not found");
    expect(await site.chain("web")).toBe(`web is down: no instance is ready
because web.0 on a1 keeps crashing: exited with code 127
because a change of web set command from ["sleep", "600"] to ["sleeep"]
by ops
undo: aether backup restore --at-index N --only workload/web`);
    const { chain, undo, lastLines } = await site.ask("web");
    expect(chain[2]).toMatchObject({ index: before + 1, at: site.log?.get(before + 1)?.at });
    expect(chain[1]?.index).toBeGreaterThan(before + 1);
    expect([undo, lastLines?.lines]).toEqual([expect.stringContaining(`--at-index ${before} `), ["sleeep: not found"]]);
  });

  it("does not blame a change with which it has worked, and lists that as a coincidence", async () => {
    const site = await running();
    await site.run("web", onA1, { command: ["sleep", "700"] });
    await site.pass(10_000);
    site.apply([AgentLabelled.of("a1", { profile: { ...defaultProfile, labels: { rack: "r7" } } })]);
    await site.fail("web", exited(1), exited(1, 2));
    const { cause, undo, coincidences } = await site.ask("web");
    expect([cause, undo]).toEqual(["unknown", null]);
    expect(coincidences.map(({ text }) => text)).toEqual(
      expect.arrayContaining(["node a1 got other labels, by ops", expect.stringContaining("a change of web set command")]),
    );
  });

  it("blames a change after which every run crashes after the same while", async () => {
    const site = await running();
    await site.run("web", onA1, typo);
    for (const restarts of [1, 2, 3]) {
      await site.pass(20_000);
      await site.fail("web", exited(1, restarts), { restarts });
    }
    expect(await site.chain("web")).toContain("because a change of web set command");
  });

  it("names the second of two bad changes if it fails in another way", async () => {
    const site = await running();
    await site.run("web", onA1, typo);
    await site.fail("web", exited(127));
    site.failing.set("web", exited(2));
    await site.run("web", onA1, { command: ["sleep", "soon"] });
    expect(await site.chain("web")).toContain('to ["sleep", "soon"]');
  });

  it("says of a first version that it has never worked, and offers no undo", async () => {
    const site = new WhySite();
    site.failing.set("web", exited(127));
    await site.run("web", onA1);
    expect(await site.chain("web.0")).toMatch(/because web was created, and has not worked yet\nby ops\n\(change\)$/);
  });

  it("shows the name of a changed variable or file, and never its value", async () => {
    const site = await running({}, { environment: { PASSWORD: "hunter1" } });
    await site.run("web", onA1, {
      environment: { PASSWORD: "hunter2" },
      files: [{ path: "a.conf", content: "hunter3", mode: 0o644 }],
    });
    await site.fail("web", exited(1));
    const answer = JSON.stringify(await site.ask("web"));
    expect(answer).toContain("environment.PASSWORD");
    expect(answer).not.toContain("hunter");
  });

  it("names a lowered limit of memory, although it ran for long with it; and else the limit itself", async () => {
    const site = await running({}, memory(2));
    const killed = {
      ...exited(137),
      exit: { code: 137, signal: null, oom: true },
      message: "killed: out of memory; it restarts after 1 s",
    };
    await site.fail("web", killed);
    expect(await site.chain("web")).toMatch(/because it needs more memory than it may use \(memory = 2 GiB\)\n\(fault\)$/);
    site.failing.clear();
    await site.run("web", onA1, memory(1));
    await site.pass(300_000);
    await site.fail("web", killed);
    expect(await site.chain("web")).toContain('because a change of web set memory from "2GiB" to "1GiB"');
  });

  it.each<[Partial<PlacementReport>, string | undefined]>([
    [{ cause: "timeout", message: "other words" }, "time"],
    [{ cause: "disk", message: "other words" }, "disk"],
    [{ message: "it ran into its timeout of 20 s" }, "time"],
    [{ message: "it has written 9 MiB, more than its disk reservation" }, "disk"],
    [{ message: "its health check failed: the command exited with code 1: CUDA out of memory" }, undefined],
    [{ message: "its init failed: the lock ran into its timeout" }, undefined],
  ])("blames a limit only if its node has enforced it: %j", async (state, limit) => {
    const site = await running({}, memory(2));
    await site.fail("web", { ...exited(1), ...state });
    expect(/it needs more (\w+) than it may use/.exec(await site.chain("web"))?.[1]).toBe(limit);
  });

  it("names the commit that brought the change, and undoes it in git", async () => {
    const site = await running();
    site.apply([GitSourceSet.of("fleet", { spec: plainSpec, issue: 0 })]);
    const commit = { id: "3f9c1e5".padEnd(40, "0"), subject: "Tidy up", author: "Ada", signer: null };
    const plan = { count: 1, changes: [], unlisted: 0, notes: [] };
    const applied = GitCommitApplied.of("fleet", { commit, plan, pins: [], deployments: [], workloads: ["web"] });
    site.apply([{ ...applied, commit: { ...commit, id: "a".repeat(40) } }]);
    site.apply([WorkloadDeclared.of("web", { spec: specOf(onA1, typo) }), applied]);
    await site.fail("web", exited(127));
    expect(await site.chain("web")).toMatch(/\nby the commits aaaaaaa\.\.3f9c1e5 "Tidy up" \(git source fleet\)\nundo: git /);
    expect(await site.chain("git/fleet")).toContain("undo: git diff --binary 3f9c1e5 aaaaaaa");
  });

  it("names a restore, whose events are in an earlier entry than its effect", async () => {
    const site = await running();
    const declared = WorkloadDeclared.of("web", { spec: specOf(onA1, typo) });
    site.apply([declared]);
    const entry = site.log?.get(site.world.index) as RecordedEntry;
    const events = [
      RestorePartStaged.of("r1/1", { things: [], events: [declared] }),
      RestoreApplied.of("r1", { things: 1, events: 1, entries: [] }),
    ];
    site.log?.set(entry.index, { ...entry, events });
    await site.fail("web", exited(127));
    expect(await site.chain("web")).toContain("\nby a restore of ops\n");
  });

  it("names its node's full disk, also if that has room again, but not for later crashes", async () => {
    const site = await running();
    site.reportAgent("a1", { warnings: [{ name: "disk-full", why: "almost no free space" }] });
    await site.fail("web", exited(1));
    expect(await site.chain("web")).toMatch(/because the disk of node a1 is full: almost no free space\n\(fault\)$/);
    site.reportAgent("a1");
    expect(await site.chain("web")).toContain("because the disk of node a1 was full");
    await site.pass(30_000);
    await site.fail("web", ...[2, 3, 4, 5].map((restarts) => exited(1, restarts)));
    expect((await site.ask("web")).cause).toBe("unknown");
  });

  it("proves its full folder to be the cause only if the program says that it has no room", async () => {
    const site = await running({}, { volumes });
    site.reportAgent("a1", { volumeUsage: [{ volume: "web.0.data", usedBytes: GiB }] });
    await site.fail("web", exited(1));
    expect(await site.chain("web")).toContain("because most likely volume web.0.data is full");
    expect(await site.chain("web.0.data")).toBe("volume web.0.data is full: it holds 1 GiB of 1 GiB\n(fault)");
    site.keepLines("web", "write: No space left on device");
    expect(await site.chain("web")).toContain("because volume web.0.data is full");
  });

  it.each<Partial<PlacementReport>>([
    { message: "volume web.0.data holds 2 GiB; it starts when there is room" },
    { message: "other words", cause: "no-room" },
  ])("names the volume for which its agent has stopped it, and no release: %j", async (state) => {
    const site = await running({}, { volumes });
    site.reportAgent("a1", { volumeUsage: [{ volume: "web.0.data", usedBytes: 2 * GiB }] });
    await site.fail("web", { ...exited(1), ...state });
    expect(await site.chain("web")).toMatch(/web\.0 on a1 is stopped: .*\nbecause volume web\.0\.data is full: .*\n\(fault\)$/);
  });

  it("is well again a minute after one crash, which the last hour still shows", async () => {
    const site = await running();
    await site.fail("web", exited(1));
    site.keepLines("web", "oops");
    await site.fail("web", { restarts: 1 });
    expect(await site.chain("web")).toBe("web.0 on a1 runs again, but has crashed: exited with code 1\n(unknown)");
    await site.pass(61_000);
    expect(await site.ask("web")).toMatchObject({ cause: "none", coincidences: [{ text: "web.0 failed, by ops" }, {}] });
  });
});

it("a lost volume stays the cause and stays critical, although its node answers", async () => {
  const site = await running({}, { volumes });
  site.apply([VolumeLost.of("web.0.data", {})]);
  const summary = "volume web.0.data is lost: the machine of a1 was deleted";
  expect(await site.chain("web.0.data")).toContain(summary);
  const finding = volumeUnavailable.check(undefined, "web.0.data", site.world, site.clock.now());
  expect(finding).toMatchObject({ summary, next: { command: "aether volume remove web.0.data" } });
  expect(finding).not.toHaveProperty("severity");
});

it("a volume whose backup waits for its store names that store", async () => {
  const site = await running({ backup: policy }, { volumes });
  const job = await ask(site, { kind: "backup" }, "web.0.data");
  await report(site, job, { progress: { step: formatStoreStep("connection refused") } });
  expect(await site.chain("web.0.data")).toContain("in /backups is waiting for the store: connection refused");
  const { waiting } = showJob(site.world, site.world.get(volumeJobs, job)!);
  expect(waiting).toBe("the repository /backups cannot be used: connection refused");
});

describe("a secret", () => {
  it("is the cause if the instance has not worked since it was restarted for it", async () => {
    const site = await running({}, withPassword);
    site.setSecret("db/password");
    await site.order("RestartWorkload", "web");
    await site.fail("web", exited(1));
    expect(await site.chain("web")).toMatch(
      /because the secret db\/password changed\nby ops\nundo: .* --only secret\/db\/password$/,
    );
    expect(JSON.stringify(await site.ask("web"))).not.toContain("SSSS");
  });

  it("is no cause if a value has only moved into it", async () => {
    const site = await running({}, { environment: { MODE: "fast" } });
    const { revision, spec } = site.world.get(workloads, "web")!.row;
    const template = { ...spec.template, environment: { MODE: "${secrets:shop/MODE}" } };
    site.setSecret("shop/MODE");
    site.apply([WorkloadReworded.of("web", { place: revision, template })]);
    await site.pass(120_000);
    await site.fail("web", exited(1));
    expect(await site.chain("web")).not.toContain("the secret");
  });

  it("is the cause if the new instance fails while the one before it, which is not a minute old, still serves", async () => {
    const site = new WhySite();
    site.setSecret("db/password");
    await site.deploy(serviceText(1).replace("= 4", "= 1").replace("RELEASE", 'PASSWORD = "${secrets:db/password}", RELEASE'));
    const changedAt = site.clock.now();
    site.reportOf = ({ row }) => (row.placed.at >= changedAt ? unready("status 500") : {});
    site.setSecret("db/password");
    site.apply([WorkloadRestarted.of("web-r1", {})]);
    await site.pass();
    expect(await site.chain("shop")).toMatch(
      /^shop\/web still runs its earlier instances.*because the secret db\/password changed/s,
    );
  });

  it("is not proven for an instance that has never got the new value, and no suspect once it has worked with it", async () => {
    const site = await running({}, withPassword);
    site.setSecret("db/password");
    await site.fail("web", unready("status 500"));
    expect(await site.ask("web")).toMatchObject({
      cause: "change",
      certainty: "likely",
    });
    site.failing.clear();
    await site.order("RestartWorkload", "web");
    await site.pass(120_000);
    await site.fail("web", exited(1));
    expect((await site.ask("web")).cause).toBe("unknown");
  });

  it.each([
    ["web", "and db was not restarted"],
    ["db", "and db was restarted while this instance was not"],
  ])("that two share names the one which has the other value, after a restart of %s", async (restarted, words) => {
    const site = await running({}, { ...withPassword, uses: ["db"] });
    await site.run("db", {}, withPassword);
    site.setSecret("db/password");
    await site.order("RestartWorkload", restarted);
    await site.fail("web", unready("password authentication failed"));
    expect(await site.chain("web")).toContain(`because the secret db/password changed, ${words}`);
  });

  it("that was removed, or has never existed, is named", async () => {
    const site = await running({}, withPassword);
    site.apply([SecretRemoved.of("db/password", {})]);
    await site.fail("web", { phase: "starting", message: "it waits for its secrets: there is no secret db/password" });
    expect(await site.chain("web")).toContain("because the secret db/password was removed\nby ops");
    site.failing.set("web", { phase: "starting", message: "it waits for its secrets: there is no secret db/pasword" });
    await site.run("web", onA1, { environment: { PASSWORD: "${secrets:db/pasword}" } });
    expect(await site.chain("web")).toContain(
      "because there is no secret db/pasword\nbecause a change of web set environment.PASSWORD",
    );
  });
});

describe("a service that is used", () => {
  it("leads on to its own cause", async () => {
    const site = await running({}, { uses: ["db"] });
    await site.run("db");
    await site.pass(120_000);
    await site.order("StopWorkload", "db");
    expect(await site.chain("web")).toBe(
      "web is ready, but it lacks db, which it uses\nbecause db is stopped\nby ops\nundo: aether workload start db",
    );
    await site.fail("web", unready("refused"));
    expect(await site.chain("web")).toMatch(
      /is not ready: its readiness check failed: refused\nbecause it lacks db, which it uses\nbecause db is stopped/,
    );
  });

  it("is not listed below the proven change of its user, after which it went down", async () => {
    const site = await running({}, { uses: ["db"] });
    await site.run("db");
    await site.run("web", onA1, { ...typo, uses: ["db"] });
    await site.fail("web", exited(127));
    await site.order("StopWorkload", "db");
    const { chain, certainty, coincidences } = await site.ask("web");
    expect([chain[2]?.text, certainty, coincidences]).toEqual([expect.stringContaining("set command"), "proven", []]);
  });

  it("in a circle ends the chain", async () => {
    const site = await running({}, { uses: ["db"] });
    await site.run("db", {}, { uses: ["web"] });
    await site.pass(120_000);
    await site.fail("db", unready("refused"));
    await site.fail("web", unready("refused"));
    expect(await site.chain("web")).toMatch(
      /because it lacks db, which it uses\nbecause db is down.*\nbecause db\.0 .*\n\(unknown\)$/,
    );
  });
});

describe("an instance without a node", () => {
  it("is traced to the change that needs more room", async () => {
    const site = await running();
    await site.run("web", onA1, memory(64));
    expect(await site.chain("web")).toMatch(
      /no node takes an instance: .*short by.*\nbecause a change of web set memory from "128MiB" to "64GiB"/,
    );
  });

  it("is traced to more replicas, of which some were placed", async () => {
    const site = await running({}, memory(4));
    await site.run("web", { ...onA1, replicas: 3 }, memory(4));
    expect(await site.chain("web")).toMatch(/^web is degraded: 2 of 3 .*set replicas from 1 to 3/s);
  });

  it("is traced to the drain of its only node, also if it was created later", async () => {
    const site = new WhySite();
    await site.order("DrainAgent", "a1", { reason: "firmware" });
    await site.run("web", onA1);
    expect(await site.chain("web")).toMatch(
      /because node a1 is being drained: "firmware"\nby ops\nundo: aether node undrain a1$/,
    );
  });

  it("is traced to the loss of its node, whose own cause the log cannot know", async () => {
    const site = await running({}, { volumes });
    await site.contact("a1", "lost");
    for (const thing of ["web", "web.0", "web.0.data", "a1"])
      expect(await site.chain(thing)).toMatch(/node a1 is lost: .*the cluster cannot tell which\n\(fault\)$/);
  });

  it("is traced to a label that its node has lost", async () => {
    const site = new WhySite();
    const label = (labels: Record<string, string>) =>
      site.apply([AgentLabelled.of("a1", { profile: { ...defaultProfile, labels } })]);
    label({ disk: "ssd" });
    await site.run("web", { constraints: { ...specOf().constraints, labels: { disk: "ssd" } } });
    await site.order("StopWorkload", "web");
    label({});
    await site.order("StartWorkload", "web");
    expect(await site.chain("web")).toMatch(/because a change of node a1 set its labels.*--only agent\/a1$/s);
  });

  it("names who has its port", async () => {
    const ports = [{ name: "http", protocol: "http", host: 8080 }] as const;
    const site = await running({}, { ports });
    await site.run("blog", onA1, { ports });
    expect(await site.chain("blog")).toContain("because web has port 8080 too");
  });

  it("that is not wanted says who has ordered that", async () => {
    const site = await running({ replicas: 2 });
    await site.run("web", { ...onA1, replicas: 0 });
    expect(await site.chain("web")).toMatch(/^web has no instances\n.*\nby ops\nundo: aether workload scale web --instances 2$/);
    await site.order("RemoveWorkload", "web");
    expect(await site.chain("web")).toBe("web is removed\nby ops\nundo: aether workload recover web");
  });
});

describe("the log", () => {
  it("proves nothing where it is compacted, and the answer says from where it was read", async () => {
    const site = await running();
    await site.run("web", onA1, typo);
    site.first = site.world.index + 1;
    await site.fail("web", exited(127));
    expect(await site.ask("web")).toMatchObject({ cause: "unknown", undo: null, readFrom: { index: site.first } });
  });

  it("is read only so far back", async () => {
    const site = await running();
    site.world.apply([], { index: 1_000_000 });
    await site.fail("web", exited(1));
    expect((await site.ask("web")).cause).toBe("unknown");
    expect(site.pages).toBeLessThanOrEqual(4 * 400);
  });
});

describe("a tenant's people", () => {
  const dev = { name: "dev@acme", role: "viewer" } as const;
  async function rented(): Promise<WhySite> {
    const site = await running();
    site.must("SetTenant", "acme", { tenant: { quota: { memoryBytes: GiB }, vlan: null } });
    await site.run("own", { ...onA1, tenant: "acme" }, { uses: ["web"] });
    await site.pass(120_000);
    return site;
  }

  it("find nothing of others", async () => {
    const site = await rented();
    for (const thing of ["web", "web.0", "web._app", "workload/web", "a1", "node/a1"])
      await expect(site.ask(thing, dev)).rejects.toThrow("not_found");
  });

  it("learn that a node is drained, but not by whom or why", async () => {
    const site = await rented();
    await site.order("StopWorkload", "own");
    await site.order("DrainAgent", "a1", { reason: "for Globex" });
    await site.order("StartWorkload", "own");
    expect(await site.chain("own", operator)).toContain("Globex");
    const answer = await site.ask("own", dev);
    expect(answer).toMatchObject({ undo: null, next: "ask an operator of the cluster" });
    expect(answer.chain.at(-1)?.text).toBe("node a1 is being drained");
    expect(JSON.stringify(answer)).not.toMatch(/Globex|was drained/);
  });

  it("learn that another's service does not answer, and not why", async () => {
    const site = await rented();
    await site.run("web", onA1, typo);
    await site.fail("web", exited(127));
    await site.fail("own", unready("refused"));
    const answer = await site.ask("own", dev);
    expect(answer.chain.at(-1)?.text).toBe("web does not answer, or does not exist");
    expect(JSON.stringify(answer)).not.toMatch(/sleeep|127/);
  });

  it("get no command that they may not run", async () => {
    const site = await rented();
    await site.run("own", { ...onA1, tenant: "acme" }, { resources: { cpuMillis: 100, memoryBytes: 64 * MiB, diskBytes: 0 } });
    await site.fail("own", exited(1));
    expect(await site.ask("own", dev)).toMatchObject({ cause: "change", undo: null, next: "run its earlier file again" });
  });
});
