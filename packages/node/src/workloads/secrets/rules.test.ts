/** The rules of secrets, with the real scheduler. */
import { describe, expect, it } from "vitest";
import { FencingSet } from "@aether/core/internal/fencing/levels/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { vaultSample } from "@aether/core/internal/workloads/secret-store/testing/samples";
import { secretBackup } from "@aether/core/internal/workloads/secret/backup";
import { needsIn } from "@aether/core/internal/workloads/secret/needs";
import { pathFor } from "@aether/core/internal/workloads/secret/routes";
import { listSecrets } from "@aether/core/internal/workloads/secret/show";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { memberOf, operator, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { secretGrants } from "@aether/core/internal/registry";
import { caKeys, SecretMarket } from "./testing/secret-market.ts";

const tiny = { resources: { cpuMillis: 1, memoryBytes: 1024 * 1024, diskBytes: 0 } };
const inVariable = { ...tiny, environment: { WORD: "${secrets:db#word}" } };
const inFile = { ...tiny, files: [{ path: "key", content: "${secrets:db}", mode: 0o600 }] };
const tenant = { vlan: null, quota: {} };
const ids = (m: SecretMarket, type: string) => m.events(type).map(({ id }) => id.split(".")[0]);

describe("bids", () => {
  it("a workload that waits for a node's file is placed when the cluster gets the secret", async () => {
    const m = new SecretMarket("a1");
    m.box("a1").lacks = { "secret:db": "no file" };
    expect((await m.run("web", {}, inVariable)).waiting).not.toBeNull();
    await m.change("db", "one");
    expect(m.where("web")).toEqual(["a1 running"]);
    expect(ids(m, "WorkloadRestarted")).toEqual([]);
  });

  it("a node needs a file for what no member can give", () => {
    const m = new SecretMarket();
    for (const path of ["db", "bmc/x"]) m.set(path, "one");
    m.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: vaultSample } });
    const needs = (path: string, spec = {}) =>
      needsIn(m.world, specOf(spec, { environment: { A: `\${secrets:${path}}` } })).at(-1);
    expect([needs("db"), needs("apps/a/b@2#c")]).toEqual(["cluster-secrets", "cluster-secrets"]);
    expect([needs("appsx/a"), needs("bmc/x"), needs("db", { tenant: "shop" })]).toEqual([
      "secret:appsx/a",
      "secret:bmc/x",
      "secret:tenants/shop/db",
    ]);
  });
});

describe("a change", () => {
  it("restarts one instance at a time, and an equal value none", async () => {
    const m = new SecretMarket("a1");
    await m.change("db", "one");
    await m.run("web", { replicas: 3 }, inVariable);
    await m.change("db", "one");
    expect(ids(m, "PlacementRestartOrdered")).toEqual([]);
    m.box("a1").silent = true;
    await m.change("db", "two");
    expect(ids(m, "PlacementRestartOrdered")).toHaveLength(1);
    m.box("a1").silent = false;
    await m.pass();
    expect(ids(m, "PlacementRestartOrdered")).toHaveLength(3);
  });

  it("does not restart an instance that runs on in a revision which does not name it", async () => {
    const m = new SecretMarket("a1");
    await m.run("web", {}, tiny);
    await m.change("db", "one");
    await m.run("web", {}, { ...inVariable, resources: { ...tiny.resources, memoryBytes: 2 ** 40 } });
    await m.change("db", "two");
    await m.run("web", {}, tiny);
    expect([ids(m, "WorkloadRestarted"), ids(m, "PlacementMade").length]).toEqual([[], 1]);
  });

  it("does to each workload what it declares", async () => {
    const m = new SecretMarket("a1");
    await m.change("db", "one");
    await m.run("signalled", { onSecretChange: "SIGHUP" }, inFile);
    await m.run("variable", { onSecretChange: "SIGHUP" }, inVariable);
    await m.run("calm", { onSecretChange: "none" }, inFile);
    await m.run("job", { type: "job" }, { ...inFile, restart: { ...specOf().template.restart, when: "never" } });
    await m.run("escaped", {}, { ...tiny, environment: { A: "$${secrets:db}" } });
    await m.run("stopped", {}, inFile);
    await m.order("StopWorkload", "stopped");
    await m.change("db", "two");
    expect([ids(m, "WorkloadRestarted"), ids(m, "PlacementSecretsChanged")]).toEqual([["variable"], ["signalled"]]);
    const { row } = m.world.by(placements, "workload", "signalled")[0]!;
    expect(placementView.render(row, 4, m.world)).toMatchObject({ secretsChanged: { signal: "SIGHUP" } });
  });

  it("tells more instances than one entry holds, each once", async () => {
    const m = new SecretMarket("a1", "a2");
    const on = (...nodes: string[]) => ({ onSecretChange: "SIGHUP", constraints: { ...specOf().constraints, nodes } }) as const;
    await m.run("a", {}, inFile);
    await m.run("b", { ...on("a1", "a2"), replicas: 1_050 }, inFile);
    await m.change("db", "one");
    expect([ids(m, "WorkloadRestarted"), m.events("SecretAnnounced").length]).toEqual([["a"], 2]);
    expect(ids(m, "PlacementSecretsChanged")).toEqual(Array.from({ length: 1_050 }, () => "b"));
  });
});

