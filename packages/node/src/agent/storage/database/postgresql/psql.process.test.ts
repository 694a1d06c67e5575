import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { NoLogin } from "../no-login.ts";
import { recognise } from "./recognise.ts";
import { runSql, sqlText } from "./psql.ts";
import { hasPostgres, TestPostgres, type PostgresOptions } from "./testing/postgres.ts";

async function start(options: PostgresOptions): Promise<TestPostgres> {
  const postgres = await TestPostgres.start(options);
  onTestFinished(() => postgres.close());
  return postgres;
}

describe.skipIf(!hasPostgres())("psql", () => {
  it.for(["13", "18"])("is found beside a server of version %s, whose folder is recognised", async (version, { skip }) => {
    skip(!hasPostgres(version));
    const postgres = await start({ version });
    expect(await postgres.sql("show server_version")).toMatch(new RegExp(`^${version}\\.`));
    expect(await recognise(postgres.folder)).toEqual({ engine: "postgresql", version });
    expect(await recognise(join(postgres.folder, "base/1"))).toBeNull();
  });

  it("logs in by the service's variables or their files, and says when they are wrong", async () => {
    const password = String.raw` it's $(a) \ "b"`;
    const environment = { POSTGRES_USER: "shop", POSTGRES_PASSWORD: password };
    const { server, home } = await start({ environment, initdb: ["--auth=scram-sha-256"] });
    expect(await runSql(server, "select current_user")).toBe("shop");

    writeFileSync(join(home, "user"), "shop\n");
    const byFiles = { POSTGRES_USER_FILE: join(home, "user"), POSTGRES_PASSWORD_FILE: join(home, "password") };
    expect(await runSql({ ...server, environment: byFiles }, "select current_user")).toBe("shop");

    const refused = runSql({ ...server, environment: { ...environment, POSTGRES_PASSWORD: "wrong" } }, "select 1");
    await expect(refused).rejects.toThrow(NoLogin);
    await expect(refused).rejects.toThrow('password authentication failed for user "shop"');
  });

  it("does not take a copy of the data folder for the one that the server runs on", async () => {
    const { server, folder, home } = await start({});
    const copy = join(home, "data.bak");
    execFileSync("cp", ["-a", folder, copy]);
    await expect(runSql({ ...server, folder: { onNode: copy, inside: copy } }, "select 1")).rejects.toThrow("another folder");
  });

  it("keeps text as text, outlasts the user's timeouts, and reports an error without the statement", async () => {
    const postgres = await start({ options: ["-c", "statement_timeout=50", "-c", "standard_conforming_strings=off"] });
    const odd = "a'\\'; :USER `id`\n\\! id\né";
    expect(await postgres.sql(`select ${sqlText(odd)} from pg_sleep(0.1)`)).toBe(odd);
    await expect(postgres.sql("select 'secret' from missing")).rejects.toThrow(/^PostgreSQL: ERROR: relation "missing"[^']*$/);
    await postgres.stop();
    await expect(postgres.sql("select 1")).rejects.toThrow("the server is not running");
  });
});
