/** What a member gives to whom. */
import { FakeVault } from "@aether/cloud/internal/testing/vault/fake";
import { envSecrets } from "@aether/cloud/internal/secrets/env-secrets";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { parseSecretReference } from "@aether/core/internal/config/references";
import { drillQuorum } from "@aether/core/internal/fencing/fence/drill";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { reject } from "@aether/core/internal/kernel/command";
import { SecretStoreSet } from "@aether/core/internal/workloads/secret-store/events";
import { vaultSample } from "@aether/core/internal/workloads/secret-store/testing/samples";
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { countSealedBy } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { clusterId, memberOf } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished } from "vitest";
import { clusters } from "@aether/core/internal/cluster/cluster/state";
import { runPass } from "../../cluster/runner/testing/run-pass.ts";
import type { AgentCertificate } from "../../cluster/agent-sessions/ports.ts";
import { resealController } from "./reseal.ts";
import { keyIdOf } from "./seal.ts";
import { answerer } from "./serve.ts";
import { MemberSecrets, type SecretParts } from "./service.ts";
import { caKeys, SecretMarket } from "./testing/secret-market.ts";

const cloud = envSecrets("aws", {
  AETHER_SECRET_PROD_SOPS: "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]",
  AETHER_SECRET_PROD_DB: "of the cloud",
  AETHER_SECRET_TENANTS_A_B_DB: "theirs",
});
const memberIn = (store: SecretParts["store"], keys = [caKeys.now]) =>
  new MemberSecrets({
    node: "n1",
    store,
    caKeys: async () => keys,
    provider: { secretsFolder: () => "/nonexistent", withCloudStore: (use) => use(cloud) },
  });
const parsed = (texts: readonly string[]) => texts.map((text) => parseSecretReference(text)!);
const told = (answers: readonly FetchedSecret[]) =>
  answers.map((one) => ("value" in one ? atob(one.value) : `${one.isOutage ? "outage" : "fault"}: ${one.fault}`));
const fetch = async (member: MemberSecrets, ...texts: string[]) => told(await member.forAgent(parsed(texts)));
const matching = (...patterns: readonly RegExp[]) => patterns.map((pattern): unknown => expect.stringMatching(pattern));

it("an agent gets what a placement on it names, as the world is after the barrier", async () => {
  const m = new SecretMarket("a1");
  for (const path of ["db", "other"]) m.set(path, path.toUpperCase());
  await m.run("web", {}, { environment: { A: "${secrets:db}" } });
  m.join("a2");
  let barrier = async (): Promise<ReturnType<typeof reject> | number> => 1;
  const answer = answerer({ secrets: memberIn(m), store: m, gateway: { barrier: () => barrier() }, clusterId, clock: () => 0 });
  const ask = async (name: string, path = "db", changes: Partial<AgentCertificate> = {}) => {
    const certificate = { name, clusterId, digest: m.world.get(agents, name)?.row.key ?? "", publicKey: "", from: 0, until: 1 };
    return told(await answer({ ...certificate, ...changes }, parsed([path])))[0];
  };
  expect(await ask("a1")).toBe("DB");
  expect([await ask("a1", "other"), await ask("a2")]).toEqual(matching(/nothing on node a1 names/, /nothing on node a2 names/));
  for (const changes of [{ digest: "another box" }, { until: 0 }, { clusterId: "another" }])
    expect(await ask("a1", "db", changes)).toMatch(/outdated or revoked/);
  barrier = async () => reject("no_leader", "there is no leader");
  expect(await ask("a1")).toBe("outage: there is no leader");
  m.stopsTo = "stopping";
  barrier = () => m.order("StopWorkload", "web").then(() => 1);
  expect(await ask("a1")).toMatch(/nothing on node a1 names/);
});

it("without a quorum it gets the cluster's own secrets by the same grants, from a member that knows as much as it does", async () => {
  const m = new SecretMarket("a1");
  m.set("db", "DB");
  m.apply([SecretStoreSet.of("aws", { store: { prefix: "prod/" } })]);
  await m.run("web", {}, { environment: { A: "${secrets:db} ${secrets:prod/db}" } });
  await m.run("kept", {}, { stay: true, environment: { A: "${secrets:db}" } });
  expect(drillQuorum(m.world).needSecrets).toEqual(["web"]);
  m.join("a2");
  const gateway = { barrier: async () => reject("no_leader", "there is no leader") };
  const answer = answerer({ secrets: memberIn(m), store: m, gateway, clusterId, clock: () => 2, known: () => 50 });
  const ask = async (name: string, path: string, index: number | null = 50) => {
    const expired = { name, clusterId, digest: m.world.get(agents, name)?.row.key ?? "", publicKey: "", from: 0, until: 1 };
    const generation = currentGeneration(m.world)?.generation ?? 0;
    return told(await answer(expired, parsed([path]), index === null ? undefined : { generation, index }))[0];
  };
  expect(await ask("a1", "db")).toBe("DB");
  expect([await ask("a1", "db", null), await ask("a1", "db", 51), await ask("a1", "prod/db"), await ask("a2", "db")]).toEqual(
    matching(/^outage: there is no leader/, /^outage: .*knows less/, /^outage: .*own secrets/, /nothing on node a2 names/),
  );
  m.must("RevokeAgent", "a1");
  expect(await ask("a1", "db")).toMatch(/revoked/);
});

