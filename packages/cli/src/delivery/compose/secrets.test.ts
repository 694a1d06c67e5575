import type { OfferOutcome } from "@aether/core/internal/workloads/secret/routes";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readComposeBlueprint } from "./deploy.ts";
import { projectWith } from "./testing/folder.ts";

/** The lines about secrets, where the cluster answers each offer with `outcome`. */
async function deploy(service: string, outcome: OfferOutcome, featureLevel = 8, more = {}): Promise<string> {
  const folder = projectWith({
    "compose.yaml": `services:\n  db: ${service}\nsecrets: { key: { file: key } }`,
    ".env": "DB_PASS=hunter22",
    key: "hunter22",
  });
  const call = { args: { file: folder }, texts: () => [] } as unknown as Invocation;
  const lines: string[] = [];
  const shell = { env: {}, err: (text: string) => lines.push(text) } as unknown as Shell;
  const api = {
    call: async () => ({
      featureLevel,
      databases: [],
      answer: { outcome, ...more },
      secrets: [{ name: "shop/DB_PASS", outcome, ...more }],
    }),
  } as unknown as Api;
  const blueprint = readComposeBlueprint(call, shell, {});
  await blueprint.storeSecrets(api, {});
  return [...blueprint.warnings.filter((warning) => warning.includes("secret shop/DB_PASS")), ...lines].join("");
}

const client = "{ image: web, environment: [DB_PASS] }";

it("nothing is said of a password that has not changed", async () => {
  expect(await deploy(client, "unchanged")).toBe("");
});

it("a changed password is named, without its value", async () => {
  expect(await deploy(client, "changed")).toBe(
    "the secret shop/DB_PASS has a new value, which restarts the services that use it\n",
  );
});

it.each([
  "{ image: postgres, environment: [POSTGRES_PASSWORD=$DB_PASS] }",
  "{ image: mariadb, secrets: [key], environment: [MARIADB_ROOT_PASSWORD_FILE=/run/secrets/key] }",
])("a database does not take a changed first password by itself, and the command says so: %s", async (service) => {
  expect(await deploy(service, "changed")).toContain("warning: db reads that password only when it creates its data");
});

it("a password that came back with restored data is named, with the way to the project's", async () => {
  expect(
    await deploy("{ image: postgres, environment: [POSTGRES_PASSWORD=$DB_PASS] }", "kept", 9, { cameWithData: true }),
  ).toMatch(/keeps the value that came back with the restored data.*inside db first.*aether secret set shop\/DB_PASS -/);
});

it("a value that the cluster keeps is warned of, with the command that changes it", async () => {
  expect(await deploy(client, "kept")).toMatch(/^warning: .*aether secret set shop\/DB_PASS -/);
});
