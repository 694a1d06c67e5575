import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readComposeBlueprint } from "./deploy.ts";
import { run } from "./import.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";

function importing(compose: string, variables: string, files: Readonly<Record<string, string>> = {}) {
  const file = projectWith({ "compose.yaml": compose, ".env": variables, ...files });
  const call = {
    args: { file },
    output: "table",
    text: () => undefined,
    texts: () => [],
    switched: (flag: string) => flag === "offline",
  } as unknown as Invocation;
  const imported = importProject(call, {});
  const templates = Object.fromEntries(
    imported.blueprint.services.map(({ name, workload }) => [name, toSpec(workload.file, {}).template]),
  );
  async function printed(): Promise<string> {
    let text = "";
    await run(call, { env: {}, out: (more: string) => void (text += more) } as unknown as Shell);
    return text;
  }
  return { ...imported, call, templates, printed };
}

describe("a password in a variable", () => {
  it("is one secret for all services, however they get it", async () => {
    const { templates, values, text, printed } = importing(
      `services:
  api:
    image: api
    env_file: .env
    environment:
      URL: postgres://\${DB_USER}:\${DB_PASS}@db/shop
      DSN: user=$DB_USER password=\${DB_PASS:?} token=$API_TOKEN
  db: { image: db, environment: ["POSTGRES_PASSWORD=\${DB_PASS:-none}", DB_PASS], configs: [login] }
configs: { login: { content: "pass $DB_PASS" } }`,
      "DB_USER=ann\nDB_PASS=hu/sh\nAPI_TOKEN=quiet",
    );
    const secret = "${secrets:shop/DB_PASS}";
    expect(Object.fromEntries(values)).toEqual({ "shop/DB_USER": "ann", "shop/DB_PASS": "hu/sh", "shop/API_TOKEN": "quiet" });
    expect(templates["api"]?.environment).toMatchObject({
      DB_PASS: secret,
      URL: `postgres://\${secrets:shop/DB_USER}:${secret}@db/shop`,
      DSN: `user=\${secrets:shop/DB_USER} password=${secret} token=\${secrets:shop/API_TOKEN}`,
    });
    expect(templates["db"]?.environment).toEqual({ POSTGRES_PASSWORD: secret, DB_PASS: secret });
    expect(templates["db"]?.files).toMatchObject([{ content: `pass ${secret}`, mode: 0o444 }]);
    const output = await printed();
    expect(output).toMatch(/next:\n  aether secret import \S+\n  aether deploy/);
    expect(text + output).not.toMatch(/hu\/sh\b|quiet|in clear/);
  });

  it("replaces no text that only equals it, and is known by where it stands", () => {
    const { templates } = importing(
      'services: { api: { image: api, environment: { URL: "pg://pg:${PG}@pg/pg", A_KEY: $A_KEY, B_KEY: $B_KEY } } }',
      "PG=pg\nA_KEY=same\nB_KEY=same",
    );
    expect(templates["api"]?.environment).toEqual({
      URL: "pg://pg:${secrets:shop/PG}@pg/pg",
      A_KEY: "${secrets:shop/A_KEY}",
      B_KEY: "${secrets:shop/B_KEY}",
    });
  });

  it("is not mixed up with a secret of the project, or with the variable of an included one", () => {
    const { values, secrets } = importing(
      `include: [other.yaml]
services: { api: { image: api, secrets: [PASS], environment: { A: $PASS, A_KEY: "x$PASS" } } }
secrets: { PASS: { file: pass } }`,
      "PASS=first",
      { pass: "third", "other.yaml": "services: { db: { image: db, env_file: db.env } }", "db.env": "PASS=second" },
    );
    expect(Object.fromEntries(values)).toEqual({
      "shop/PASS.variable": "first",
      "shop/api.A_KEY": "xfirst",
      "shop/db.PASS": "second",
    });
    expect(secrets).toContainEqual({ name: "shop/PASS", file: expect.stringMatching(/pass$/) });
  });
});

it("an import names what a checkout or a git source lacks, and a deployment does not", async () => {
  const { printed, call } = importing("services:\n  api:\n    build: { context: ., args: [A] }", "A=1");
  expect(await printed()).toMatch(
    /before you commit the blueprint:\n.*:3: a git source refuses services.api.build\n.*\n.*:3: the blueprint has the value of the build argument A/,
  );
  expect(readComposeBlueprint(call, { env: {} } as Shell, {}).warnings.join()).not.toMatch(/git source|build argument/);
});
