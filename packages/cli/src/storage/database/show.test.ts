import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { expect, it } from "vitest";
import { pickDatabase } from "./show.ts";
import { databaseFacts } from "./text.ts";

const database = (id: string) =>
  ({
    id,
    workload: id.split(".")[0],
    engine: "postgresql",
    windowMs: null,
    spans: [{ from: 1_200, until: 5_900 }],
  }) as unknown as DatabaseShown;

it("a database is named by its volume, or by a service that has only one", () => {
  const all = ["db.0.data", "shards.0.data", "shards.1.data"].map(database);
  expect([pickDatabase(all, "db").id, pickDatabase(all, "shards.1.data").id]).toEqual(["db.0.data", "shards.1.data"]);
  expect(() => pickDatabase(all, "shards")).toThrow("several databases");
  expect(() => pickDatabase(all, "web")).toThrow("no database is known");
});

it("only seconds that can be restored are shown", () => {
  expect(databaseFacts(database("db.0.data"))["restorable"]).toBe("1970-01-01 00:00:02 to 1970-01-01 00:00:05");
});
