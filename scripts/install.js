/**
 * Makes the checkout ready: installs what package-lock.json names, once per lock file.
 * This file and those that import it are JavaScript, so that an older Node gets as far as the refusal.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

if (Number.parseInt(process.versions.node, 10) < 26)
  fail(`Aether needs Node 26 or later; this is ${process.version}`, "install Node 26: https://nodejs.org/en/download");

export const root = resolve(import.meta.dirname, "..");
const stamp = join(root, "node_modules", ".aether-installed");

/** Installs unless exactly this lock file was installed before. */
export function install() {
  const lock = createHash("sha256")
    .update(readFileSync(join(root, "package-lock.json")))
    .digest("hex");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === lock) return;
  console.error("installing packages (npm ci) …");
  const npm = spawnSync("npm", ["ci", "--no-audit", "--no-fund"], { cwd: root, stdio: ["ignore", "inherit", "inherit"] });
  if (npm.status !== 0) {
    fail("npm ci failed", "its own message stands above; aether needs the npm registry once, to install");
  }
  writeFileSync(stamp, lock);
}

/** Runs one step, or ends this process with the step's own exit code. */
export function run(what, args, env = {}) {
  const path = `${join(root, "node_modules", ".bin")}:${process.env.PATH}`;
  const step = spawnSync(process.execPath, args, { cwd: root, stdio: "inherit", env: { ...process.env, PATH: path, ...env } });
  if (step.status === 0) return;
  console.error(`\n${what} failed`);
  process.exit(step.status ?? 1);
}

function fail(message, hint) {
  console.error(`error: ${message}\nhint: ${hint}`);
  process.exit(1);
}
