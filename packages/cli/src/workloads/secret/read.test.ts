import { expect, it } from "vitest";
import { isOwnKey } from "./read.ts";

it.each([
  ["backup", ["the backups of workload db"], true],
  ["staff", ["the routes of web"], true],
  ["BACKUP_PASS", ["the backups of workload db"], false],
  ["db_pass", ["workload db", "the backups of workload db"], false],
  ["db_pass", [], false],
])("the secret %s with the users %j is left out of a printed .env: %s", (variable, usedBy, isLeftOut) => {
  expect(isOwnKey(variable, { usedBy })).toBe(isLeftOut);
});
