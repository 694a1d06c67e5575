import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { prepareSecret } from "./new-secret.ts";

it("a refused secret is discarded, unless the cluster's rotation has it after all", async () => {
  const home = mkdtempSync(join(tmpdir(), "aether-secret-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const refused = await prepareSecret(home, "prod", undefined);
  const taken = await prepareSecret(home, "prod", undefined);
  for (const one of [refused, taken]) await one.discardUnless(taken.pin);
  expect(globSync(join(home, "secrets/prod/*"))).toEqual([taken.file]);
});
