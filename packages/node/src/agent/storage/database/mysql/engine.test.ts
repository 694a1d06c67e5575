import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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

it("a copy of MySQL 5.7 forgets its source, and one of 8.0 gets the setting under the name that it knows", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mysql-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "master.info"), "");
  await mysql.detachCopy?.(folder, "5.7");
  expect(readdirSync(folder)).toEqual([]);
  await mysql.detachCopy?.(folder, "8.0");
  expect(JSON.parse(readFileSync(join(folder, "mysqld-auto.cnf"), "utf8"))).toMatchObject({
    Version: 1,
    mysql_server: { mysql_server_static_options: { skip_slave_start: { Value: "ON" } } },
  });
});
