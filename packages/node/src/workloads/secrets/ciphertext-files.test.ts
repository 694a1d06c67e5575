import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { secretsIn } from "../../agent/workloads/resources/secrets.ts";
import { secretResolver } from "./lookup.ts";

const value = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]";
const dataDir = mkdtempSync(join(tmpdir(), "aether-sops-"));
const folder = join(dataDir, "secrets");
mkdirSync(join(folder, "bmc"), { recursive: true });
writeFileSync(join(folder, "bmc/rack"), JSON.stringify({ password: value, sops: { mac: value } }));
afterAll(() => rmSync(dataDir, { recursive: true }));

it("a node refuses a secret file that SOPS has encrypted", () => {
  expect(() => secretsIn(dataDir)("bmc/rack")).toThrow("encrypted with SOPS");
});

it("a member refuses a secret file that SOPS has encrypted", async () => {
  const resolve = secretResolver({ member: "n1", env: {}, folder, configuration: null, fromStore: async () => undefined });
  await expect(resolve("${secrets:bmc/rack#password}")).rejects.toThrow("encrypted with SOPS");
});
