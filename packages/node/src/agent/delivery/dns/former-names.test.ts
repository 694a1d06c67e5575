import { expect, it } from "vitest";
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
