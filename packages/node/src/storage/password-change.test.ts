/** The change of a database's password, and a release that cannot open it: the real rules, with nodes that report what the test says. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { revertProjectValues } from "@aether/core/internal/delivery/application/project-values";
import { services } from "@aether/core/internal/delivery/application/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { commitCommand, plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { DatabaseAssigned, DatabaseFound } from "@aether/core/internal/storage/database/events";
import { planValues } from "@aether/core/internal/storage/password-change/client-values";
import { passwordChangeController } from "@aether/core/internal/storage/password-change/decide";
import { passwordChanges } from "@aether/core/internal/storage/password-change/state";
import { findTarget } from "@aether/core/internal/storage/password-change/target";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { secretController } from "@aether/core/internal/workloads/secret/decide";
import { SecretAdopted } from "@aether/core/internal/workloads/secret/events";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { describe, expect, it } from "vitest";
import { fromPure } from "../cluster/runner/controller.ts";
import { Site } from "../delivery/deployments/testing/site.ts";
import { deriveSealingKey, seal, unseal } from "../workloads/secrets/seal.ts";
import { caKeys } from "../workloads/secrets/testing/secret-market.ts";

const key = deriveSealingKey(caKeys.old);
const data = "db.0.data";
const values = {
  "shop/DB_PASS": "postgres",
  "shop/DB_USER": "postgres",
  "shop/worker.DB_PASSWORD": "postgres",
  "shop/DATABASE_URL": "postgres://postgres:postgres@db/postgres",
  "shop/REDIS_PASSWORD": "postgres",
};
const secret = (name: string): string => `"\${secrets:shop/${name}}"`;
const service = (name: string, environment: string, command = "run"): string =>
  `[[services]]\nname = "${name}"\ncommand = ["${command}"]\ncpu = 0.1\nenvironment = { ${environment} }\n`;
const database = (environment = `POSTGRES_PASSWORD = ${secret("DB_PASS")}`, command = "run"): string =>
  `${service("db", environment, command)}volumes = [{ name = "data", path = "data", size = "1GiB" }]\n`;
const clients = [
  service("web", 'DB_URL = "postgres://app:${secrets:shop/DB_PASS}@db/app"'),
  service("worker", `DB_USER = ${secret("DB_USER")}, DB_PASSWORD = ${secret("worker.DB_PASSWORD")}`),
  service("report", `DATABASE_URL = ${secret("DATABASE_URL")}`),
  service("cache", `REDIS_PASSWORD = ${secret("REDIS_PASSWORD")}`),
].join("");

class Shop extends Site {
  static async open(blueprint = database() + clients): Promise<Shop> {
    const shop = new Shop();
    shop.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    for (const node of ["a1", "a2"]) shop.reportAgent(node, { level: 9 });
    for (const [path, value] of Object.entries(values)) shop.offer(path, value);
    await shop.pass(2_000);
    await shop.deploy(blueprint);
    shop.apply([DatabaseFound.of(data, { database: { engine: "postgresql", version: "17", path: "" } })]);
    await shop.assign(shop.world.get(volumes, data)?.row.node ?? "");
    return shop;
  }

  protected override moreControllers() {
    return [fromPure(passwordChangeController), fromPure(secretController([]))];
  }

  get change() {
    return this.world.get(passwordChanges, "db")?.row;
  }

  get restarted(): readonly string[] {
    return this.events("WorkloadRestarted").map(({ id }) => id.replace(/-r\d+$/, ""));
  }

  assign(node: string): Promise<void> {
    this.apply([DatabaseAssigned.of(data, { node, incarnation: 0, terms: null })]);
    return this.pass();
  }

  read = (path: string): string | undefined => {
    const sealed = sealedAt(this.world, path);
    return sealed && unseal(key, path, sealed)?.toString();
  };

  offer(path: string, value: string) {
    return this.try({ type: "OfferSecret", id: path, sealed: seal(key, path, Buffer.from(value)), dryRun: false });
  }

  /** Resolves with the refusal, or "accepted". */
  async begin(password: string): Promise<string> {
    const target = findTarget(this.world, operator, "db");
    const planned = "rejected" in target ? target : planValues(this.world, target, { password, isRoot: false, read: this.read });
    if ("rejected" in planned) return `${planned.message}; ${planned.hint}`;
    const secrets = Array.from(planned, ([path, value]) => ({ path, sealed: seal(key, path, Buffer.from(value)) }));
    const refusal = this.refusal({ type: "ChangePassword", id: "db", secrets });
    await this.pass(5_000);
    return refusal;
  }

  answer(fault: string | null, node = this.change?.node ?? ""): Promise<void> {
    this.receipt(node, "ReportPasswordChange", "db", { index: this.change?.begun.index, fault });
    return this.pass(5_000);
  }
}

