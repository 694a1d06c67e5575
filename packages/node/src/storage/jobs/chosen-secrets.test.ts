/** Which of the secrets that a person has chosen go with the data, and what a Compose project's next deployment does to them. */
import { chosenBy } from "@aether/core/internal/cluster/backup-format/plan";
import { planRestore as planClusterRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { registry } from "@aether/core/internal/registry";
import { planRestore } from "@aether/core/internal/storage/backup/replaced-data";
import { formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { keptSnapshotName } from "@aether/core/internal/storage/job/limits";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { formatRecovery, planRecovery } from "@aether/core/internal/storage/recovery/plan";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { listHoldingVolumes } from "@aether/core/internal/workloads/secret/holders";
import { SecretAdopted } from "@aether/core/internal/workloads/secret/events";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { describe, expect, it } from "vitest";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { resealing } from "../../workloads/secrets/reseal.ts";
import { seal, unseal, deriveSealingKey } from "../../workloads/secrets/seal.ts";
import { caKeys } from "../../workloads/secrets/testing/secret-market.ts";
import { ask, id, made, report, restore, shown } from "./testing/job-market.ts";

const password = "shop/DB_PASS";
const uploads = "web.0.uploads";
const secret = (name: string): string => `"\${secrets:${name}}"`;

interface Variation {
  readonly web?: string;
  readonly uses?: string;
  readonly db?: string;
  readonly more?: string;
}

const blueprint = ({ web = `DB_PASS = ${secret(password)}`, uses = '"db"', db = "", more = "" }: Variation) => `
[backup]
repository = "/backups"
password = ${secret("restic")}
[[services]]
name = "db"
command = ["run"]
cpu = 0.1
ports = [{ name = "sql", protocol = "tcp" }]
volumes = [{ name = "data", path = "data", size = "1GiB"${db} }]
environment = { POSTGRES_PASSWORD = ${secret(password)} }
[[services]]
name = "web"
command = ["run"]
cpu = 0.1
uses = [${uses}]
volumes = [{ name = "uploads", path = "uploads", size = "1GiB" }]
environment = { ${web} }
${more}`;

class Shop extends Site {
  key = deriveSealingKey(caKeys.old);

  read(path = password): string | undefined {
    const sealed = sealedAt(this.world, path);
    return sealed && unseal(this.key, path, sealed)?.toString();
  }

  /** As a deployment of the project does with a value of its `.env`. */
  offer(value: string, path = password) {
    const result = this.try({ type: "OfferSecret", id: path, sealed: seal(this.key, path, Buffer.from(value)), dryRun: false });
    return result.ok ? result.answer : result.rejection;
  }

  async changePassword(value: string): Promise<void> {
    await this.pass(2_000);
    this.offer(value);
    await this.pass(5_000);
  }

  /** Resolves with the values that the order lets the node put into the backup. */
  async backUp(volume = id): Promise<Readonly<Record<string, string>>> {
    const job = await ask(this, { kind: "backup" }, volume);
    const paths = this.world.get(volumeJobs, job)?.row.order?.secrets?.map(({ path }) => path) ?? [];
    await report(this, job, { outcome: made });
    for (const upkeep of this.world.by(volumeJobs, "open", "running")) await report(this, upkeep.id, { outcome: {} });
    return Object.fromEntries(paths.map((path) => [path, this.read(path) ?? ""]));
  }

  /** Resolves with the job. The node reports those of the backup's values that the order asks for. */
  async replaceData(task: object, backup: Readonly<Record<string, string>> = {}): Promise<string> {
    const job = await ask(this, task);
    const asked = this.world.get(volumeJobs, job)?.row.order?.secrets ?? [];
    const sealedSecrets = asked.flatMap(({ path }) =>
      path in backup ? { path, sealed: seal(this.key, path, Buffer.from(backup[path] ?? "")) } : [],
    );
    await report(this, job, { staged: true });
    await this.pass(2_000);
    await report(this, job, { outcome: { sealedSecrets, kept: { name: keptSnapshotName(job), volumes: [id] } } });
    await this.pass(2_000);
    return job;
  }
}

async function deployed(variation: Variation = {}): Promise<Shop> {
  const shop = new Shop();
  shop.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
  for (const node of ["a1", "a2"]) shop.reportAgent(node, { level: 9 });
  for (const path of [password, "shop/other", "restic"]) shop.offer("first", path);
  await shop.deploy(blueprint(variation));
  await shop.pass(20_000);
  return shop;
}

async function restoredAfterChange(): Promise<{ shop: Shop; job: string }> {
  const shop = await deployed();
  const backup = await shop.backUp();
  await shop.changePassword("second");
  return { shop, job: await shop.replaceData(restore, backup) };
}

describe("a database's password from .env", () => {
  it("comes back with the data, and an undo takes it back", async () => {
    const { shop, job } = await restoredAfterChange();
    expect(shop.read()).toBe("first");
    await shop.replaceData({ kind: "rollback", name: keptSnapshotName(job) });
    expect(shop.read()).toBe("second");
    expect(shop.offer("second")).toEqual({ outcome: "unchanged" });
  });

  it("is named by the plans of a restore and of a recovery only if it was set after the backup", async () => {
    const shop = await deployed();
    await shop.backUp();
    const { backups } = catalogOf(shop.world, id);
    const formatPlans = (): string => {
      const restorePlan = planRestore(shop.world, id);
      const volume = showVolume(shop.world, shop.world.get(volumes, id)!, shop.clock.now());
      const recovery = planRecovery(volume, { backups, restorePlan, answeringNodes: [], hasReadyPeers: false });
      return formatPlannedSecrets([restorePlan], backups[0]?.at) + formatRecovery(recovery, shop.clock.now());
    };
    expect(formatPlans()).not.toContain("secret");
    await shop.changePassword("second");
    expect(formatPlans().split("\n")).toEqual([
      expect.stringContaining("the secret shop/DB_PASS was set later, and goes back"),
      expect.stringContaining("the secret shop/DB_PASS goes back"),
    ]);
  });

  it("stays at each deployment with the newer password, also after a rotation of the cluster secret", async () => {
    const { shop } = await restoredAfterChange();
    const kept = { outcome: "kept", cameWithData: true };
    expect([shop.offer("second"), shop.offer("second")]).toEqual([kept, kept]);
    const oldKey = shop.key;
    shop.key = deriveSealingKey(caKeys.now);
    for (const command of resealing(shop.world, oldKey, shop.key)) shop.try(command, memberOf("n1"));
    expect(shop.offer("second")).toEqual(kept);
    expect(shop.read()).toBe("first");
  });

  it("follows the project's next change after a restore", async () => {
    const { shop } = await restoredAfterChange();
    expect(shop.offer("third")).toEqual({ outcome: "changed" });
    expect(shop.read()).toBe("third");
  });

  it("comes from the cluster's own record if the backup lacks it, without a warning if it has not changed", async () => {
    const shop = await deployed();
    await shop.backUp();
    expect(shown(shop, await shop.replaceData(restore)).outcome.secrets).toBeUndefined();
    await shop.changePassword("second");
    await shop.replaceData(restore);
    expect(shop.read()).toBe("first");
  });

  it("comes back after it was removed", async () => {
    const shop = await deployed();
    const backup = await shop.backUp();
    shop.must("RemoveSecret", password, { force: true });
    await shop.replaceData(restore, backup);
    expect(shop.read()).toBe("first");
  });

  it("goes back with a replica that is older than its change", async () => {
    const shop = await deployed({ db: ', replicate_every = "1h"' });
    await shop.changePassword("second");
    const { node, replica } = shop.world.get(volumes, id)!.row;
    await shop.contact(node, "lost");
    await shop.order("ConfirmFence", node, { because: "unplugged" });
    await shop.order("PromoteVolume", id, { maxLossMs: 1e9 });
    const { index } = shop.world.get(volumes, id)!.row;
    shop.receipt(replica!.node, "ReportVolume", id, { index, leftovers: [], unpacked: true });
    await shop.pass();
    expect(shop.world.get(volumes, id)?.row.node).toBe(replica?.node);
    expect(shop.read()).toBe("first");
  });

  it("stays in a restore of the cluster, as the data does", async () => {
    const { world } = await deployed();
    const { kept } = planClusterRestore(registry, world, [], chosenBy(registry, []));
    expect(kept.find((thing) => thing.id === password)?.why).toContain("it belongs to the data in shop/db.0.data");
  });

  it("is removed only by force for as long as its data is kept", async () => {
    const shop = await deployed();
    for (const service of ["web", "db"]) await shop.order("RemoveService", service);
    await shop.pass(10_000);
    const remove = () => shop.try({ type: "RemoveSecret", id: password, force: false });
    expect(remove()).toMatchObject({
      rejection: { reason: "conflict", message: expect.stringContaining(id), hint: expect.stringContaining("--force") },
    });
    for (const volume of [id, uploads]) await shop.order("DeleteVolume", volume);
    expect(remove().ok).toBe(true);
  });
});

const other = secret("shop/other");
const worker = (rest: string): string => `[[services]]\nname = "worker"\ncommand = ["run"]\ncpu = 0.1\n${rest}`;

it.for<[string, Variation, readonly string[]]>([
  ["a key to the data", { web: `APP_KEY = ${other}` }, [uploads]],
  ["a key of a service without volumes", { more: worker(`environment = { SECRET_KEY_BASE = ${other} }`) }, [id, uploads]],
  ["a client's own copy of the database's password", { web: `DB_HOST = "db", DB_PASSWORD = ${other}` }, [id]],
  ["the same, under the database's name for it", { web: `POSTGRES_HOST = "db", POSTGRES_PASSWORD = ${other}` }, [id]],
  ["the password of a database elsewhere", { web: 'DATABASE_URL = "postgres://a:${secrets:shop/other}@b/c"', uses: "" }, []],
  ["the password for mail", { web: `SMTP_PASSWORD = ${other}` }, []],
  ["a key to an API", { web: `PAYMENTS_API_KEY = ${other}` }, []],
])("the volumes that hold %s", async ([, variation, holding]) => {
  const { world } = await deployed(variation);
  expect(listHoldingVolumes(world, "shop/other").toSorted()).toEqual(holding);
});

it("a service that gets all of .env does not hold the database's password", async () => {
  const cache = worker(
    `volumes = [{ name = "cache", path = "cache", size = "1GiB" }]\nenvironment = { DB_PASS = ${secret(password)} }`,
  );
  const { world } = await deployed({ more: cache });
  expect(listHoldingVolumes(world, password)).toEqual([id]);
});

it("the repository's password goes into no backup, although a service names it", async () => {
  const shop = await deployed({ web: `RESTIC_PASSWORD = ${secret("restic")}, APP_KEY = ${other}` });
  expect(Object.keys(await shop.backUp(uploads))).toEqual(["shop/other"]);
});

it("a restore of data takes a project's key back, and leaves its settings as they are", async () => {
  const paths = ["shop/ALLOW_SIGNUP", "shop/MASTERKEY"];
  const shop = await deployed();
  const change = (value: string): void => {
    for (const path of paths) shop.offer(value, path);
    shop.apply(paths.map((path) => SecretAdopted.of(path, { application: "shop" })));
  };
  change("first");
  const vault = `environment = { ALLOW_SIGNUP = ${secret(paths[0]!)}, MASTERKEY = ${secret(paths[1]!)},`;
  await shop.deploy(blueprint({}).replace("environment = {", vault));
  await shop.pass(60_000);
  const backup = await shop.backUp();
  const at = catalogOf(shop.world, id).backups[0]?.at ?? Number.NaN;
  change("second");
  await shop.pass(60_000);
  const formatPlan = (dataAt: number): string => formatPlannedSecrets([planRestore(shop.world, id)], dataAt);
  expect(formatPlan(at)).toMatch(/\nsettings that were changed later stay as they are: shop\/ALLOW_SIGNUP\n$/);
  expect(formatPlan(shop.clock.now())).toBe("");

  const job = await shop.replaceData(restore, backup);

  expect(paths.map((path) => shop.read(path))).toEqual(["second", "first"]);
  expect(shop.world.get(volumeJobs, job)?.row.outcome.secrets).toContainEqual({ path: paths[0], state: "setting", at });
  const ofUnknownTime = await shop.replaceData({ ...restore, backup: "0badc0de" });
  expect(shop.world.get(volumeJobs, ofUnknownTime)?.row.outcome.secrets).toContainEqual({ path: paths[0], state: "setting" });
});