it("removing a secret or a store in use takes force, and the history stays for 90 days", () => {
  const m = readyCluster(1);
  const must = (type: string, id: string, fields: object = {}, actor = operator): void => {
    const done = m.try({ type, id, ...fields }, actor);
    if ("rejected" in done) throw new Error(done.message);
  };
  const rowAfter = (days: number) => {
    m.now = m.world.get(secrets, "db")!.at + days * 86_400_000;
    must("ReconcileSecret", "db", {}, memberOf("n1"));
    return m.world.get(secrets, "db")?.row;
  };
  must("SetSecret", "db", { sealed: sealedSample("A") });
  must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: vaultSample } });
  must("DeclareWorkload", "web", { spec: specOf({}, { environment: { A: "${secrets:db}${secrets:apps/db}" } }) });
  expect(() => must("RemoveSecret", "db", { force: false })).toThrow("secret db is in use by workload web");
  expect(() => must("RemoveSecretStore", "corp", { force: false })).toThrow("workload web names a secret of store corp");
  must("RemoveWorkload", "web");
  must("RemoveSecret", "db", { force: false });
  must("RemoveSecretStore", "corp", { force: false });
  expect(rowAfter(89)).toMatchObject({ sealed: null, changes: [{ action: "removed" }, { action: "set" }] });
  expect(rowAfter(90)).toBeUndefined();
});

it("a secret that members use themselves is not removed without force", () => {
  const m = new SecretMarket("a1");
  m.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: vaultSample } });
  const levels = [{ type: "ipmi", host: "192.0.2.1", port: 623, user: "admin", password: "${secrets:bmc/a1#word}" }] as const;
  m.apply([FencingSet.of("a1", { fencing: { levels, key: null, lock: null } })]);
  for (const path of ["vault/secret-id", "bmc/a1", "bmc/a"]) m.set(path, "one");
  const remove = (path: string) => () => m.must("RemoveSecret", path, { force: false });
  expect(remove("vault/secret-id")).toThrow("in use by store corp");
  expect(remove("bmc/a1")).toThrow("in use by the fencing of a1");
  expect(remove("bmc/a")).not.toThrow();
});

describe("tenants", () => {
  const by = { name: "ann@shop", role: "operator" } as const;
  const market = (): SecretMarket => {
    const m = new SecretMarket();
    for (const name of ["shop", "bank"]) m.must("SetTenant", name, { tenant });
    for (const path of ["db", "tenants/bank/db", "tenants/shop/db"]) m.set(path, "one");
    return m;
  };

  it("their people reach only their own secrets, which go with the tenant", () => {
    const m = market();
    for (const path of ["db", "tenants/bank/db", "tenants/shopping/db"]) {
      expect(m.set(path, "two", { by })).toMatchObject({ rejection: { reason: "not_found" } });
      expect(() => m.must("RemoveSecret", path, { force: true }, by)).toThrow("there is no secret");
    }
    expect(m.set("tenants/shop/db", "two", { by }).ok).toBe(true);
    const listed = (caller: typeof operator) => listSecrets({ world: m.world, caller, grants: secretGrants, keyIds: [] }, "bank");
    expect(listed(by)).toMatchObject([{ name: "db", revision: 2 }]);
    expect(listed(operator)).toMatchObject([{ name: "tenants/bank/db", state: "unreadable" }]);
    m.must("RemoveTenant", "shop");
    expect(m.world.get(secrets, "tenants/shop/db")).toBeUndefined();
    expect(m.set("tenants/shop/db", "one")).toMatchObject({ rejection: { message: "there is no tenant shop" } });
  });

  it("their people may type the full name, but only their own", () => {
    const paths = ["db", "tenants/shop/db", "tenants/bank/db"].map((name) => pathFor(by, name));
    expect(paths).toEqual(["tenants/shop/db", "tenants/shop/db", "tenants/shop/tenants/bank/db"]);
  });

  it("one has at most 2,500, and a removed secret makes room", () => {
    const m = market();
    const set = (n: number) => m.try({ type: "SetSecret", id: `tenants/shop/${n}`, sealed: sealedSample("A") }, by).ok;
    expect(Array.from({ length: 2_500 }, (_, n) => set(n)).indexOf(false)).toBe(2_499);
    m.must("RemoveSecret", "tenants/shop/db", { force: false });
    expect([set(2_500), set(2_501)]).toEqual([true, false]);
  });
});

it("a restore brings a value back, but replaces none by one of another cluster secret", () => {
  const m = new SecretMarket();
  const rowAfter = (value: string, caKey: string) => (m.set("db", value, { caKey }), m.world.get(secrets, "db")!.row);
  const foreign = rowAfter("one", caKeys.old);
  const earlier = rowAfter("one", caKeys.now);
  const now = rowAfter("two", caKeys.now);
  const restore = (row: typeof now | undefined, from: typeof now) => secretBackup.restore("db", row, secretBackup.wanted(from));
  expect(restore(now, earlier)).toMatchObject([{ type: "SecretSet", sealed: earlier.sealed }]);
  expect(restore(now, foreign)).toContain("sealed under another cluster secret");
  expect(restore(undefined, foreign)).toMatchObject([{ sealed: foreign.sealed }]);
  expect(secretBackup.row(secretBackup.wanted(now), secretBackup.observed?.(now))).toEqual(now);
});
