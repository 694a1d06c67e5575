import { describe, expect, it, onTestFinished } from "vitest";
import { changePassword, type PasswordPorts } from "../password-changes.ts";
import { taskOf, disposeTask } from "../../../workloads/runtime/testing/task.ts";
import { postgresql } from "./engine.ts";
import { runSql } from "./psql.ts";
import { hasPostgres, TestPostgres } from "./testing/postgres.ts";

const user = "Shop owner";
const password = String.raw`it's \! "é" :USER $(id);`;
const order = { index: 1, volume: "db.0.data", logins: [{ variable: "POSTGRES_PASSWORD", secret: "shop/db" }] };

/** The server asks every login for its password, and logs every statement. */
async function arrange(version: string, method = "scram-sha-256") {
  const environment = { POSTGRES_USER: user, POSTGRES_PASSWORD: "first" };
  const postgres = await TestPostgres.start({
    version,
    environment,
    initdb: [`--auth=${method}`],
    options: ["-c", "log_statement=all"],
  });
  const task = taskOf();
  onTestFinished(() => postgres.close().then(() => disposeTask(task)));
  const change = (variables = environment) => {
    const server = { ...postgres.server, environment: variables };
    const ports: PasswordPorts = {
      databases: { withServer: (_volume, _signal, work) => work({ engine: postgresql, server, task, obstacle: null }) },
      fetchSecrets: async () => [{ value: Buffer.from(password).toString("base64") }],
      refreshSecrets: async () => undefined,
      log: { info: () => undefined, warn: () => undefined },
    };
    return changePassword(ports, order, AbortSignal.timeout(60_000));
  };
  const runWith = (POSTGRES_PASSWORD: string, sql: string) =>
    runSql({ ...postgres.server, environment: { ...environment, POSTGRES_PASSWORD } }, sql);
  return { postgres, environment, change, runWith };
}

describe.skipIf(!hasPostgres("13") || !hasPostgres("18"))("a new password", () => {
  it.for([
    ["13", "md5", "md5"],
    ["18", "scram-sha-256", "SCR"],
  ] as const)("is set in version %s, also a second time, and leaves no trace in the log", async ([version, method, kind]) => {
    const { postgres, change, runWith } = await arrange(version, method);
    expect(await change()).toBeNull();
    expect(await change()).toBeNull();
    expect(postgres.log).not.toMatch(/it's|ALTER USER/i);
    expect(await runWith(password, "select left(rolpassword, 3) from pg_authid where oid = 10")).toBe(kind);
    await expect(runWith("first", "select 1")).rejects.toThrow("password authentication failed");
  });

  it("waits for a server that is down, and is refused if neither password lets the agent in", async () => {
    const { postgres, environment, change, runWith } = await arrange("18");
    expect(await change({ ...environment, POSTGRES_PASSWORD: "wrong" })).toContain("password authentication failed");
    await postgres.stop();
    const changed = change();
    await postgres.start();
    expect(await changed).toBeNull();
    expect(await runWith(password, "select 1")).toBe("1");
  });
});
