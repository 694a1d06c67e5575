/** Secrets stay with their data. The controllers are real, and the nodes report what the test says. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { chosenBy } from "@aether/core/internal/cluster/backup-format/plan";
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { findOutage, needsVolume } from "@aether/core/internal/delivery/application/outage";
import { registry } from "@aether/core/internal/registry";
import { secretTerms } from "@aether/core/internal/storage/backup/data-secrets";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { keptSnapshotName } from "@aether/core/internal/storage/job/limits";
import { jobsOf, volumeJobs } from "@aether/core/internal/storage/job/state";
import { memberOf, clusterId } from "@aether/core/internal/testing/rules-bench";
import { listHoldingVolumes } from "@aether/core/internal/workloads/secret/holders";
import { sealedAt, countSealedBy } from "@aether/core/internal/workloads/secret/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { resealing } from "../../workloads/secrets/reseal.ts";
import { seal, unseal, deriveSealingKey } from "../../workloads/secrets/seal.ts";
import { answerer } from "../../workloads/secrets/serve.ts";
import { caKeys } from "../../workloads/secrets/testing/secret-market.ts";
import { ask, made, refusal, report, shown } from "./testing/job-market.ts";
import { lastJob } from "./testing/sites.ts";

const blueprint = (instances = 1) => `
[backup]
repository = "/backups"
password = "\${secrets:restic}"
[[volumes]]
name = "uploads"
size = "1GiB"
[[services]]
name = "db"
command = ["run"]
cpu = 0.1
instances = ${instances}
ports = [{ name = "sql", protocol = "tcp" }]
volumes = [{ name = "data", path = "data", size = "1GiB" }]
environment = { PASSWORD = "\${secrets:shop/db}" }
[[services]]
name = "web"
command = ["run"]
cpu = 0.1
uses = ["db"]
routes = [{ host = "shop.example.com" }]
volumes = [{ name = "uploads", path = "uploads" }]
environment = { DB_PASSWORD = "\${secrets:shop/db}" }
[[services]]
name = "worker"
command = ["run"]
cpu = 0.1
environment = { KEY = "\${secrets:shop/key}" }
`;
const path = "shop/db";
const uploads = "shop._app.uploads";
const generated = { generatedSecrets: [path, "shop/key"] };

class Shop extends Site {
  key = deriveSealingKey(caKeys.old);

  get password(): string | undefined {
    return unseal(this.key, path, sealedAt(this.world, path)!)?.toString();
  }

  setSecret(name: string, value: string): void {
    this.must("SetSecret", name, { sealed: seal(this.key, name, Buffer.from(value)) });
  }

  /** `password` is the one in the backup. Resolves with the job. */
  restore(volume: string, password?: string, outcome: object = {}): Promise<string> {
    const sealedSecrets = password === undefined ? [] : [{ path, sealed: seal(this.key, path, Buffer.from(password)) }];
    return this.#replace(volume, { kind: "restore", from: volume, backup: "b359aec7" }, { sealedSecrets, ...outcome });
  }

  undo(volume: string, job: string): Promise<string> {
    return this.#replace(volume, { kind: "rollback", name: keptSnapshotName(job) }, {});
  }

  /** A restore of the cluster's secrets to a backup that has none. */
  planWithoutSecrets() {
    const { things, kept } = planRestore(registry, this.world, [], () => true);
    return { removed: things.map(({ id }) => id), why: kept.find(({ id }) => id === path)?.why };
  }

  async #replace(volume: string, task: object, outcome: object): Promise<string> {
    const job = await ask(this, task, volume);
    await report(this, job, { staged: true });
    await this.pass(2_000);
    await report(this, job, { outcome: { ...outcome, kept: { name: keptSnapshotName(job), volumes: [volume] } } });
    await this.pass(2_000);
    return job;
  }
}

async function deployed({ instances = 1, level = 8, agentLevel = 8 } = {}): Promise<Shop> {
  const shop = new Shop();
  shop.apply([FeatureLevelRaised.of("home", { from: level - 1, level })]);
  for (const node of ["a1", "a2"]) shop.reportAgent(node, { level: agentLevel });
  for (const name of [...generated.generatedSecrets, "restic"]) shop.setSecret(name, "present");
  await shop.deploy(blueprint(instances), undefined, generated);
  await shop.pass(20_000);
  return shop;
}

