/** A root disk that is no volume, while the cluster or the machine's agent is too old to keep it from one placement to the next. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { levelFor } from "@aether/core/internal/kernel/features";
import { imageUploaded, localVolume, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { findStakesOfDisk } from "@aether/core/internal/storage/consent/volume";
import { placements } from "@aether/core/internal/workloads/placement/state";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { AgentDrainStarted } from "@aether/core/internal/cluster/agent/events";
import { WorkloadRestarted } from "@aether/core/internal/workloads/workload/events";
import { keptByRestore } from "@aether/core/internal/storage/backup/testing/kept-data";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { describe, expect, it } from "vitest";
import { serviceText, siteAtLevel } from "../../delivery/deployments/testing/site.ts";
import { Market, memory } from "./testing/market.ts";

const level = levelFor("keptRootDisks");
const earlierLevel = levelFor("keptRootDisks") - 1;
const changed = { ...machineTemplate, environment: { CHANGED: "yes" } };
const finalize = "aether cluster upgrade --finalize";
const isRefused = expect.stringMatching(/^conflict: .*root disk of pc.0 .*aether cluster upgrade --finalize/);

const listPlacements = (m: Market, workload = "pc") =>
  m.world.by(placements, "workload", workload).map(({ id, row }) => [id, row.stop]);

function answerTo(m: Market, type: string, id: string, fields: object = {}): string {
  const answer = m.try({ type, id, ...fields });
  return answer.ok ? "accepted" : `${answer.rejection.reason}: ${answer.rejection.message}; ${answer.rejection.hint}`;
}

describe.each([
  ["before the upgrade is finalized", earlierLevel, level],
  ["under an agent of the earlier release", level, earlierLevel],
])("%s", (_title, clusterLevel, agentLevel) => {
  /** pc runs on a2, and a1 is free. */
  async function site(spec: Partial<WorkloadSpec> = {}, template: Partial<Template> = machineTemplate): Promise<Market> {
    const m = new Market();
    m.apply([FeatureLevelRaised.of("home", { from: 1, level: clusterLevel }), imageUploaded]);
    m.join("a2");
    await m.run("pc", spec, template);
    m.join("a1");
    for (const node of ["a1", "a2"]) m.reportAgent(node, { level: agentLevel });
    return m;
  }

  it.each([
    ["StopWorkload", "pc"],
    ["StopWorkloadInstance", "pc.0"],
    ["RemoveWorkload", "pc"],
    ["DrainAgent", "a2"],
  ])("%s is refused", async (type, id) => {
    expect(answerTo(await site({ onDrain: "stop" }), type, id)).toEqual(isRefused);
  });

  it.each([
    ["an update", specOf({}, changed)],
    ["a lower number of instances", specOf({ replicas: 0 }, machineTemplate)],
  ])("%s needs consent", async (_change, spec) => {
    const m = await site();
    const refusal = answerTo(m, "DeclareWorkload", "pc", { spec });
    expect(refusal).toMatch(/^conflict: data is at stake: volume pc.0.root is deleted .*--confirm-volume pc.0.root/);
    expect(refusal).toContain(finalize);
    expect(answerTo(m, "DeclareWorkload", "pc", { spec, confirmVolumes: ["pc.0.root"] })).toBe("accepted");
  });

  it("what leaves the disk alone is accepted", async () => {
    const m = await site();
    const before = listPlacements(m);
    await m.order("RestartWorkload", "pc");
    await m.order("DrainAgent", "a1");
    await m.run("pc", { priority: 7 }, machineTemplate);
    expect(listPlacements(m)).toEqual(before);
  });

  it("a restart does not bring the change that waits for it", async () => {
    const m = await site();
    const before = listPlacements(m);
    await m.order("DeclareWorkload", "pc", { spec: specOf({}, changed), atNextRestart: true, confirmVolumes: ["pc.0.root"] });
    expect(answerTo(m, "RestartWorkload", "pc")).toEqual(isRefused);
    // As a changed secret does.
    m.apply([WorkloadRestarted.of("pc", {})]);
    await m.pass(60_000);
    expect([listPlacements(m), m.events("PlacementRestartOrdered").length]).toEqual([before, 1]);
  });

  it("a drain that an operation begins waits, and says for what", async () => {
    const m = await site({ onDrain: "stop" });
    const before = listPlacements(m);
    m.apply([AgentDrainStarted.of("a2", { reason: "reboot", evacuates: true })]);
    await m.pass(600_000);
    expect([listPlacements(m), m.why("pc")]).toEqual([before, [expect.stringContaining(finalize)]]);
  });

  it("the machine is not preempted", async () => {
    const constraints = { ...specOf().constraints, nodes: ["a2"] };
    const m = await site({ priority: 0, constraints }, { ...machineTemplate, ...memory(6) });
    const before = listPlacements(m);
    await m.order("SetPool", "default", { pool: { ...defaultPool, preemption: true } });
    await m.run("urgent", { priority: 100, constraints }, memory(6));
    await m.pass(60_000);
    expect(listPlacements(m)).toEqual(before);
  });

  it("a cold migration or a rollback of its volume is refused", async () => {
    const m = await site({}, { ...machineTemplate, volumes: [localVolume] });
    expect(answerTo(m, "MigrateVolume", "0000000a", { volume: "pc.0.data", to: "a1", cold: true })).toEqual(isRefused);
    m.apply([keptByRestore("pc.0.data", "a2")]);
    const task = { kind: "rollback", name: "before-restore-0000000a" };
    expect(answerTo(m, "RequestVolumeJob", "pc.0.data", { task })).toEqual(isRefused);
  });

  it("the disk is at stake with its node, and is purged only with the volumes", async () => {
    const m = await site();
    expect(findStakesOfDisk(m.world, "a2").volumes).toMatchObject([{ volume: "pc.0.root", needsConsent: true }]);
    expect(answerTo(m, "RemoveWorkload", "pc", { purge: true })).toContain("workload pc has root disks");
    expect(answerTo(m, "RemoveWorkload", "pc", { purge: true, volumes: true })).toBe("accepted");
  });

  it("a service restarts in place, is not stopped, and gets a new release only with consent", async () => {
    const m = siteAtLevel(clusterLevel);
    for (const node of ["a1", "a2"]) m.reportAgent(node, { level: agentLevel });
    m.apply([imageUploaded]);
    m.box("edge").lacks = { qemu: "it only routes" };
    const deployment = (release: number) => {
      const command = m.command(serviceText(release).replace("instances = 4", "instances = 1"));
      const [service] = command["services"] as readonly [{ readonly content: { readonly spec: WorkloadSpec } }];
      const { content } = service;
      const spec = { ...content.spec, template: { ...content.spec.template, ...machineTemplate } };
      return { ...command, services: [{ ...service, content: { ...content, spec } }] };
    };
    expect(m.refusal(deployment(1))).toBe("accepted");
    await m.pass(12_000);
    const before = listPlacements(m, "web-r1");
    await m.order("RestartService", "web");
    await m.pass(60_000);
    expect(listPlacements(m, "web-r1")).toEqual(before);
    expect(answerTo(m, "StopService", "web")).toContain(finalize);
    expect(m.refusal(deployment(2))).toContain("data is at stake: volume web-r1.0.root is deleted");
  });
});

it("a stop is accepted once the cluster and the agent keep the disk, or the disk is temporary", async () => {
  const m = new Market("a2");
  m.apply([FeatureLevelRaised.of("home", { from: 1, level }), imageUploaded]);
  await m.run("pc", {}, machineTemplate);
  await m.run("scratch", { rootDisk: "temporary" }, machineTemplate);
  expect(answerTo(m, "StopWorkload", "scratch")).toBe("accepted");
  m.reportAgent("a2", { level });
  expect(answerTo(m, "StopWorkload", "pc")).toBe("accepted");
});
