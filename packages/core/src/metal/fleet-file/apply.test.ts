/** The rules of applying, and what backups, artifacts and workloads have to do with declared objects. */
import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, it } from "vitest";
import { DeployApplication } from "../../delivery/application/commands.ts";
import { DeleteArtifact } from "../../workloads/artifact/commands.ts";
import { enrollmentRules, installProfiles } from "../objects/state.ts";
import { anInventory } from "../hardware/testing/inventories.ts";
import { MachineRestored } from "../machine/events.ts";
import { samples as placementSamples } from "../../workloads/placement/testing/samples.ts";
import { RemovePool } from "../../workloads/pool/commands.ts";
import { defaultPool, pools } from "../../workloads/pool/state.ts";
import { registry } from "../../registry.ts";
import { releaseOf, rolloutOf } from "../../delivery/release/testing/releases.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { DeclareWorkload } from "../../workloads/workload/commands.ts";
import { disruptedWorkloads } from "../../workloads/workload/restore-impact.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { ApplyFleet } from "./commands.ts";
import { readFleetSpec } from "./kinds.ts";
import { planFleet } from "./plan.ts";
import { machinesUsing } from "./references.ts";
import { addArtifact, applyText, fleetIn } from "./testing/files.ts";
import { exportFleet } from "./write.ts";

const example = readFileSync(new URL("../../../../../fixtures/fleet/lab.toml", import.meta.url), "utf8");
let bench: RulesBench;
let digest: string;
const plan = (text: string, prune = false) => planFleet(bench.world, fleetIn(text), prune);
const faults = (text: string, prune = false) => plan(text, prune).faults.map(({ message }) => message);

beforeEach(() => {
  bench = readyCluster(1);
  digest = addArtifact(bench, "debian", "12", "a");
  applyText(bench, example);
});

