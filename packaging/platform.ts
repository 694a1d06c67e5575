/** Node itself and the compiled modules, for the computer that the package is for: as package-lock.json names them. */
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

export type Arch = "x64" | "arm64";

const installed = new Map<Arch, string>();

/** A folder whose node_modules has them: the checkout itself where it is for this kind of computer. Another one lasts until the process ends. */
export function installFor(root: string, arch: Arch): string {
  if (existsSync(nodeOf(root, arch))) return root;
  const folder = installed.get(arch) ?? install(root, arch);
  installed.set(arch, folder);
  return folder;
}

/** npm compares each package with its checksum in the lock file. */
function install(root: string, arch: Arch): string {
  const folder = mkdtempSync(join(tmpdir(), `aether-${arch}-`));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const manifests = readdirSync(join(root, "packages")).map((name) => `packages/${name}/package.json`);
  for (const file of ["package.json", "package-lock.json", ...manifests]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    copyFileSync(join(root, file), join(folder, file));
  }
  const platform = ["--os=linux", `--cpu=${arch}`, "--libc=glibc"];
  const args = ["ci", "--omit=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund", ...platform];
  const npm = spawnSync("npm", args, { cwd: folder, encoding: "utf8" });
  if (npm.status !== 0 || !existsSync(nodeOf(folder, arch))) {
    throw new Error(`npm has not installed what a package for ${arch} needs (npm 10 or later can):\n${npm.stderr}`);
  }
  return folder;
}

export const nodeOf = (folder: string, arch: Arch): string => join(folder, "node_modules", `node-linux-${arch}`, "bin/node");
