/** What the cluster does for the files that an instance has outside volumes: a container's, and a root disk that is no volume. */
import { AgentDrained, AgentEvacuated } from "@aether/core/internal/cluster/agent/events";
import { levelFor } from "@aether/core/internal/kernel/features";
import { imageUploaded, localVolume, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { findStakesOfDisk } from "@aether/core/internal/storage/consent/volume";
import { keptFilesOf, placements } from "@aether/core/internal/workloads/placement/state";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { serviceText, siteAtLevel } from "../../delivery/deployments/testing/site.ts";
import { Market } from "./testing/market.ts";
import { memberOf } from "@aether/core/internal/testing/rules-bench";

const level = levelFor("keptRootDisks");
const reference = `registry.example/web@sha256:${"a".repeat(64)}`;
const container: Partial<Template> = { kind: "container", command: [], image: { reference } };
const otherImage = { digest: `sha256:${"b".repeat(64)}`, name: "new.qcow2" };
const changed = { environment: { CHANGED: "yes" } };

/** pc runs on a2, and a1 would win any auction. */
async function site(template: Partial<Template>, spec: Partial<WorkloadSpec> = {}): Promise<Market> {
  const m = new Market();
  m.apply([imageUploaded, { ...imageUploaded, id: otherImage.digest }]);
  m.reportsOwnFiles = true;
  m.join("a2");
  await m.run("pc", spec, template);
  m.join("a1", { memoryBytes: { total: 100 * GiB, outside: 0 } });
  return m;
}

const listPlacements = (m: Market, workload = "pc") =>
  m.world.by(placements, "workload", workload).toSorted((a, b) => a.row.serial - b.row.serial);
const listKept = (m: Market) => listPlacements(m).flatMap(({ id, row }) => (row.ended !== null && keptFilesOf(row) ? id : []));
const inheritance = (m: Market) => listPlacements(m).at(-1)?.row.takesFilesOf;

function refusalOf(m: Market, type: string, fields: object): string {
  const answer = m.try({ type, id: "pc", ...fields });
  return answer.ok ? "accepted" : answer.rejection.message;
}

describe.each([
  ["a container", container],
  ["a machine whose root disk is no volume", machineTemplate],
])("%s", (_title, template) => {
  it("starts on its node with its files after a stop", async () => {
    const m = await site(template);
    await m.order("StopWorkload", "pc");
    const kept = listKept(m);
    expect(kept).toHaveLength(1);
    await m.order("StartWorkload", "pc");
    expect([m.where("pc"), inheritance(m), listKept(m)]).toEqual([["a2 running"], kept, []]);
  });

  it("has its files after many refused starts", async () => {
    const m = await site(template, { constraints: { ...specOf().constraints, nodes: ["a2"] } });
    await m.order("StopWorkload", "pc");
    const [first] = listKept(m);
    m.box("a2").reports = { phase: "refused" };
    await m.order("StartWorkload", "pc");
    await m.pass(240_000);
    m.box("a2").reports = {};
    await m.pass(600_000);
    expect(m.won.length).toBeGreaterThan(5);
    expect(inheritance(m)).toHaveLength(4);
    expect([m.where("pc"), inheritance(m)?.at(-1)]).toEqual([["a2 running"], first]);
  });
});

describe("a container's files are deleted", () => {
  it("when its spec changes", async () => {
    const m = await site(container);
    await m.run("pc", {}, { ...container, ...changed });
    expect([listPlacements(m).length, inheritance(m), listKept(m)]).toEqual([2, undefined, []]);
  });

  it("when it is removed", async () => {
    const m = await site(container);
    await m.order("RemoveWorkload", "pc");
    expect(listKept(m)).toEqual([]);
  });

  it("when it has run on another node", async () => {
    const m = await site(container);
    await m.order("StopWorkload", "pc");
    await m.contact("a2", "lost");
    await m.order("StartWorkload", "pc");
    expect([m.where("pc"), inheritance(m), listKept(m)]).toEqual([["a1 running"], undefined, []]);
  });
});

it("the only container of a service restarts in place, where its files are", async () => {
  const m = siteAtLevel(level);
  m.reportsOwnFiles = true;
  await m.deploy(serviceText(1, `image = "${reference}"`).replace("instances = 4", "instances = 1"));
  await m.order("RestartService", "web");
  await m.pass(30_000);
  expect(listPlacements(m, "web-r1").map(({ row }) => [row.run, row.ended])).toEqual([[2, null]]);
});

describe("a root disk that is no volume", () => {
  it("lasts over an update, and becomes the new volume at /", async () => {
    const m = await site(machineTemplate);
    for (const change of [changed, { volumes: [{ ...localVolume, path: "/" }] }]) {
      const before = listPlacements(m).at(-1)?.id;
      await m.run("pc", {}, { ...machineTemplate, ...change });
      expect([m.where("pc"), inheritance(m)]).toEqual([["a2 running"], [before]]);
    }
  });

  it("waits for its node through a drain", async () => {
    const m = await site(machineTemplate, { onDrain: "stop" });
    await m.order("DrainAgent", "a2");
    const kept = listKept(m);
    expect([kept.length, m.why("pc")]).toEqual([1, [expect.stringContaining("the root disk of pc.0 is on a2")]]);
    await m.order("UndrainAgent", "a2");
    await m.pass(60_000);
    expect([m.where("pc"), inheritance(m)]).toEqual([["a2 running"], kept]);
  });

  it("waits for a lost node until the file calls it temporary", async () => {
    const m = await site(machineTemplate);
    await m.contact("a2", "lost");
    expect(listPlacements(m)).toHaveLength(1);
    expect(findStakesOfDisk(m.world, "a2").volumes).toMatchObject([{ volume: "pc.0.root", needsConsent: true }]);
    await m.run("pc", { rootDisk: "temporary" }, machineTemplate);
    expect(m.where("pc")).toContain("a1 running");
  });

  it("outlasts a lower number of instances and a removal, and is purged only with the volumes", async () => {
    const m = await site(machineTemplate);
    await m.run("pc", { replicas: 0 }, machineTemplate);
    await m.order("RemoveWorkload", "pc");
    m.logTime = 40 * 86_400_000;
    m.must("ReconcileWorkload", "pc", {}, memberOf("n1"));
    expect(m.events("WorkloadRetained")).toHaveLength(1);
    expect(m.show("pc").rootDisks).toEqual([{ instance: "pc.0", node: "a2" }]);
    expect(refusalOf(m, "RemoveWorkload", { purge: true })).toBe("workload pc has root disks");
    await m.order("RemoveWorkload", "pc", { purge: true, volumes: true });
    expect(listPlacements(m)).toEqual([]);
  });

  it("is data at stake when the workload is no machine any more", async () => {
    const m = await site(machineTemplate);
    expect(refusalOf(m, "DeclareWorkload", { spec: specOf() })).toMatch(/^data is at stake: volume pc.0.root is deleted/);
    expect(refusalOf(m, "DeclareWorkload", { spec: specOf(), confirmVolumes: ["pc.0.root"] })).toBe("accepted");
  });

  it("is data at stake when its service gets a new release, or is removed", async () => {
    const m = siteAtLevel(level);
    m.reportsOwnFiles = true;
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
    const atStake = /data is at stake: volume web-r1.0.root is deleted \(1 GiB on a\d, no backup/;
    expect(m.refusal(deployment(2))).toMatch(atStake);
    expect(m.refusal({ type: "RemoveService", id: "web" })).toMatch(atStake);
    expect(m.refusal({ ...deployment(2), confirmVolumes: ["web-r1.0.root"] })).toBe("accepted");

    await m.pass(3_600_000);
    m.logTime = 40 * 86_400_000;
    m.must("ReconcileWorkload", "web-r1", {}, memberOf("n1"));
    await m.pass();
    expect(listPlacements(m, "web-r1")).toEqual([]);
  });

  it("is data at stake when a volume that has data takes its place", async () => {
    const m = await site({ ...machineTemplate, volumes: [localVolume] });
    const spec = specOf({}, { ...machineTemplate, volumes: [{ ...localVolume, path: "/" }] });
    expect(refusalOf(m, "DeclareWorkload", { spec })).toMatch(/^data is at stake: volume pc.0.root is deleted/);
  });

  it("is data at stake when its agent is revoked", async () => {
    const m = await site(machineTemplate);
    expect(refusalOf(m, "RevokeAgent", { id: "a2" })).toMatch(/^data is at stake: volume pc.0.root is deleted/);
    expect(refusalOf(m, "RevokeAgent", { id: "a2", confirmVolumes: ["pc.0.root"] })).toBe("accepted");
  });

  it("keeps its drained node from leaving the cluster", async () => {
    const m = await site(machineTemplate, { onDrain: "stop" });
    await m.order("DrainAgent", "a2");
    m.apply([AgentEvacuated.of("a2", {}), AgentDrained.of("a2", {})]);
    expect(refusalOf(m, "ShutDownAgent", { id: "a2" })).toBe("node a2 has the root disk of pc.0");
    await m.run("pc", { rootDisk: "temporary" }, machineTemplate);
    expect(refusalOf(m, "ShutDownAgent", { id: "a2" })).toBe("accepted");
  });

  it("is not left behind by a cold migration of the machine's volume", async () => {
    const m = await site({ ...machineTemplate, volumes: [localVolume] });
    for (const node of ["a1", "a2"]) m.reportAgent(node, { level });
    const request = { id: "0000000a", volume: "pc.0.data", to: "a1", cold: true };
    expect(refusalOf(m, "MigrateVolume", request)).toBe("the root disk of pc.0 is no volume, and would stay on a2");
  });

  it("is discarded if it is temporary", async () => {
    const m = await site(machineTemplate, { rootDisk: "temporary" });
    await m.run("pc", { rootDisk: "temporary" }, { ...machineTemplate, image: otherImage });
    expect([listPlacements(m).length, inheritance(m), listKept(m)]).toEqual([2, undefined, []]);
  });
});

describe("another image", () => {
  const rootNamed = (name: string) => ({ ...machineTemplate, volumes: [{ ...localVolume, name, path: "/" }] });

  it.each([machineTemplate, rootNamed("root")])("is refused for a root disk that lasts", async (template) => {
    const m = await site(template);
    const spec = specOf({}, { ...template, image: otherImage });
    expect(refusalOf(m, "DeclareWorkload", { spec })).toMatch(/keeps its data, so it cannot get another image/);
  });

  it("begins a disk of another name, with consent to leave the old one", async () => {
    const m = await site(rootNamed("root"));
    const spec = specOf({}, { ...rootNamed("second"), image: otherImage });
    expect(refusalOf(m, "DeclareWorkload", { spec })).toMatch(/volume pc.0.root is left unused/);
    expect(refusalOf(m, "DeclareWorkload", { spec, confirmVolumes: ["pc.0.root"] })).toBe("accepted");
  });
});
