import { beforeEach, describe, expect, it } from "vitest";
import { findArtifacts } from "@aether/core/internal/workloads/artifact/find";
import { artifacts } from "@aether/core/internal/workloads/artifact/state";
import type { Identity } from "@aether/core/internal/kernel/event";
import { PlacementStopOrdered } from "@aether/core/internal/workloads/placement/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { registry } from "@aether/core/internal/registry";
import { releaseOf, rolloutOf } from "@aether/core/internal/delivery/release/testing/releases";
import { VmRouteSet } from "@aether/core/internal/delivery/vm-route/events";
import { RoutingSet } from "@aether/core/internal/delivery/routing/events";
import { canary } from "@aether/core/internal/delivery/routing/testing/samples";
import { plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { OwnerSet } from "@aether/core/internal/sources/ownership/events";
import { VolumeCreated } from "@aether/core/internal/storage/volume/events";
import { ownEvents } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import { defaultPolicy, execRefusal } from "@aether/core/internal/workloads/tenant/policy";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { isNameOf, isPrincipalName } from "../../base/pki/certificate-identity.ts";
import { Market, memory } from "./testing/market.ts";

const deploy: Identity = { name: "deploy@shop", role: "operator" };
const digest = `sha256:${"ab".repeat(32)}`;
const container = { kind: "container", image: { reference: `registry.example/app@${digest}` } } as const;
const tenant = { quota: {}, vlan: null };
let m: Market;

function ask(type: string, id: string, fields: object = {}, actor = deploy): string {
  const answer = m.try({ type, id, ...fields }, actor);
  return answer.ok ? "ok" : `${answer.rejection.reason}: ${answer.rejection.message}`;
}
const declare = (...[spec, template]: Parameters<typeof specOf>) =>
  ask("DeclareWorkload", "web", { spec: specOf(spec, { ...container, ...template }) });
const tag = (name: string): void =>
  m.must(
    "TagArtifact",
    digest,
    { bytes: 1, by: "", heldAt: m.clock.now(), tag: { name, version: "1", file: "app.tar", temporary: false } },
    memberOf("n1"),
  );

beforeEach(() => {
  m = new Market("a");
  for (const name of ["shop", "bank"]) m.must("SetTenant", name, { tenant });
  m.must("AddOperator", deploy.name, { role: "operator" });
});

describe("a tenant's people", () => {
  it("have names that need a tenant, and that the pattern of earlier releases refuses", () => {
    expect([isNameOf("viewer", deploy.name), isNameOf("member", deploy.name), isPrincipalName(deploy.name)]).toEqual([
      true,
      false,
      false,
    ]);
    expect(ask("AddOperator", "deploy@mill", { role: "viewer" }, operator)).toMatch(/no tenant mill/);
    expect(ask("RecordCertificate", "deploy@mill", { role: "viewer", issue: 0, until: 1 }, operator)).toMatch(/no tenant mill/);
  });

  it("run workloads of their tenant, within its policy", () => {
    expect(declare({ tenant: "bank" })).toBe(declare({ tenant: "mill" }));
    expect(declare({ tenant: "bank" })).toMatch(/^forbidden/);
    expect(ask("DeclareWorkload", "web", { spec: specOf() })).toMatch(/^forbidden.*kind process/);
    expect(declare({ priority: 51, constraints: { ...specOf().constraints, pool: "gpu" } })).toMatch(
      /pool gpu, or a priority above 50/,
    );
    expect(declare({}, { mounts: [{ source: "/srv", path: "/srv", readOnly: true }] })).toMatch(/^forbidden.*mounts/);
    const share = { name: "data", path: "/data", sizeBytes: 1, driver: "nfs", location: "files:/" } as const;
    expect(declare({}, { singleton: true, volumes: [share] })).toMatch(/^forbidden.*NFS server/);
    expect(declare({}, { kind: "process", user: "root" })).toMatch(/^forbidden.*names its user/);
    expect(declare({}, memory(0))).toMatch(/^forbidden.*no quota counts/);
    expect(declare()).toBe("ok");
    expect(m.show("web").tenant).toBe("shop");
    m.must("SetTenant", "shop", { tenant: { ...tenant, policy: { ...defaultPolicy, kinds: [] } } });
    expect(ask("RestartWorkload", "web")).toMatch(/^forbidden/);
    expect(ask("StopWorkload", "web")).toBe("ok");
    expect(ask("StartWorkload", "web")).toMatch(/^forbidden/);
  });

  it.each([{ tenant: "bank" }, {}])("reach nothing of %j with any command that is open to them", async (owner) => {
    await m.run("web", owner, { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] });
    tag("tenant" in owner ? "app@bank" : "app");
    const secret = inTenant("db", "tenant" in owner ? owner.tenant : null);
    const sealed = { keyId: "0".repeat(16), data: "A".repeat(40) };
    const { number: _number, ...release } = releaseOf(1);
    const content = { ...release, spec: specOf({}, { ...container, ports: release.spec.template.ports }) };
    const services = [{ name: "api", content, settings: { instances: 1, minAvailable: null, rollout: rolloutOf() } }];
    m.must("SetSecret", secret, { sealed });
    m.must("DeployApplication", "api", { ...owner, services });
    m.must("RequestVolumeJob", "web.0.data", { task: { kind: "snapshot" } });
    m.apply([
      RoutingSet.of("site", { revision: 1, routing: { ...canary, tenant: ("tenant" in owner ? owner.tenant : null) ?? null } }),
    ]);
    const route = { port: 6443, to: 6443, workloads: [], by: "ops" };
    m.apply([VmRouteSet.of("control", { route: { ...route, tenant: ("tenant" in owner ? owner.tenant : null) ?? null } })]);
    const disk = { driver: "folder", sizeBytes: GiB, requestedNode: null } as const;
    m.apply([VolumeCreated.of("disk", { ...disk, tenant: ("tenant" in owner ? owner.tenant : null) ?? null })]);
    m.apply([
      OwnerSet.of("workload/web", { owner: "ci", tenant: ("tenant" in owner ? owner.tenant : null) ?? null, onDrift: "record" }),
    ]);
    m.must("RestartMembers", "0000000a", { nodes: ["n1"], withinMs: 60_000 });
    m.must("SetGitSource", "fleet", { spec: { ...plainSpec, ...owner } });
    const commit = { id: "0".repeat(40), subject: "", author: "", signer: null };
    const ids: Record<string, string> = {
      "git-source": "fleet",
      operation: "0000000a",
      MigrateInstance: "0000000b",
      MigrateVolume: "0000000b",
      ownership: "workload/web",
      workload: "web",
      "password-change": "web",
      volume: "web.0.data",
      "volume-job": "web.0.data",
      standby: "web.0.data",
      "vm-snapshot": "web.0.one",
      BackUpVm: "web.0",
      DrillVm: "web.0",
      RestoreVm: "web.0",
      BackUpApplication: "api",
      RestoreApplication: "api",
      AcceptPartialRestore: "api",
      SnapshotApplication: "api",
      RevertApplication: "api",
      AttachVolume: "disk",
      DetachVolume: "disk",
      GrowVolume: "disk",
      artifact: digest,
      secret,
      "app-service": "api",
      routing: "site",
      "vm-route": "control",
      ...Object.fromEntries(["Stop", "Start", "Restart"].map((verb) => [`${verb}WorkloadInstance`, "web.0"])),
      deployment: "api.1",
    };
    const fields: Record<string, object> = {
      MigrateInstance: { placement: m.world.by(placements, "workload", "web")[0]!.id },
      MigrateVolume: { volume: "web.0.data" },
      PromoteVolume: { maxLossMs: 0 },
      RequestVolumeJob: { task: { kind: "snapshot" } },
      AttachVolume: { instance: "web.0" },
      GrowVolume: { sizeBytes: 2 * GiB },
      CloneVm: { workload: "copy" },
      SetSecret: { sealed },
      OfferSecret: { sealed, dryRun: false },
      ReadSecret: { revision: 1 },
      SuspendGitSource: { reason: "a test" },
      ApproveGitCommit: { digest: "0".repeat(16) },
      ApplyGitCommit: {
        revision: 0,
        base: null,
        commit,
        descends: true,
        objects: [],
        secrets: [],
        pins: [],
        notes: [],
        uploads: [],
      },
      RemoveSecret: { force: true },
      ChangePassword: { secrets: [] },
      SetRoutingMaintenance: { maintenance: null },
      RenameApplication: { to: "other" },
      RestoreVm: { backup: "5f3a9c1e" },
      RestoreApplication: { backup: "5f3a9c1e" },
      SnapshotApplication: { snapshot: "first" },
      RevertApplication: { snapshot: "first" },
      RenameService: { to: "other" },
      ScaleService: { total: 2, cause: "a test" },
    };
    const creating = [
      "CopyApplication",
      "DeclareWorkload",
      "DeployApplication",
      "CreateVolume",
      "ApplyObjects",
      "RestoreVmAs",
      "SetVmRoute",
    ];
    const open = registry.nouns.flatMap(({ name, commands }) =>
      commands.flatMap((rule) => (rule.tenants === undefined || creating.includes(rule.type) ? [] : { rule, thing: ids[name]! })),
    );
    expect(open.length).toBeGreaterThanOrEqual(20);
    for (const { rule, thing } of open) {
      const { type } = rule;
      const id = type === "CancelVolumeJob" ? m.events("VolumeJobRequested")[0]!.id : (ids[type] ?? thing);
      const refusal = ask(type, id, fields[type]);
      expect(refusal, type).toMatch(/^not_found/);
      // The thing exists: an operator of the cluster gets another answer.
      const decision = rule.decide(m.world, { type, id, ...fields[type] }, { actor: operator, at: 0, bits: "0".repeat(32) });
      expect("rejected" in decision ? `${decision.reason}: ${decision.message}` : "ok", type).not.toBe(refusal);
    }
    expect(ask("CopyApplication", "taken", { original: "api", source: { kind: "present" }, internet: true })).toMatch(
      /^not_found/,
    );
    expect(ask("DeployApplication", "api", { services })).toBe("conflict: the name api is taken");
    // A service of the same name in an application of their own is another service.
    const unrouted = services.map((service) => ({ ...service, content: { ...content, routes: [] } }));
    expect(ask("DeployApplication", "mine", { services: unrouted })).toBe("ok");
    expect(m.events("ServiceDeclared").map(({ id }) => id)).toEqual(["api", "mine-api"]);
    const renamed = services.map((service) => ({ ...service, name: "own" }));
    expect(ask("DeployApplication", "mine", { tenant: "bank", services: renamed })).toMatch(/^forbidden/);
    expect(declare()).toBe("conflict: the name web is taken");
  });

  it("get no shell in a process that an operator runs for them", async () => {
    await m.run("web", { tenant: "shop" });
    const { row } = m.world.by(placements, "workload", "web")[0]!;
    expect([execRefusal(m.world, deploy, row)?.reason, execRefusal(m.world, operator, row)]).toEqual(["forbidden", null]);
  });

  it("see neither others' events of a batch, nor an earlier workload of the name, nor who preempted them", async () => {
    await m.run("web", { tenant: "bank" });
    const earlier = m.world.index;
    const events = m.entries.flat();
    await m.order("RemoveWorkload", "web", { purge: true });
    declare();
    await m.run("web-2", { tenant: "bank" });
    expect(ownEvents(m.world, deploy, earlier, events)).toEqual([]);
    const stops = ["web.0.a", "web-2.0.a"].map((id) => PlacementStopOrdered.of(id, { reason: "preempted", by: "vault" }));
    expect(ownEvents(m.world, deploy, m.world.index, stops)).toEqual([
      PlacementStopOrdered.of("web.0.a", { reason: "preempted" }),
    ]);
  });

  it("find, use and delete only their own tags of the same content", () => {
    const image = { digest, name: "app.tar" };
    tag("app@bank");
    for (const reference of ["app", "app@bank", "app@bank:1", digest])
      expect(findArtifacts(m.world, reference, deploy)).toMatchObject({ reason: "not_found" });
    expect(declare({}, { image })).toMatch(/no artifact/);
    tag("app@shop");
    expect(findArtifacts(m.world, "app:1", deploy)).toMatchObject([{ tag: { name: "app" } }]);
    expect(m.try({ type: "DeleteArtifact", id: digest }, deploy)).toMatchObject({ answer: { deleted: ["app:1"], left: [] } });
    expect(m.world.get(artifacts, digest)?.row.tags).toMatchObject([{ name: "app@bank" }]);
    tag("app@shop");
    expect(declare({}, { image })).toBe("ok");
  });

  it("do not pass to a later tenant of the name, nor do their artifacts", () => {
    tag("app@shop");
    expect(registry.noun("tenant")?.backup?.restore("shop", tenant, undefined)).toMatch(/removes no tenants/);
    m.must("RemoveTenant", "shop");
    m.must("SetTenant", "shop", { tenant });
    expect(declare()).toMatch(/^unauthenticated/);
    expect(m.world.count(artifacts)).toBe(0);
  });
});