describe("applying", () => {
  it("is one entry, after which the file and its export plan nothing", () => {
    expect(
      bench.entries
        .at(-1)
        ?.map(({ type }) => type)
        .slice(10),
    ).toEqual(["ServicePolicyDeclared"]);
    expect(bench.world.get(pools, "batch")?.row).toEqual({ ...defaultPool, cpuOvercommit: 2 });
    for (const text of [example, exportFleet(readFleetSpec(bench.world), "toml")])
      expect(plan(text, true)).toMatchObject({ changes: [], warnings: [] });
  });

  it("is refused when the cluster or the objects are not those of the revision", () => {
    const { revision } = plan("[classes.a]");
    const apply = (text: string) => bench.outcome(ApplyFleet.of("fleet", { objects: fleetIn(text), prune: false, revision }));
    expect(apply("[classes.b]")).toBe("stale");
    applyText(bench, "[pools.batch]");
    expect(apply("[classes.a]")).toBe("stale");
  });

  it("is refused when a node has joined since the review that would have to give up its work", () => {
    const idle = "[classes.default]\nruns_workloads = false";
    const { revision } = plan(idle);
    const hash = "1".repeat(64);
    bench.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash, name: "a" });
    bench.try({ type: "JoinAgent", id: "a", hash, key: hash, address: "192.0.2.7" }, memberOf("n1"));
    expect(plan(idle).warnings).toEqual(["workloads must leave nodes whose class runs none: a"]);
    expect(bench.outcome(ApplyFleet.of("fleet", { objects: fleetIn(idle), prune: false, revision }))).toBe("stale");

    bench.world.apply([{ ...placementSamples[0]!, node: "a" }]);
    const restored = { noun: "class", id: "default", wanted: { spec: fleetIn(idle).classes?.["default"] } };
    expect(disruptedWorkloads(bench.world, [restored])).toEqual([{ name: "web", effect: "moved" }]);
  });

  it("changes nothing when one object is wrong", () => {
    expect(applyText(bench, '[classes.a]\n[classes.b]\nprofile = "debain"')).toMatchObject({ hint: "did you mean debian?" });
  });

  it("removes only when asked, and nothing that another object names", () => {
    expect(plan("[classes.a]")).toMatchObject({ changes: [{ name: "a" }], unlisted: 11 });
    expect(plan("[classes.a]", true).warnings).toEqual([expect.stringMatching(/^this removes network lab, .* and 6 more$/)]);
    expect(faults(example.replace("[pools.batch]", "[pools.x]"), true)).toEqual([
      "enrollment-rule large names pool batch, which is not declared",
    ]);
  });

  it("takes from no machine its class, pool or address", () => {
    const { identity } = anInventory(7);
    const assignment = {
      node: "worker-1",
      class: "worker",
      pool: "batch",
      labels: {},
      failureDomain: null,
      address: "10.0.100.100",
      source: "rule",
      rule: "lab",
    } as const;
    const serving = { assignment, agentKey: "ab".repeat(32), system: null, systemDisk: null };
    bench.world.apply([MachineRestored.of("m-00000007", { identity, retired: false, serving })]);
    expect(faults("[classes]", true)).toEqual(
      ["class worker", "pool batch"].map((what) => `${what} cannot be removed: a machine uses it`),
    );
    expect(machinesUsing(bench.world, readFleetSpec(bench.world), "diskPolicies", "ssd")).toBe(1);
    const fixed = (serial: string) => faults(`[nodes.b]\nclass = "worker"\nserial = "${serial}"\naddress = "10.0.100.100"`);
    expect([fixed("LAB-7"), fixed("LAB-8")]).toEqual([[], ["10.0.100.100 is the address of worker-1"]]);
  });

  it("is not blocked by a pool that was removed by hand", () => {
    bench.try(RemovePool.of("batch", {}));
    expect(faults(exportFleet(readFleetSpec(bench.world), "toml"), true)).toEqual([]);
  });

  it.each([
    ['[nodes.b]\nclass = "worker"\nserial = "lab-1"', "have the same serial"],
    ['[nodes.z]\nclass = "worker"\nserial = "lab-1"\nmac = "52:54:00:00:00:09"', "have the same serial"],
    ['[nodes.b]\nclass = "worker"\nserial = "B"\naddress = "10.0.100.2"', "have the same address"],
    ['[nodes.b]\nclass = "worker"\nserial = "B"\naddress = "10.0.100.1"', "it is no free address of 10.0.100.0/24"],
    [`[rules.r]\nclass = "worker"\n${Array.from({ length: 63 }, (_, at) => `labels.k${at} = ""`).join("\n")}`, "too many labels"],
    ["[networks.lab]", "gateway cannot have 10.0.100.2: class gateway has no static network"],
    [
      `[profiles.p]\nsystem = { driver = "image", artifact = "debian", digest = "sha256:${"b".repeat(64)}" }`,
      "debian with this digest",
    ],
    [
      '[disk_policies.d]\nlayout.root = "9GiB"\n[profiles.p]\ndisk_policy = "d"\n' +
        'system = { driver = "image", artifact = "debian", contents = "cloud-init" }',
      "its own partitions",
    ],
    [Array.from({ length: 100 }, (_, at) => `[classes.c${at}]`).join("\n"), "at most 100 classes"],
    [
      Array.from(
        { length: 126 },
        (_, at) => `[rules.r${at}]\nclass = "worker"\nmatch.disks = [${'{ size = 1, model = "a" },'.repeat(4)}]`,
      ).join("\n"),
      "1008 conditions",
    ],
    [
      Array.from(
        { length: 50 },
        (_, at) =>
          `[profiles.p${at}]\nsystem = { driver = "image", artifact = "debian" }\nssh_keys = [${`"ssh-rsa ${"A".repeat(2_000)}",`.repeat(10)}]`,
      ).join("\n"),
      "a cluster holds 900000",
    ],
  ])("finds what only the cluster can tell %#", (text, fault) => {
    expect(faults(text)).toEqual([expect.stringContaining(fault)]);
  });

  it("records the consent of whoever changes what an automatic rule wipes", () => {
    const ada = { name: "ada", role: "operator" } as const;
    const wider = '[disk_policies.ssd]\nwipe.others = "erase"';
    applyText(bench, example.replace("vlan = 100", "vlan = 101"), false, ada);
    expect(bench.world.get(enrollmentRules, "lab")?.row.appliedBy).toBe("operator:ops");
    expect(plan(wider).warnings).toEqual([expect.stringMatching(/^you consent .* empty disks that match enrollment-rule lab$/)]);
    applyText(bench, wider, false, ada);
    expect(["lab", "large"].map((name) => bench.world.get(enrollmentRules, name)?.row.appliedBy)).toEqual([
      "operator:ada",
      "operator:ops",
    ]);
    expect(plan('[rules.x]\nclass = "worker"\napproval = "automatic"\ndisks_with_data = "wipe"').warnings.join()).toContain(
      "HOLD DATA",
    );
  });
});

