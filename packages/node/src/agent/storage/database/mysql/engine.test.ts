import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { mariadb } from "../mariadb/engine.ts";
import { mysql } from "./engine.ts";

it("MySQL is recognised by the first page of its data dictionary", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mysql-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  expect(await mysql.recognise(folder)).toBeNull();
  // As `mysqld --initialize` of 9.6.0 has written it.
  writeFileSync(join(folder, "mysql.ibd"), Buffer.from("86184d4b00000000000161e800000001", "hex"));
  expect([await mysql.recognise(folder), await mariadb.recognise(folder)]).toEqual([{ engine: "mysql", version: "9.6" }, null]);
});
