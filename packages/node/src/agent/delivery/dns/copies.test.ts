/** What short names mean within a stage whose own `db` has been removed. */
import { expect, it } from "vitest";
import type { ServiceRow } from "@aether/core/internal/delivery/application/state";
import { renderServiceName } from "@aether/core/internal/workloads/names/view";
import { Directory } from "./directory.ts";
import { dnsNameOf } from "./task-hosts.ts";
import { types } from "./wire.ts";

const stage = { application: "qa", copyOf: "shop" };
const cluster = {
  db: { application: "shop" },
  mail: { application: "post" },
  "qa-web": { ...stage, shortName: "web" },
  debugger: stage,
};

function directoryOf(services: Record<string, Partial<ServiceRow>>): Directory {
  const things: Record<string, unknown> = { "workload/qa-migrate": { application: "qa", tenant: null } };
  for (const [id, row] of Object.entries(services)) {
    things[`app-service/${id}`] = renderServiceName({ tenant: null, stable: null, ...row } as ServiceRow);
    things[`endpoint/${id}-r1.0.a`] = { node: "a1", pool: "default", host: "10.0.0.1", ports: [], alias: id };
  }
  const directory = new Directory(() => undefined);
  directory.take({ whole: true, things, removed: [] });
  return directory;
}

const finds = (directory: Directory, scope: string | undefined, name: string): boolean =>
  directory.zone().lookUp(null, `${name}.aether`, types.A, scope) !== null;

it.each(["qa-web", "debugger", "qa-migrate"])("%s finds production's db only by its full name", (scope) => {
  const directory = directoryOf(cluster);
  const names = ["db.service", "db-r1.service", "db.0.instance", "db.default.pool", "db.shop.app", "mail.service", "web.service"];
  expect(names.filter((name) => finds(directory, undefined, name))).toEqual(names.slice(0, -1));
  expect(names.filter((name) => finds(directory, scope, name))).toEqual(["db.shop.app", "mail.service", "web.service"]);
  expect(dnsNameOf(directory.names, scope, "db")).toBe("db.shop.app.aether");
});

it.each([
  ["another stage's", { application: "demo", copyOf: "shop" }],
  ["a renamed original's", { application: "store", formerNames: ["shop/db"] }],
])("a stage does not find %s db", (_whose, db) => {
  expect(finds(directoryOf({ ...cluster, db }), "qa-web", "db.service")).toBe(false);
});

it("production does not find the db of a stage that was deployed first", () => {
  const directory = directoryOf({ db: stage, "shop-web": { application: "shop", shortName: "web" } });
  expect(finds(directory, "shop-web", "db.service")).toBe(false);
});

it("a stage whose services have their names as ids does not find production's db either", () => {
  const directory = directoryOf({ ...cluster, "qa-web": stage });
  expect(["db.service", "db.shop.app"].map((name) => finds(directory, "qa-web", name))).toEqual([false, true]);
});

it("production does not find such a stage's service by its id", () => {
  expect(finds(directoryOf(cluster), "db", "debugger.service")).toBe(false);
});

it("an agent of 0.8.0 is still told which original a stage that is being removed must not find", () => {
  const row = { ...stage, tenant: null, stable: null, removing: true } as ServiceRow;
  expect(renderServiceName(row).leavingCopyOf).toBe("shop");
});