describe("the restore of a volume", () => {
  it("brings the password back, and an undo takes it back also after a rotation of the cluster secret", async () => {
    const shop = await deployed();
    const restore = await shop.restore("db.0.data", "former");
    expect(shop.password).toBe("former");
    expect(shown(shop, restore).outcome).not.toHaveProperty("sealedSecrets");

    const oldKey = shop.key;
    shop.key = deriveSealingKey(caKeys.now);
    for (const command of resealing(shop.world, oldKey, shop.key)) shop.try(command, memberOf("n1"));
    expect(countSealedBy(shop.world, oldKey.id)).toBe(0);
    const undo = await shop.undo("db.0.data", restore);
    expect(shop.password).toBe("present");
    await shop.undo("db.0.data", undo);
    expect(shop.password).toBe("former");
  });

  it("changes the password only when all its volumes have come back with the same one", async () => {
    const shop = await deployed({ instances: 2 });
    const first = await shop.restore("db.0.data", "former");
    expect(shown(shop, first).outcome.secrets?.[0]).toMatchObject({ path, state: "waiting", volume: "db.1.data" });
    await shop.restore("db.1.data", "another");
    expect(shop.password).toBe("present");
    await shop.restore("db.1.data", "former");
    expect(shop.password).toBe("former");
  });

  it("ends with a backup only once the password of its data is back", async () => {
    const shop = await deployed({ instances: 2, level: 9, agentLevel: 9 });
    for (const backup of [made.backup, { ...made.backup, id: "cccccccc" }]) {
      await report(shop, await ask(shop, { kind: "backup" }), { outcome: { backup } });
      await report(shop, lastJob(shop), { outcome: {} });
    }
    const hasBackupJob = () => showCatalog(shop.world, "db.0.data").jobs.some(({ task }) => task.kind === "backup");
    await shop.restore("db.0.data", "former");
    await shop.pass(20_000);
    expect([shop.password, hasBackupJob()]).toEqual(["present", false]);
    await shop.restore("db.1.data", "former");
    await shop.pass(20_000);
    expect([shop.password, hasBackupJob()]).toEqual(["former", true]);
  });

  it("does not wait for the volume of an instance that was scaled away", async () => {
    const shop = await deployed({ instances: 2 });
    await shop.deploy(blueprint(1), undefined, { ...generated, confirmVolumes: ["db.1.data"] });
    await shop.pass(20_000);
    expect(listHoldingVolumes(shop.world, path)).toContain("db.1.data");
    await shop.restore("db.0.data", "former");
    expect(shop.password).toBe("former");
  });

  it.for([
    { line: 'volumes = [{ name = "data", path = "data", size = "1GiB" }]', state: "waiting", password: "present" },
    { line: "", state: "shared", password: "present" },
    { line: 'uses = ["shop/db"]', state: "restored", password: "former" },
  ])("changes the password of another application only if that is a client: $state", async ({ line, state, password }) => {
    const shop = await deployed();
    await shop.deploy(`name = "other"
[[services]]
name = "store"
command = ["run"]
cpu = 0.1
environment = { PASSWORD = "\${secrets:shop/db}" }
${line}`);
    const job = await shop.restore("db.0.data", "former");
    expect(shown(shop, job).outcome.secrets?.[0]).toMatchObject({ path, state });
    expect(shop.password).toBe(password);
  });

  it("replaces a password that a former cluster has sealed", async () => {
    const shop = await deployed();
    shop.key = deriveSealingKey(caKeys.now);
    await shop.restore("db.0.data", "former");
    expect(shop.password).toBe("former");
  });

  it("can end the outages only of its users and their clients", async () => {
    const { world } = await deployed();
    const listNeeding = (volume: string) => ["db", "web", "worker"].filter((id) => needsVolume(world, id, volume));
    expect(listNeeding("db.0.data")).toEqual(["db", "web"]);
    expect(listNeeding(uploads)).toEqual(["web"]);
  });

  it("leaves the password alone if it is of a client's files, fails, or has no value", async () => {
    const shop = await deployed();
    await shop.restore(uploads, "former");
    await shop.restore("db.0.data", "former", { fault: "a disk is full" });
    const job = await shop.restore("db.0.data");
    expect(shop.password).toBe("present");
    expect(shown(shop, job).outcome.secrets).toContainEqual({ path, state: "unknown" });
  });

  it("lets its node have only its own secrets sealed, and only meanwhile", async () => {
    const shop = await deployed();
    const job = await ask(shop, { kind: "restore", from: "db.0.data", backup: "b359aec7" });
    const name = shown(shop, job).node ?? "";
    const secrets = { forAgent: async () => [], keyring: async () => [shop.key] as const };
    const answer = answerer({ secrets, store: shop, gateway: { barrier: async () => 1 }, clusterId, clock: () => 0 });
    const agent = { name, clusterId, digest: shop.world.get(agents, name)?.row.key ?? "", publicKey: "", from: 0, until: 1 };
    const askToSeal = async (secret: string) => (await answer(agent, [{ path: secret }], undefined, [btoa("former")]))[0];
    expect(await askToSeal(path)).toHaveProperty("value");
    expect(await askToSeal("restic")).toHaveProperty("fault");
    await report(shop, job, { outcome: { fault: "a disk is full" } });
    expect(await askToSeal(path)).toHaveProperty("fault");
  });

  it("counts as an outage until the users of the password have been told", async () => {
    const shop = await deployed();
    const explain = (id: string) => findOutage(shop.world, id, shop.clock.now())?.why;
    await shop.restore("db.0.data", "former");
    expect(explain("db")).toBe("its secret shop/db has just changed");
    shop.try({ type: "ReconcileSecret", id: path }, memberOf("n1"));
    expect(explain("web")).toMatch(/^starting/);
    await shop.pass(10_000);
    expect(explain("db")).toBeUndefined();
    expect(explain("web")).toBe("no entrance serves");
  });
});

