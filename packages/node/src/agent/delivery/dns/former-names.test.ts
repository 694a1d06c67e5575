import { expect, it } from "vitest";
import type { ServiceRow } from "@aether/core/internal/delivery/application/state";
import { renderServiceName } from "@aether/core/internal/workloads/names/view";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { ApplicationNames } from "./application-names.ts";

const rows = {
  "app-service/db": { application: "shop", tenant: null },
  "app-service/test-db": { application: "qa", shortName: "postgres", formerNames: ["test/db"], tenant: null },
  "app-service/test-web": { application: "qa", shortName: "web", formerNames: ["test/web"], tenant: null },
};

it("a renamed service answers to its former name, which never falls to another application's", () => {
  const names = new ApplicationNames(new Map(Object.entries(rows)));
  expect([names.resolve("test-web", "db"), names.resolve("test-web", "postgres"), names.idOf("test", "db")]).toEqual([
    "test-db",
    "test-db",
    "test-db",
  ]);
});

it("a new holder of a former name has it", () => {
  const later = {
    "app-service/qa-db": { application: "qa", shortName: "db", tenant: null },
    "app-service/other": { application: "test", tenant: null },
  };
  const names = new ApplicationNames(new Map(Object.entries({ ...rows, ...later })));
  expect([names.resolve("test-web", "db"), names.idOf("test", "db")]).toEqual(["qa-db", undefined]);
});

it("a copy whose db has been removed does not get the original's", () => {
  const resolveFor = (web: Partial<ServiceRow>, name: string) => {
    const row = { application: "qa", shortName: "web", copyOf: "shop", tenant: null, stable: null, ...web } as ServiceRow;
    const things = { "app-service/db": rows["app-service/db"], "app-service/qa-web": renderServiceName(row) };
    return new ApplicationNames(new Map(Object.entries(things))).resolve("qa-web", name);
  };
  const spec = specOf({}, { uses: ["qa-db"], bindings: [{ key: "uses", written: "db", id: "qa-db" }] });
  expect(resolveFor({ stable: { spec } as ServiceRow["stable"] }, "db")).toBe("qa-db");
  expect([resolveFor({ removing: true }, "db"), resolveFor({ removing: true }, "mail")]).toEqual([undefined, "mail"]);
});
