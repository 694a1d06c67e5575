import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readComposeBlueprint } from "../../delivery/compose/deploy.ts";
import { projectWith } from "../../delivery/compose/testing/folder.ts";
import { commitWithSecrets } from "./projects.ts";

it("a commit that is refused changes no password that is in use", async () => {
  const file = projectWith({ "compose.yaml": "services: { db: { image: db, environment: { OLD_PASS: one, NEW_PASS: two } } }" });
  const lines: string[] = [];
  const shell = { env: {}, err: (text: string) => lines.push(text) } as unknown as Shell;
  const api = { call: async () => ({ featureLevel: 8, answer: { outcome: "changed" } }) } as unknown as Api;
  const project = readComposeBlueprint({ args: { file }, texts: () => [] } as unknown as Invocation, shell, {});
  const made = { projects: [project], newSecrets: ["shop/db.NEW_PASS"], values: {} };

  await expect(commitWithSecrets(made, api, () => Promise.reject(new Error("stale")))).rejects.toThrow("stale");
  expect(lines).toEqual([expect.stringContaining("NEW_PASS")]);
  await commitWithSecrets(made, api, () => Promise.resolve());
  expect(lines.join("")).toContain("OLD_PASS");
});
