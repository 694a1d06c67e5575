import { describe, expect, it } from "vitest";
import { readVisible } from "../../sources/object/kinds.ts";
import { blueprintText, workloadText } from "../../sources/testing/apply-bench.ts";
import { objectsIn } from "../../sources/testing/files.ts";
import { serviceVolumeText, StakesBench, volumeText } from "../../sources/testing/stakes-bench.ts";
import { volumes } from "../../storage/volume/state.ts";
import { operator } from "../../testing/rules-bench.ts";
import { idOfName } from "../../workloads/names/names.ts";
import { SetTenant } from "../../workloads/tenant/commands.ts";
import { RemoveWorkload } from "../../workloads/workload/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { RemoveService } from "./commands.ts";
import { serviceBackup } from "./restore.ts";
import { services } from "./state.ts";

const port = 'ports = [{ name = "sql", protocol = "tcp" }]';
const service = (name: string, more = ""): string => `[[services]]\nname = "${name}"\ncommand = ["serve"]\n${more}\n`;
const migrate = '[[jobs]]\nname = "migrate"\ncommand = ["migrate"]\nbefore = ["web"]\nuses = ["db"]\n';
const database = (name: string, more = "") => ({
  [`${name}.toml`]: blueprintText(name, `${port}\n${serviceVolumeText("data", more)}`, "db"),
});
const shop = (name: string, ofWeb = 'uses = ["db"]') => ({
  [`${name}.toml`]: `name = "${name}"\n${service("db", port)}${service("web", ofWeb)}${migrate}`,
});
const client = (more: string) => ({ "client.toml": workloadText(more) });

function benchWith(...applied: readonly Readonly<Record<string, string>>[]): StakesBench {
  const bench = new StakesBench();
  for (const texts of applied) bench.run(texts);
  return bench;
}

const templateOf = ({ world }: StakesBench, id: string) =>
  (world.get(services, id)?.row.stable?.spec ?? world.get(workloads, id)?.row.spec)?.template;
const volumeIds = ({ world }: StakesBench) => Array.from(world.all(volumes), ({ id }) => id).toSorted();

function remove(bench: StakesBench, id: string): void {
  bench.must(RemoveService.of(id, {}));
  bench.settle();
}

describe("the ids of a blueprint's services and jobs", () => {
  it("are their names where those are free, and else begin with the application's", () => {
    const { world } = benchWith(shop("shop"), shop("blog"));
    const idsIn = (application: string) => ["db", "web", "migrate"].map((name) => idOfName(world, application, name));
    expect(idsIn("shop")).toEqual(["db", "web", "migrate"]);
    expect(idsIn("blog")).toEqual(["blog-db", "blog-web", "blog-migrate"]);
    expect(world.get(workloads, "blog-migrate")?.row.spec).toMatchObject({
      before: ["blog-web"],
      template: { uses: ["blog-db"] },
    });
  });

  it("fit, and get a number where the longer id is taken too", () => {
    const long = "a-very-long-name-of-an-application-pr";
    const { world } = benchWith(database("shop"), database(`${long}-1`), database(`${long}-2`));
    expect([1, 2].map((number) => idOfName(world, `${long}-${number}`, "db"))).toEqual([
      "a-very-long-name-of-an-applic-db",
      "a-very-long-name-of-an-appl-db-2",
    ]);
  });

  it("leave the application as its file has it, so that the same file changes nothing, also with pruning", () => {
    const bench = benchWith(shop("shop"));
    const files = { ...shop("blog"), ...client('uses = ["blog/db"]') };
    bench.run(files, { owner: "team" });
    expect(bench.plan(files, { owner: "team", prune: true })).toEqual([]);
    const shown = JSON.stringify(objectsIn(files, bench.world, operator).map((each) => readVisible(bench.world, operator, each)));
    expect(shown).not.toMatch(/blog-|bindings|shortName/);
  });
});

it("a restore of one service is refused if its application has given that name to another", () => {
  const bench = benchWith(database("shop"), database("blog"));
  const wanted = serviceBackup.wanted(bench.world.get(services, "blog-db")!.row);
  bench.apply(serviceBackup.restore("blog-db-2", undefined, wanted) as never);
  expect(serviceBackup.check?.(bench.world, bench.world, new Set(["db"]))).toBeNull();
  expect(serviceBackup.check?.(bench.world, bench.world, new Set(["blog-db-2"]))?.message).toContain("would be blog/db");
});