it("a backup that lacks a secret is a problem of its volume", async () => {
  const shop = await deployed();
  await report(shop, await ask(shop, { kind: "backup" }), { outcome: { ...made, missingSecrets: [path] } });
  expect(showCatalog(shop.world, "db.0.data").problems).toEqual([expect.stringContaining("lacks the secret shop/db")]);
});

it("a key that only a service without volumes names belongs to all data of the application", async () => {
  const { world } = await deployed();
  expect(listHoldingVolumes(world, "shop/key").toSorted()).toEqual(["db.0.data", uploads]);
});

it("the order of a backup names the secrets", async () => {
  const shop = await deployed();
  const { order } = shop.world.get(volumeJobs, await ask(shop, { kind: "backup" }))!.row;
  expect(order!.secrets?.map(({ use }) => use)).toEqual(["db PASSWORD 0", "worker KEY 0"]);
});

it("the backup of a whole machine has the secrets of its disks", async () => {
  const shop = await deployed();
  const { row } = shop.world.get(volumeJobs, await ask(shop, { kind: "backup" }))!;
  const vm = { instance: "db.0", revision: 1, disks: [row.volume] };
  expect(secretTerms(shop.world, { ...row, vm }).secrets?.[0]?.path).toBe(path);
});

describe("the restore of the cluster", () => {
  it("keeps a secret unless it is named", async () => {
    const shop = await deployed();
    expect(shop.planWithoutSecrets().why).toContain("it belongs to the data in shop/db.0.data");
    const backup = [{ noun: "secret", id: path, wanted: { sealed: seal(shop.key, path, Buffer.from("former")) } }];
    const { things } = planRestore(registry, shop.world, backup, chosenBy(registry, ["secret/shop/db"]));
    expect(things).toMatchObject([{ id: path, kind: "changed" }]);
  });

  it("keeps the secrets of a removed application for as long as its volumes", async () => {
    const shop = await deployed();
    for (const service of ["worker", "web", "db"]) await shop.order("RemoveService", service);
    await shop.pass(10_000);
    expect(shop.planWithoutSecrets().removed).not.toContain(path);
    expect(shop.planWithoutSecrets().removed).not.toContain("shop/key");
    for (const volume of ["db.0.data", uploads]) await shop.order("DeleteVolume", volume);
    expect(shop.planWithoutSecrets().removed).toContain(path);
  });
});

it("a deployment warns before it generates a password for data that exists", async () => {
  const shop = await deployed();
  shop.must("RemoveSecret", path, { force: true });
  const { warnings } = await shop.deploy(blueprint(), undefined, { ...generated, dryRun: true });
  expect(warnings.join()).toContain(
    "the secret shop/db gets a new value, and the data in shop/db.0.data may need the former one",
  );
});

it("the password of a repository stays with a volume that has outlived its application", async () => {
  const shop = await deployed();
  await report(shop, await ask(shop, { kind: "backup" }, uploads), { outcome: made });
  await report(shop, jobsOf(shop.world, uploads).at(-1)!.id, { outcome: {} });
  for (const service of ["worker", "web", "db"]) await shop.order("RemoveService", service);
  await shop.pass(60_000);
  for (const { id } of [...shop.world.all(workloads)]) await shop.order("RemoveWorkload", id, { purge: true, volumes: true });
  await shop.pass(60_000);
  expect(shop.world.get(workloads, "web")).toBeUndefined();

  const locked = /^conflict: secret restic is the password of a repository/;
  expect(refusal(shop, "RemoveSecret", "restic", { force: true })).toMatch(locked);
  expect(refusal(shop, "SetSecret", "restic", { sealed: seal(shop.key, "restic", Buffer.from("other")) })).toMatch(locked);
  expect(shop.planWithoutSecrets().removed).not.toContain("restic");

  await shop.order("DeleteVolume", uploads);
  await shop.pass(60_000);
  expect(refusal(shop, "RemoveSecret", "restic", { force: true })).toBe("ok");
});
