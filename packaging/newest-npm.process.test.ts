/** The installation of the manual's pipelines, with the registry's newest npm. npm 12 fetches no URL and runs no install script. */
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import { packNpmPackage } from "./npm.ts";

const root = resolve(import.meta.dirname, "..");

it("the newest npm installs a command that starts a cluster", { timeout: 600_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-newest-npm-"));
  const operator = new Operator("dev", "");
  onTestFinished(async () => {
    await operator.dispose();
    rmSync(folder, { recursive: true, force: true });
  });
  packNpmPackage(root, folder);
  const tarball = readdirSync(folder).find((name) => name.endsWith(".tgz")) ?? "";
  const env = {
    ...process.env,
    PATH: `${folder}/bin:${process.env["PATH"]}`,
    npm_config_prefix: folder,
    AETHER_HOME: operator.home,
    PACKAGE: pathToFileURL(join(folder, tarball)).href,
  };
  const sh = async (script: string) => (await promisify(execFile)("sh", ["-ec", script], { cwd: folder, env })).stdout;

  await sh("npm install --global npm@latest");
  expect(Number.parseInt(await sh("npm --version"))).toBeGreaterThanOrEqual(12);

  const guide = readFileSync(join(root, "docs/guides/identity/pipelines.md"), "utf8");
  const installations = guide.match(/(?<=- (?:run: )?)\w[^:\n]* npm install .*/g) ?? [];
  expect(installations).toHaveLength(2);
  for (const line of installations) await sh(line.replaceAll("/tmp/", `${folder}/`));

  expect(await sh("command -v aether")).toBe(`${folder}/bin/aether\n`);
  expect(await sh("aether cluster bootstrap")).toContain("cluster dev is ready: 3 members");
  expect(await sh("aether init >/dev/null; aether deploy")).toContain("http://");
  await sh("aether cluster destroy --yes --volumes");
});