describe("kept volumes", () => {
  it("go back to their application, also when the shorter id has become free", () => {
    const bench = benchWith({ "shop.toml": blueprintText("shop", port, "db") }, database("blog"));
    remove(bench, "blog-db");
    remove(bench, "db");
    expect(bench.stakes(database("blog"))).toEqual({ lines: [], asks: [] });
    bench.run(database("blog"));
    expect([idOfName(bench.world, "blog", "db"), volumeIds(bench)]).toEqual(["blog-db", ["blog-db.0.data"]]);
  });

  it("do not go to another application with the same names, which is told how to take them over", () => {
    const bench = benchWith(database("one"));
    remove(bench, "db");
    expect(bench.stakes(database("two"))).toEqual({ lines: ["volume two/db.0.data starts empty"], asks: [] });
    expect(bench.planned(database("two")).plan.notes).toEqual([
      'db starts with an empty volume. The data in db.0.data is kept for the application one; to take it over, give the volume: from = "one/db"',
    ]);
    bench.run(database("two", 'from = "one/db"'));
    expect([volumeIds(bench), bench.world.get(volumes, "db.0.data")?.row.workload]).toEqual([["db.0.data"], "two-db"]);
    remove(bench, "two-db");
    bench.run(database("two", 'from = "one/db"'));
    expect([volumeIds(bench), templateOf(bench, "two-db")?.volumes[0]?.from]).toEqual([["db.0.data"], "db"]);
  });

  it("of a workload go to the service that names it, and not to a copy of that service", () => {
    const bench = benchWith({ "db.toml": workloadText(volumeText()) });
    bench.must(RemoveWorkload.of("db", {}));
    bench.run(database("shop", 'from = "db"'));
    bench.run(database("staging", 'from = "db"'));
    expect(bench.world.get(volumes, "db.0.data")?.row.workload).toBe("shop-db");
    expect(volumeIds(bench)).toEqual(["db.0.data", "staging-db.0.data"]);
  });

  it("stay with the service that has adopted them, when its blueprint is deployed once more under another name", () => {
    const bench = benchWith({ "old.toml": workloadText(volumeText()) });
    bench.must(RemoveWorkload.of("old", {}));
    bench.run(database("shop", 'from = "old"'));
    bench.run(database("staging", 'from = "old"'));
    expect(volumeIds(bench)).toEqual(["old.0.data", "staging-db.0.data"]);
    expect(bench.plan({ ...database("shop", 'from = "old"'), ...database("staging", 'from = "old"') })).toEqual([]);
  });
});

describe("a name in a file", () => {
  const links = 'uses = ["db"]\nwait_for = ["db"]\nhost_aliases = { sql = "db" }';

  it("means the application's own service", () => {
    const bench = benchWith(shop("shop", links), shop("blog", links));
    expect(templateOf(bench, "web")).not.toHaveProperty("bindings");
    expect(templateOf(bench, "blog-web")).toMatchObject({
      uses: ["blog-db"],
      waitFor: ["blog-db"],
      hostAliases: { sql: "blog-db" },
    });
  });

  it("in wait_for alone means the application's own service too", () => {
    const image = `image = "registry.example.org/proxy@sha256:${"1".repeat(64)}"`;
    const text = `[[services]]\nname = "proxy"\n${image}\nnetworks = ["front"]\nwait_for = ["db"]`;
    const withProxy = (name: string) =>
      Object.fromEntries(Object.entries(database(name)).map(([file, blueprint]) => [file, `${blueprint}\n${text}`]));
    const template = templateOf(benchWith(withProxy("shop"), withProxy("blog")), "blog-proxy");
    expect([template?.waitFor, template?.uses]).toEqual([["blog-db"], undefined]);
  });

  it("outside applications means the only such service, and keeps that meaning when a second one comes", () => {
    const bench = benchWith(database("shop"), database("blog"));
    remove(bench, "db");
    bench.run(client('uses = ["db"]'));
    bench.run(database("wiki"));
    bench.run(client('uses = ["db"]\nmemory = "1GiB"'));
    expect(templateOf(bench, "client")?.uses).toEqual(["blog-db"]);
  });

  it("is refused with the candidates where it is ambiguous, also within one plan", () => {
    expect(new StakesBench().plan({ ...client('uses = ["db"]'), ...database("shop"), ...database("blog") })).toEqual([
      "conflict: workload client: db in uses can mean blog/db or shop/db",
    ]);
  });

  it.each([
    ['uses = ["wiki/db"]', "there is no service wiki/db"],
    ['uses = ["db", "blog/db"]', "db and blog/db in uses are the same service"],
    ['uses = ["shop/db", "shop-db"]', "shop/db and shop-db in uses would both be known as shop-db"],
  ])("refuses %s", (line, message) => {
    expect(benchWith(shop("shop")).plan(shop("blog", line))).toEqual([expect.stringContaining(message)]);
  });

  it("may be a host alias in a reference", () => {
    const text = 'uses = ["db-staging"]\nhost_aliases = { db = "db-staging" }\nenvironment = { DB = "${services:db}" }';
    const { world } = benchWith(client(text));
    const { spec } = world.get(workloads, "client")!.row;
    expect(spec.template.references).toBe(true);
  });

  it("of a peer group is shared by different applications, but not by copies of one", () => {
    const image = `image = "registry.example.org/db@sha256:${"1".repeat(64)}"\npeer_group = "backend"`;
    const member = (name: string, own: string) => ({ [`${name}.toml`]: blueprintText(name, image, own) });
    const bench = benchWith(member("shop", "db"), member("search", "index"), member("staging", "db"));
    const groups = () => ["db", "index", "staging-db"].map((id) => templateOf(bench, id)?.container?.peerGroup);
    expect(groups()).toEqual(["backend", "backend", "staging-backend"]);
    expect(bench.plan({ ...member("shop", "db"), ...member("staging", "db") })).toEqual([]);
  });
});

describe("a tenant's removed service that a workload without a tenant uses", () => {
  it("can be deployed again by that tenant, with its data", () => {
    const bench = new StakesBench();
    const image = `image = "registry.example.org/db@sha256:${"1".repeat(64)}"`;
    const volume = 'volumes = [{ name = "data", path = "/data", size = "1GiB" }]';
    const texts = { "shop.toml": blueprintText("shop", `${image}\n${volume}`, "db") };
    const asTenant = { as: { name: "ann@acme", role: "operator" } } as const;
    bench.must(SetTenant.of("acme", { tenant: { quota: {}, vlan: null } }));
    bench.run(texts, asTenant);
    bench.run(client('uses = ["shop/db"]'));
    remove(bench, "db");
    bench.run(texts, asTenant);
    expect([idOfName(bench.world, "shop", "db"), volumeIds(bench)]).toEqual(["db", ["db.0.data"]]);
  });
});
