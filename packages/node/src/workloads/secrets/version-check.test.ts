/** A secret that changes in Vault reaches its workloads. */
import { FakeVault } from "@aether/cloud/internal/testing/vault/fake";
import { vaultSample } from "@aether/core/internal/workloads/secret-store/testing/samples";
import { secretStoreOutages } from "@aether/core/internal/workloads/secret-store-outage/state";
import { secretVersions } from "@aether/core/internal/workloads/secret-version/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished } from "vitest";
import { runPass } from "../../cluster/runner/testing/run-pass.ts";
import { SecretFault } from "./fault.ts";
import { MemberSecrets } from "./service.ts";
import { caKeys, SecretMarket } from "./testing/secret-market.ts";
import { batchMax, versionCheckController, type VersionPorts } from "./version-check.ts";

const inVariable = (...references: string[]) => ({
  environment: Object.fromEntries(references.map((reference, n) => [`V${n}`, `\${secrets:${reference}}`])),
});
const ids = (m: SecretMarket, type: string) => m.events(type).map(({ id }) => id.split(".")[0]);

/** A new leader. The result lets time pass on its clock, and runs passes as it asks for them. `hangs` is never answered. */
function lead(m: SecretMarket, versionOf: VersionPorts["versionOf"], hangs = "") {
  const reads: Promise<unknown>[] = [];
  let now = 0;
  let wakeAt = 0;
  let sweep = true;
  const read = (path: string) => {
    if (path === hangs) return new Promise<never>(() => undefined);
    const answer = versionOf(path);
    reads.push(answer);
    return answer;
  };
  const wakeIn = (ms: number) => void (wakeAt = Math.min(wakeAt, now + ms));
  const context = { world: m.world, isActive: () => true, wake: () => wakeIn(0), wakeIn, submit: undefined as never };
  const controller = versionCheckController({ versionOf: read, now: () => now }).start(context);
  return async (ms: number, ...changed: string[]): Promise<void> => {
    const until = now + ms;
    if (changed.length > 0) wakeIn(0);
    while (wakeAt <= until) {
      now = wakeAt;
      wakeAt = Infinity;
      for (const command of await runPass(controller, { changed: new Set(changed.splice(0)), due: [], sweep }, 0))
        expect(m.try(command, memberOf("n1"))).not.toHaveProperty("rejected");
      sweep = false;
      await Promise.allSettled(reads.splice(0));
      await new Promise(setImmediate);
    }
    now = until;
    await m.settle();
  };
}

function market(store: object = {}): SecretMarket {
  const m = new SecretMarket("a1");
  m.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: vaultSample, ...store } });
  return m;
}

it("a new version restarts or signals those that follow it, once, also if the leader changed meanwhile", async () => {
  const vault = await FakeVault.start();
  onTestFinished(vault.close);
  const { namespace: _none, ...rest } = vaultSample;
  const m = market({ vault: { ...rest, url: vault.url, roleId: vault.roleId } });
  m.set("vault/secret-id", vault.secretId);
  await vault.put("apps/db", { word: "planted-1" });
  await m.run("web", {}, inVariable("apps/db#word"));
  await m.run("proxy", { onSecretChange: "SIGHUP" }, { files: [{ path: "key", content: "${secrets:apps/db}", mode: 0o600 }] });
  await m.run("pinned", {}, inVariable("apps/db@1#word"));
  const provider = { secretsFolder: () => "/nonexistent", withCloudStore: async () => undefined };
  const member = new MemberSecrets({ node: "n1", store: m, caKeys: async () => [caKeys.now], provider });
  const told = () => [ids(m, "WorkloadRestarted"), ids(m, "PlacementSecretsChanged")];
  const pass = lead(m, (path) => member.versionOf(path));
  await pass(130_000);
  await vault.put("apps/db", { word: "planted-2" });
  expect(told()).toEqual([[], []]);
  await pass(60_000);
  expect(told()).toEqual([["web"], ["proxy"]]);
  await vault.put("apps/db", { word: "planted-3" });
  await lead(m, (path) => member.versionOf(path))(200_000);
  expect(told().flat()).toEqual(["web", "web", "proxy", "proxy"]);
  expect(m.world.get(secretVersions, "apps/db")?.row.version).toBe("3");
});

it("only what a running workload gets from a store is read, and the rest is forgotten", async () => {
  const m = market();
  const read: string[] = [];
  const pass = lead(m, async (path) => (read.push(path), "1"));
  const readIn = async (ms: number, ...changed: string[]) => (await pass(ms, ...changed), read.splice(0));
  await pass(0);
  m.set("apps/own", "value");
  await m.run("calm", { onSecretChange: "none" }, inVariable("apps/calm"));
  await m.run("web", {}, inVariable("apps/db", "apps/own", "apps/old@1"));
  expect(await readIn(1_000, "workload/calm", "workload/web")).toEqual(["apps/db"]);
  m.must("RemoveSecret", "apps/own", { force: true });
  expect(await readIn(1_000, "secret/apps/own")).toEqual(["apps/own"]);
  await m.order("StopWorkload", "web");
  expect([await readIn(200_000, "workload/web"), m.world.count(secretVersions)]).toEqual([[], 0]);
  await m.order("StartWorkload", "web");
  expect(await readIn(1_000, "workload/web")).toHaveLength(2);
  m.must("SetSecretStore", "corp", { store: { prefix: "apps/", vault: vaultSample, checkEveryMs: 0 } });
  expect([await readIn(200_000, "secret-store/corp"), m.world.count(secretVersions)]).toEqual([[], 0]);
});

it("a store that cannot be read is recorded once, until it answers or nothing needs it", async () => {
  const m = market();
  await m.run("web", {}, inVariable("apps/db"));
  let fault: SecretFault | null = new SecretFault("Vault refuses the login", true);
  const pass = lead(m, () => (fault === null ? Promise.resolve("1") : Promise.reject(fault)));
  const outageAfter = async (...changed: string[]) => (
    await pass(200_000, ...changed),
    m.world.get(secretStoreOutages, "corp")?.row.why
  );
  expect([await outageAfter(), ids(m, "SecretStoreOutageBegun")]).toEqual(["Vault refuses the login", ["corp"]]);
  fault = new SecretFault("there is no such secret", false);
  expect(await outageAfter()).toBeUndefined();
  fault = new SecretFault("no answer", true);
  expect(await outageAfter()).toBe("no answer");
  await m.order("StopWorkload", "web");
  expect(await outageAfter("workload/web")).toBeUndefined();
});

it("a store gets few reads a second, fewer in an outage, and one that hangs delays no other", async () => {
  const m = market();
  m.must("SetSecretStore", "slow", { store: { prefix: "slow/", vault: vaultSample } });
  await m.run("a", {}, inVariable("slow/db"));
  await m.run("web", {}, inVariable(...Array.from({ length: 100 }, (_, n) => `apps/s${n}`)));
  let reads = 0;
  let isOutage = false;
  const failing = () => (reads++, Promise.reject(new SecretFault("no", isOutage)));
  const pass = lead(m, failing, "slow/db");
  const readsIn = async (ms: number) => ((reads = 0), await pass(ms), reads);
  expect([await readsIn(999), await readsIn(50_000)]).toEqual([16, 84]);
  isOutage = true;
  expect(await readsIn(60_000)).toBe(batchMax);
});