it("an image is pinned to the newest version's digest, and its artifact stays", () => {
  const newer = addArtifact(bench, "debian", "13", "b", 2);
  const text = '[profiles.p]\nsystem = { driver = "image", artifact = "debian" }';
  applyText(bench, text);
  expect(["debian", "p"].map((name) => bench.world.get(installProfiles, name)?.row.system)).toMatchObject([
    { digest },
    { digest: newer },
  ]);
  expect(bench.try(DeleteArtifact.of(newer, {}))).toMatchObject({
    message: expect.stringContaining("is the system of profile p") as unknown,
  });
});

it("a backup holds who consented, and a restore leaves no reference dangling", () => {
  const rules = registry.noun("enrollment-rule")!.backup!;
  const row = bench.world.get(enrollmentRules, "lab")!.row;
  expect(rules.row(rules.wanted(row), rules.observed?.(row))).toEqual(row);
  expect(rules.restore("lab", undefined, rules.wanted(row))).toMatchObject([{ type: "EnrollmentRuleDeclared", by: "restore" }]);
  expect(rules.restore("lab", undefined, { spec: { class: 5 } })).toMatch(/cannot read it/);
  const other = readyCluster(1);
  other.world.apply(rules.restore("lab", undefined, rules.wanted(row)) as never);
  expect(rules.check?.(readyCluster(1).world, other.world, new Set(["lab"]))?.message).toContain("names class worker");
});

describe("a service policy", () => {
  const labels = { tier: "database" };
  const { constraints } = specOf();
  const declare = (spec: Parameters<typeof specOf>[0]) => {
    const done = bench.try(DeclareWorkload.of("db", { spec: specOf(spec) }));
    return "rejected" in done ? done.message : bench.world.get(workloads, "db")?.row.spec;
  };

  it("constrains the workloads that it selects, and refuses one that contradicts it", () => {
    expect(declare({})).toEqual(specOf());
    expect(declare({ labels })).toMatchObject({ constraints: { labels: { disk: "ssd" } }, spread: { by: "failure-domain" } });
    expect(declare({ labels, constraints: { ...constraints, labels: { disk: "hdd" } } })).toContain(
      "another constraint on the label disk",
    );
    applyText(
      bench,
      '[service_policies.all]\nclasses = ["worker"]\n[service_policies.shop]\ntenant = "shop"\nclasses = ["gateway"]',
    );
    expect(declare({ constraints: { ...constraints, classes: ["worker", "gpu"] } })).toMatchObject({
      constraints: { classes: ["worker"] },
    });
    expect(declare({ constraints: { ...constraints, classes: ["gpu"] } })).toBe(
      "service policy all allows only the classes worker",
    );
  });

  it("constrains a deployed service too", () => {
    const { number: _number, ...content } = releaseOf(1);
    const settings = { instances: 1, minAvailable: null, rollout: rolloutOf() };
    bench.try(
      DeployApplication.of("shop", {
        services: [{ name: "db", settings, content: { ...content, spec: { ...content.spec, labels } } }],
      }),
    );
    expect(bench.entries.at(-1)?.at(-1)).toMatchObject({ release: { spec: { constraints: { labels: { disk: "ssd" } } } } });
  });
});
