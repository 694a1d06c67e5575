import { agentFeatureLevel as level } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { volumeBackupBlocked } from "@aether/core/internal/storage/backup/blocked";
import { showSets } from "@aether/core/internal/storage/backup/sets/routes";
import { formatLockStep } from "@aether/core/internal/storage/job/waits";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { describe, expect, it } from "vitest";
import type { Market } from "../../workloads/scheduler/testing/market.ts";
import { ask, id, refusal, report, restore, running, shown } from "./testing/job-market.ts";
import { backedUpBlog, lastJob } from "./testing/sites.ts";

async function restoringWithoutA1(what: string) {
  const site = await backedUpBlog();
  await site.contact("a1", "lost");
  const backup = showSets(site.world, { application: "blog" }).backups[0]?.id;
  await (what === "a volume" ? ask(site, restore) : site.order("RestoreApplication", "blog", { backup }));
  await site.pass(6_000);
  return { site, job: lastJob(site) };
}

describe.for(["a volume", "an application"])("the restore of %s whose node is dead", (what) => {
  it("ends when the node returns before the swap", async () => {
    const { site, job } = await restoringWithoutA1(what);
    await report(site, job, { staged: true });
    await site.contact("a1", "reachable");
    await site.pass(5_000);
    expect(shown(site, job).outcome.fault).toContain("a1 has returned");
    expect(site.where("db")).toEqual(["a1 running"]);
  });

  it("ends also if the node's first word is that its instance has stopped", async () => {
    const { site, job } = await restoringWithoutA1(what);
    await report(site, job, { staged: true });
    const instance = site.world.by(placements, "workload", "db")[0]!;
    site.receipt("a1", "ReportPlacement", instance.id, { ...instance.row.report?.state, phase: "stopped" });
    await site.pass();
    expect(shown(site, job).outcome.fault).toContain("a1 has returned");
  });
});

describe("a restore that a person has agreed to while its node was dead", () => {
  const plannedVolumes = [{ volume: id, staysOn: "a1" }];

  it.for(["a volume", "an application"])("is refused for %s if the node has returned before the request", async (what) => {
    const site = await backedUpBlog();
    const backup = showSets(site.world, { application: "blog" }).backups[0]?.id;
    const request = (): string =>
      what === "a volume"
        ? refusal(site, "RequestVolumeJob", id, { task: restore, plannedVolumes })
        : refusal(site, "RestoreApplication", "blog", { backup, plannedVolumes });
    expect(request()).toBe("conflict: blog/db.0.data is available again, and its data may be newer; nothing was replaced");
    await site.contact("a1", "lost");
    expect(request()).toBe("ok");
  });

  it.for([{ node: "a1" }, { path: "/notes" }])("goes on if it has asked for that node or its data: %o", async (wish) => {
    expect(refusal(await backedUpBlog(), "RequestVolumeJob", id, { task: { ...restore, ...wish }, plannedVolumes })).toBe("ok");
  });
});

it.for([
  { hostName: "host-a2", deadHosts: ["host-a1"] },
  { hostName: "host-a1", deadHosts: undefined },
])("a job on $hostName learns by a fence that these hosts are dead: $deadHosts", async ({ hostName, deadHosts }) => {
  const { site, job } = await restoringWithoutA1("a volume");
  site.reportAgent("a2", { level, hostName });
  const named = () => site.world.get(volumeJobs, job)?.row.order?.deadHosts?.map(({ name }) => name);
  expect(named()).toBeUndefined();
  await site.order("ConfirmFence", "a1", { because: "unplugged" });
  expect(named()).toEqual(deadHosts);
});

describe("a host that was confirmed off, and whose node has a new host", () => {
  async function replaceA2(newName: string, { isConfirmed = true } = {}) {
    const site = await running({}, {}, level);
    for (const node of ["a1", "a2"]) site.reportAgent(node, { level, hostName: `host-${node}` });
    await site.contact("a2", "lost");
    if (isConfirmed) await site.order("ConfirmFence", "a2", { because: "unplugged" });
    await site.order("RevokeAgent", "a2", {});
    site.join("a2");
    site.reportAgent("a2", { level, hostName: newName });
    await site.pass(2_000);
    return site;
  }
  async function listNamed(site: Market) {
    const job = await ask(site, { kind: "backup" });
    await site.pass(2_000);
    return site.world.get(volumeJobs, job)!.row.order!.deadHosts?.map(({ name }) => name);
  }

  it("is named to a later backup", async () => {
    expect(await listNamed(await replaceA2("delta"))).toEqual(["host-a2"]);
  });

  it("is not named if the new host has its name", async () => {
    expect(await listNamed(await replaceA2("host-a2"))).toBeUndefined();
  });

  it("is not named without the confirmation", async () => {
    expect(await listNamed(await replaceA2("delta", { isConfirmed: false }))).toBeUndefined();
  });
});

it("a backup that waits for a lock is a finding, whose remedy is the fence of the lock's silent node", async () => {
  const site = await running({}, {}, level);
  site.reportAgent("a2", { level, hostName: "beta" });
  const job = await ask(site, { kind: "backup" });
  const check = () => volumeBackupBlocked.check(undefined, id, site.world, site.clock.now());
  expect(check()).toBeNull();
  const step = formatLockStep("beta", Date.parse("2027-01-03T07:04:10Z"));
  expect(step).toBe("waiting for a lock of beta (if that host is dead, until 07:05 UTC)");
  await report(site, job, { progress: { step } });
  expect(check()).toMatchObject({ next: { command: `aether volume job list ${id}` } });
  await site.contact("a2", "lost");
  expect(check()).toMatchObject({
    summary: "the backup of volume db.0.data waits for a lock of the host beta in its repository",
    next: { command: "aether fence confirm a2 --reason TEXT" },
  });
  await report(site, job, { progress: { step: "backing up" } });
  expect(check()).toBeNull();
});

it("no host counts as dead while a living agent does not tell its host's name", async () => {
  const { site, job } = await restoringWithoutA1("a volume");
  site.reportAgent("edge", { level: 8 });
  await site.order("ConfirmFence", "a1", { because: "unplugged" });
  expect(site.world.get(volumeJobs, job)?.row.order).not.toHaveProperty("deadHosts");
});

it("only data that a node has reported can be reclaimed", async () => {
  const task = { kind: "reclaim", node: "a2", time: "20261231T054220.000Z" };
  expect(refusal(await backedUpBlog(), "RequestVolumeJob", id, { task })).toContain("a2 has set no such data");
});
