/** The check of a drill, on real data that is sound, and then damaged. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { mariadb } from "./mariadb/engine.ts";
import { hasMariadb, TestMariadb } from "./mariadb/testing/mariadb.ts";
import { postgresql } from "./postgresql/engine.ts";
import { makePostgres } from "./postgresql/testing/archive.ts";
import { hasPostgres } from "./postgresql/testing/postgres.ts";

const damage = (file: string, from: number): void => writeFileSync(file, readFileSync(file).fill(0xff, from, from + 4_096));

it.skipIf(!hasPostgres())("PostgreSQL's check reads the large values of every database", async () => {
  const postgres = makePostgres();
  await postgres.start();
  await postgres.sql(`create database "-it's odd"`);
  const inOdd = async (sql: string) => (await postgres.run("psql", "-XAtq", "--dbname=-it's odd", "-c", sql)).trim();
  await inOdd(
    "create table notes (each text); insert into notes select string_agg(md5(n::text), '') from generate_series(1, 999) n",
  );
  await inOdd("create materialized view unfilled as select 1 with no data");
  const file = await inOdd("select pg_relation_filepath(reltoastrelid) from pg_class where relname = 'notes'");
  await postgres.stop();
  await postgresql.drill?.check(postgres.stage);
  damage(join(postgres.folder, file), 0);
  await expect(postgresql.drill?.check(postgres.stage)).rejects.toThrow(/cannot read the database -it's odd: .*invalid page/);
});

it.skipIf(!hasMariadb("10"))("MariaDB's check finds a damaged table", async () => {
  const server = new TestMariadb({ major: "10" });
  onTestFinished(() => server.close());
  await server.install();
  await server.start();
  await server.sql(
    "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id INT PRIMARY KEY) SELECT seq AS id FROM seq_1_to_5000",
  );
  await server.stop();
  await mariadb.drill?.check(server.stage);
  damage(join(server.folder, "shop/orders.ibd"), 5 * 16_384);
  await expect(mariadb.drill?.check(server.stage)).rejects.toThrow(/MariaDB: .*(?:orders|corrupt)/i);
});