describe("a new password", () => {
  it("restarts the clients once the database has it, and never the database", async () => {
    const shop = await Shop.open();
    expect(await shop.begin("second")).toBe("accepted");
    expect(shop.restarted).toEqual([]);
    await shop.answer(null);
    expect(shop.restarted.toSorted()).toEqual(["report", "web", "worker"]);
    expect(Object.keys(values).map(shop.read)).toEqual([
      "second",
      "postgres",
      "second",
      "postgres://postgres:second@db/postgres",
      "postgres",
    ]);
  });

  it("stays when the project is deployed with the earlier one", async () => {
    const shop = await Shop.open();
    await shop.begin("second");
    await shop.answer(null);
    expect(shop.offer("shop/DB_PASS", "postgres")).toMatchObject({ answer: { outcome: "unchanged", isOverridden: true } });
    expect(shop.read("shop/DB_PASS")).toBe("second");
  });

  it("is taken back if the database refuses it, and the project's values count as before", async () => {
    const shop = await Shop.open();
    await shop.begin("second");
    await shop.answer("no role");
    expect(Object.keys(values).map(shop.read)).toEqual(Object.values(values));
    expect(shop.restarted).toEqual([]);
    expect(shop.offer("shop/DATABASE_URL", "another")).toMatchObject({ answer: { outcome: "changed" } });
  });

  it("follows the volume to another node, whose receipt alone counts", async () => {
    const shop = await Shop.open();
    await shop.begin("second");
    const first = shop.change?.node;
    expect(await shop.begin("third")).toContain("is being changed");
    await shop.assign(first === "a1" ? "a2" : "a1");
    await shop.answer(null, first);
    expect(shop.change?.end).toBeNull();
    await shop.answer(null);
    expect(shop.change?.end).toMatchObject({ fault: null });
  });

  it("gives way to a value that somebody sets meanwhile", async () => {
    const shop = await Shop.open();
    await shop.begin("second");
    await shop.order("SetSecret", "shop/DB_PASS", { sealed: seal(key, "shop/DB_PASS", Buffer.from("by hand")), force: true });
    expect(shop.change?.end?.fault).toContain("was set meanwhile");
    expect([shop.read("shop/DB_PASS"), shop.read("shop/worker.DB_PASSWORD")]).toEqual(["by hand", "postgres"]);
  });

  it("in the secret alone is refused, whether set or offered, unless it is forced", async () => {
    const shop = await Shop.open();
    const path = "shop/DB_PASS";
    const set = (value: string, more = {}) =>
      shop.refusal({ type: "SetSecret", id: path, sealed: seal(key, path, Buffer.from(value)), ...more });
    expect(set("postgres")).toBe("accepted");
    expect(set("second")).toContain("is the password of");
    expect(JSON.stringify(shop.offer(path, "second"))).toContain("aether database password shop/db -");
    expect(shop.read(path)).toBe("postgres");
    expect(set("second", { force: true })).toBe("accepted");
    expect(shop.read(path)).toBe("second");
  });

  it("in the secret alone is taken if the database's own script may set it", async () => {
    const shop = await Shop.open(database(`PGPASSWORD = ${secret("DB_PASS")}`));
    await shop.order("SetSecret", "shop/DB_PASS", { sealed: seal(key, "shop/DB_PASS", Buffer.from("second")) });
    expect(shop.read("shop/DB_PASS")).toBe("second");
  });

  it("in a commit alone is refused with the command, unless the database's own script may set it", async () => {
    const commit = async (variable: string): Promise<string> => {
      const shop = await Shop.open(database(`${variable} = ${secret("DB_PASS")}`));
      shop.must("SetGitSource", "fleet", { spec: plainSpec });
      const secrets = [{ path: "shop/DB_PASS", sealed: seal(key, "shop/DB_PASS", Buffer.from("second")) }];
      return JSON.stringify(shop.try(...commitCommand(shop.world, "a password", {}, { secrets })));
    };
    expect(await commit("POSTGRES_PASSWORD")).toContain("aether database password shop/db -");
    expect(await commit("PGPASSWORD")).not.toContain("database password");
  });

  it("stays through later commits of a project in git, also after a further change that the database has refused", async () => {
    const shop = await Shop.open();
    shop.must("SetGitSource", "fleet", { spec: plainSpec });
    const path = "shop/DB_PASS";
    shop.apply([SecretAdopted.of(path, { application: "shop" })]);
    const secrets = [{ path, sealed: seal(key, path, Buffer.from("postgres")), project: "shop" }];
    const sinceBase = [{ id: `secret/${path}`, isChanged: false }];
    for (const fault of [null, "no role"]) {
      await shop.begin(`after ${fault}`.replaceAll(" ", "-"));
      await shop.answer(fault);
      const answer = shop.try(...commitCommand(shop.world, `after ${fault}`, {}, { secrets, sinceBase }));
      expect(JSON.stringify(answer)).not.toContain("database password");
      expect(shop.read(path)).toBe("after-null");
    }
  });

  it("stays in a client's own secret when that client is rolled back", async () => {
    const shop = await Shop.open();
    const path = "shop/worker.DB_PASSWORD";
    shop.apply([SecretAdopted.of(path, { application: "shop" })]);
    await shop.pass(1_000);
    await shop.deploy(database() + clients.replace("DB_USER =", 'NEW = "1", DB_USER ='));
    expect(await shop.begin("second")).toBe("accepted");
    await shop.answer(null);
    const worker = shop.world.get(services, "worker") ?? expect.unreachable();
    const { release } = shop.world.get(deployments, "worker.1")?.row ?? expect.unreachable();
    const { notes } = revertProjectValues(shop.world, worker, release, []);
    expect(notes).toEqual([`the secret ${path} keeps its present value, because it was changed apart from a release`]);
  });

  it.for([
    ["a literal", database('POSTGRES_PASSWORD = "hush"'), "second", "move the present password into .env"],
    [
      "a client's literal",
      database() + service("web", 'DB_PASSWORD = "postgres"'),
      "second",
      "DB_PASSWORD of web has the password itself",
    ],
    ["what would break a URL", database() + clients, "a@b", "DB_URL of web has the password in a URL"],
    ["two lines", database(), "a\nb", "one line"],
  ] as const)("is refused for %s", async ([, blueprint, password, refusal]) => {
    expect(await (await Shop.open(blueprint)).begin(password)).toContain(refusal);
  });
});

it("a release that cannot open the data fails at once, and the instance runs on", async () => {
  const shop = await Shop.open(database('A = "b"', "/usr/lib/postgresql/17/bin/postgres"));
  shop.loadsInputs = false;
  await shop.deploy(database('A = "b"', "/usr/lib/postgresql/18/bin/postgres"));
  const [{ id, row } = expect.unreachable()] = shop.world.all(successors);
  shop.receipt(row.node, "ReportSuccessor", id, { index: row.chosen.index, fault: "18 cannot open 17", isFinal: true });
  await shop.pass(5_000);
  expect(JSON.stringify(shop.deployment("db.2"))).toContain("runs on: 18 cannot open 17");
  expect(shop.deployment("db.2").state).toBe("rolled-back");
  expect(shop.events("PlacementStopOrdered")).toEqual([]);
});
