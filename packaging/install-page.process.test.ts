/** The handbook's ways to install Aether, typed as they stand. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { ManualPage } from "../packages/cli/src/testing/manual-page.ts";
import { fillIn } from "../packages/cli/src/testing/reader.ts";
import { version } from "../packages/cli/src/version.ts";
import { HostsLab, labObstacle } from "../packages/cloud/src/testing/hosts/lab.ts";
import { makeDebianPackage } from "./debian.ts";
import { packNpmPackage } from "./npm.ts";

const install = new ManualPage("handbook/install.md");
const root = resolve(import.meta.dirname, "..");
const long = { timeout: 500_000 };
const thisRelease = { "0.9.0": version };

/** Resolves with its output, and then the path of `aether`. npm reaches its registry and its cache as it does for whoever runs the test. */
async function typeInNewFolder(script: string, prepare?: (folder: string) => void): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-install-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  prepare?.(folder);
  const inherited = Object.entries(process.env).filter(([name]) => !/^npm_(?!config_(registry|cafile|cache)$)/i.test(name));
  const npm = { npm_config_prefix: folder, npm_config_prefer_offline: "true", npm_config_audit: "false" };
  const env = { ...Object.fromEntries(inherited), ...npm, PATH: `${folder}/bin:${process.env["PATH"]}` };
  const { stdout } = await promisify(execFile)("bash", ["-ec", `${script}\ncommand -v aether`], { cwd: folder, env });
  return stdout.replaceAll(folder, "FOLDER");
}

it.skipIf(labObstacle() !== null || process.arch !== "x64")("apt installs the Debian package, and removes it", long, async () => {
  const lab = await HostsLab.open([{ name: "laptop" }]);
  onTestFinished(() => lab.close());
  makeDebianPackage({ root, arch: "x64", version, date: 1_700_000_000, compression: "none", folder: join(lab.folder, "shared") });
  const type = (script: string) => lab.on("laptop", `set -e; export HOME=/root; cd /srv/lab\n${fillIn(script, thisRelease)}`);
  await type(`echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/answers; apt-get update`);
  expect(await type(install.script("sudo apt install"))).toContain(`aether ${version}`);

  await type("mkdir ~/.aether");
  await type(install.script("sudo apt purge"));
  expect(await type("find /usr/bin /usr/lib ~ -maxdepth 1 -name '*aether*'")).toBe("");
});

it("npm installs its package", long, async () => {
  const script = fillIn(install.script("npm install"), thisRelease);
  const printed = await typeInNewFolder(script, (folder) => packNpmPackage(root, folder));
  expect(printed).toContain(`aether ${version}`);
  expect(printed).toContain("FOLDER/bin/aether");
});

it("a checkout builds the command", long, async () => {
  const printed = await typeInNewFolder(fillIn(install.script("git clone"), { URL: root }));
  expect(printed).toContain(`aether ${version}`);
  expect(printed).toContain("FOLDER/aether/node_modules/.bin/aether");
});
