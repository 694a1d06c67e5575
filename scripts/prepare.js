/** `npm ci`, `npm pack` and whoever installs the repository by its git URL run this: the bundles are made. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve, sep } from "node:path";
import { root, run } from "./install.js";

/** npm's own clone of a git dependency, which it removes when it has packed it. */
const isClone = root.includes(join(sep, "_cacache", "tmp", sep));
const isGlobal = process.env["npm_config_global"] === "true";

if (!existsSync(join(root, "node_modules", "esbuild"))) installToBuild();
run("the build", ["scripts/build/build.ts"]);
if (isClone) exportClient();
if (isClone && isGlobal) unlinkClone();

/**
 * Only in the clone: the repository has the name of packages/cli, so with `exports` of its own it would answer for that package's modules
 * in the checkout (Node's self-reference).
 */
function exportClient() {
  const path = join(root, "package.json");
  const client = { types: "./packages/cli/dist/client.d.ts", default: "./packages/cli/dist/client.js" };
  const exports = { "./client": client, "./package.json": "./package.json" };
  writeFileSync(path, `${JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), exports }, null, 2)}\n`);
}

/** `npm install -g GIT-URL` of npm 11 and older prepares the clone as if it were to be installed globally: without its packages. */
function installToBuild() {
  const env = { ...process.env, npm_config_global: "false" };
  delete env["npm_config_prefix"];
  const npm = spawnSync("npm", ["ci", "--ignore-scripts", "--include=dev"], {
    cwd: root,
    env,
    stdio: ["ignore", "inherit", "inherit"],
  });
  if (npm.status !== 0) process.exit(npm.status ?? 1);
}

/**
 * … and it puts a link to the clone where the package is to be, then unpacks the package through that link into the clone, which it
 * removes (npm/cli issues 3692, 4148 and 6984). A folder in the link's place gets the package. Nothing else may be written there meanwhile:
 * npm unpacks a package that bundles others before all that do not, and so the repository's manifest bundles one.
 */
function unlinkClone() {
  const { name } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const prefix = process.env["npm_config_global_prefix"] ?? process.env["npm_config_prefix"] ?? "";
  for (const modules of [join(prefix, "lib", "node_modules"), join(prefix, "node_modules")]) {
    const place = join(modules, name);
    if (!isLinkTo(place, root)) continue;
    rmSync(place);
    mkdirSync(place);
  }
}

function isLinkTo(place, target) {
  try {
    return resolve(dirname(place), readlinkSync(place)) === target;
  } catch {
    return false;
  }
}