it("each purpose gets its own folders, and agents none of them", async () => {
  const m = new SecretMarket();
  m.set("bmc/rack", '{"password": "open"}');
  m.set("dns/key", "tsig\r\n");
  const member = memberIn(m);
  expect(await member.lookUp("${secrets:bmc/rack#password}", "switch")).toBe("open");
  expect(await member.lookUp("${secrets:dns/key}", "zone")).toBe("tsig");
  await expect(member.lookUp("${secrets:bmc/rack}", "zone")).rejects.toThrow("a zone feed gets only secrets under dns/");
  expect(await fetch(member, "bmc/rack", "DNS/key")).toEqual(
    matching(/^fault: .*kept for a fence device/, /^fault: .*kept for a zone/),
  );
});

it("the cluster's secret comes before a store's, and only a declared store is asked", async () => {
  const m = new SecretMarket();
  const vault = await FakeVault.start();
  onTestFinished(vault.close);
  const { namespace: _none, ...rest } = vaultSample;
  m.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: { ...rest, url: vault.url, roleId: vault.roleId } } });
  await vault.put("apps/db", { user: "ann", word: "of Vault" });
  const member = memberIn(m);
  expect(await fetch(member, "apps/db#word", "prod/db")).toEqual(
    matching(/^outage: .*vault\/secret-id/, /^fault: there is no secret/),
  );
  m.set("vault/secret-id", `${vault.secretId}\n`);
  m.apply([SecretStoreSet.of("aws", { store: { prefix: "prod/" } })]);
  expect(await fetch(member, "apps/db#user", "apps/db#word", "prod/db")).toEqual(["ann", "of Vault", "of the cloud"]);
  expect(vault.calls).toEqual(["login", "read"]);
  m.set("apps/db", '{"word": "own"}');
  expect(await fetch(member, "apps/db#word", "apps/db@1#word")).toEqual(["own", "of Vault"]);
  expect(await fetch(member, "apps/none", "apps/db#user")).toEqual(
    matching(/^fault: store corp: /, /^fault: .*no JSON with the field/),
  );
  await vault.seal();
  expect(await fetch(member, "apps/none")).toEqual(matching(/^outage: store corp: .*sealed/));
});

it("a value that SOPS has encrypted is refused when a store has it", async () => {
  const m = new SecretMarket();
  m.apply([SecretStoreSet.of("aws", { store: { prefix: "prod/" } })]);
  expect(await fetch(memberIn(m), "prod/sops")).toEqual(matching(/^fault: .*prod\/sops is encrypted with SOPS/));
});

it("a number in a field arrives as it is written, also from Vault", async () => {
  const m = new SecretMarket();
  const vault = await FakeVault.start();
  onTestFinished(vault.close);
  const { namespace: _none, ...rest } = vaultSample;
  m.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: { ...rest, url: vault.url, roleId: vault.roleId } } });
  m.set("vault/secret-id", vault.secretId);
  m.set("j", '{"n":12345678901234567890,"f":1.10,"o":{}}');
  await vault.put("apps/j", { f: (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON("1.10") });
  const answers = await fetch(memberIn(m), "j#n", "j#f", "apps/j#f", "j#o");
  expect(answers).toEqual(["12345678901234567890", "1.10", "1.10", expect.stringContaining("o as a text, number or boolean")]);
});

it("a cloud's store gives no agent a name that could be another tenant's, or the cluster file's", async () => {
  const m = new SecretMarket();
  m.apply(["tenants/", "prod/"].map((prefix) => SecretStoreSet.of(prefix.slice(0, -1), { store: { prefix } })));
  expect(await fetch(memberIn(m), "tenants/a/b/db")).toEqual(["theirs"]);
  m.must("SetTenant", "a-b", { tenant: { vlan: null, quota: {} } });
  expect(await fetch(memberIn(m), "tenants/a/b/db", "tenants/a-b/db")).toEqual(matching(/another tenant's/, /^theirs$/));
  const { row } = m.world.get(clusters, "home")!;
  const cluster = { row: { ...row, configuration: { secret: "${secrets:prod/DB}" } } };
  const world = { ...m.world, all: (() => [cluster]) as never };
  expect(await fetch(memberIn({ world }), "prod/db")).toEqual(matching(/the cluster file uses it/));
});

it("a rotation reseals all values, damaged ones included, and restarts nothing", async () => {
  const m = new SecretMarket("a1");
  for (let n = 0; n < 70; n++) m.set(`s${n}`, `value ${n}`, { caKey: caKeys.old });
  m.must("SetSecret", "damaged", { sealed: sealedSample("A", keyIdOf(caKeys.old)) });
  await m.settle();
  await m.run("web", {}, { environment: { A: "${secrets:s0}" } });
  expect(await fetch(memberIn(m), "s0")).toEqual(matching(/^outage: .*another cluster secret/));
  const during = memberIn(m, [caKeys.now, caKeys.old]);
  expect(await fetch(during, "s0")).toEqual(["value 0"]);

  const context = {
    world: m.world,
    isActive: () => true,
    wake: () => undefined,
    wakeIn: () => undefined,
    submit: undefined as never,
  };
  const controller = resealController(during.keyring).start(context);
  const left: number[] = [];
  while (left.length < 2) {
    for (const command of await runPass(controller, { changed: new Set(), due: [], sweep: false }, 0))
      m.try(command, memberOf("n1"));
    left.push(countSealedBy(m.world, keyIdOf(caKeys.old)));
  }
  await m.settle();
  expect(left).toEqual([7, 0]);
  expect(await fetch(memberIn(m), "s0", "s69")).toEqual(["value 0", "value 69"]);
  expect(m.events("WorkloadRestarted")).toEqual([]);
});
