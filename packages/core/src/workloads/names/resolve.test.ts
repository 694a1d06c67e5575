import { describe, expect, it } from "vitest";
import { ServiceDeclared } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { blueprintText, workloadText } from "../../sources/testing/apply-bench.ts";
import { serviceVolumeText, StakesBench } from "../../sources/testing/stakes-bench.ts";
import { operator } from "../../testing/rules-bench.ts";
import { fullNameOfPart, nameManyVolumes, nameOfVolume, namesField, resolveName, titleOfDeployment } from "./resolve.ts";
import type { NameKind } from "./words.ts";

/** shop/db has the id db. */
class NamesBench extends StakesBench {
  constructor() {
    super();
    this.run({ "shop.toml": blueprintText("shop", serviceVolumeText(), "db") });
  }

  /** A service with the id APPLICATION-NAME. */
  add(application: string, shortName: string, tenant: string | null = null): void {
    const { settings } = this.world.get(services, "db")!.row;
    this.apply([ServiceDeclared.of(`${application}-${shortName}`, { application, tenant, stage: null, settings, shortName })]);
  }

  /** Its volume is kept. */
  removeDatabase(): void {
    this.must({ type: "RemoveService", id: "db" });
    for (let step = 0; step < 4; step++) this.must({ type: "ReconcileService", id: "db" }, { role: "member", name: "n1" });
  }

  means(word: string, kind: NameKind = "workload", caller = operator.name): string {
    const matches = resolveName(this.world, { name: caller }, word, kind);
    return matches.map(({ id, fullName }) => `${fullName}=${id}`).join(" ");
  }
}

describe("a name in a command", () => {
  it("needs no application while there is only one", () => {
    const bench = new NamesBench();
    expect(["db", "DB", "shop/db", "blog/db"].map((word) => bench.means(word))).toEqual([
      "shop/db=db",
      "shop/db=db",
      "shop/db=db",
      "",
    ]);
  });

  it.each(["", ".0", ".3", "-r3", "-r3.1", ".0.data"])("keeps the ending '%s', and is ambiguous with it too", (ending) => {
    const bench = new NamesBench();
    bench.add("blog", "db");
    expect(bench.means(`db${ending}`)).toBe(`blog/db${ending}=blog-db${ending} shop/db${ending}=db${ending}`);
    expect(bench.means(`blog/db${ending}`)).toBe(`blog/db${ending}=blog-db${ending}`);
    expect(bench.means(`blog-db${ending}`)).toBe(`blog/db${ending}=blog-db${ending}`);
  });

  it("matches nothing of another tenant", () => {
    const bench = new NamesBench();
    bench.add("blog", "db", "red");
    bench.add("wiki", "db", "blue");
    expect(["db", "wiki/db", "wiki-db", "shop/db"].map((word) => bench.means(word, "workload", "ann@red"))).toEqual([
      "blog/db=blog-db",
      "",
      "",
      "",
    ]);
    expect(bench.means("wiki", "app", "ann@red")).toBe("");
  });

  it("means the workload outside an application, which has no other name", () => {
    const bench = new NamesBench();
    bench.run({ "cache.toml": workloadText() });
    bench.add("blog", "cache");
    expect(bench.means("cache")).toBe("cache=cache");
  });

  it("means the application for a command of applications", () => {
    const bench = new NamesBench();
    bench.add("blog", "shop");
    expect([bench.means("shop", "app"), bench.means("shop")]).toEqual(["shop=shop", "blog/shop=blog-shop"]);
  });

  it("is never a service where a whole volume is wanted, since a standalone volume may have the service's id", () => {
    expect(new NamesBench().means("shop/db", "volume")).toBe("");
  });

  it("is ambiguous for a volume while a removed application keeps one", () => {
    const bench = new NamesBench();
    bench.add("blog", "db");
    bench.removeDatabase();
    expect(bench.world.get(services, "db")).toBeUndefined();
    expect(bench.means("db")).toBe("blog/db=blog-db");
    expect(bench.means("db.0.data", "volume")).toBe("blog/db.0.data=blog-db.0.data shop/db.0.data=db.0.data");
    expect(fullNameOfPart(bench.world, "db.0.data")).toBe("shop/db.0.data");
  });
});

describe("a volume", () => {
  it("has its full name, also while only one application has such a service", () => {
    const bench = new NamesBench();
    expect(nameOfVolume(bench.world, "db.0.data")).toBe("shop/db.0.data");
    bench.add("blog", "db");
    const ids = ["db.0.data", "blog-db.0.data", "cache.0.data"];
    const names = ids.map((id) => nameOfVolume(bench.world, id));
    expect(names).toEqual(["shop/db.0.data", "blog/db.0.data", "cache.0.data"]);
    expect(ids.map(nameManyVolumes(bench.world))).toEqual(names);
  });

  it("is found by that name", () => {
    const bench = new NamesBench();
    bench.add("blog", "db");
    for (const id of ["db.0.data", "blog-db.0.data"]) {
      const name = nameOfVolume(bench.world, id);
      expect(bench.means(name, "volume")).toBe(`${name}=${id}`);
    }
  });

  it("that is kept does not get the name that another tenant's service has by now", () => {
    const bench = new NamesBench();
    bench.add("shop", "db", "red");
    bench.removeDatabase();
    const names = ["db.0.data", "shop-db.0.data"].map((id) => nameOfVolume(bench.world, id));
    expect(names.map((name) => bench.means(name, "volume"))).toEqual(["db.0.data=db.0.data", "shop/db.0.data=shop-db.0.data"]);
  });

  it("that stands alone does not get the name of the service that has its id", () => {
    expect(nameOfVolume(new NamesBench().world, "db")).toBe("db");
  });

  it("is called so in a refusal and in its hint", () => {
    const refusal = new NamesBench().try({ type: "PromoteVolume", id: "db.0.data", maxLossMs: 0 });
    expect(refusal).toMatchObject({
      message: expect.stringContaining("volume shop/db.0.data has no replica"),
      hint: "see: aether volume show shop/db.0.data",
    });
  });
});

it("a deployment is written so that it cannot be taken for an instance, and in full where its id would mislead", () => {
  const bench = new NamesBench();
  bench.add("blog", "db");
  expect(titleOfDeployment(bench.world, "blog-db.2")).toBe("release 2 of blog/db");
  expect(titleOfDeployment(bench.world, "db.2")).toBe("release 2 of shop/db");
});

it("a plan has the names of what it mentions by id, where they differ", () => {
  const bench = new NamesBench();
  expect(namesField(bench.world, ["db.0"], ["db.0.data"])).toEqual({ names: { "db.0.data": "shop/db.0.data" } });
  bench.add("blog", "db");
  expect(namesField(bench.world, ["db.0"], [])).toEqual({ names: { "db.0": "shop/db.0" } });
  expect(namesField(bench.world, ["alone.0"], ["alone.0.data"])).toEqual({});
});
