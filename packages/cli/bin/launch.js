/** Starts a command of Aether. This is JavaScript, so that an older Node gets as far as the refusal. */
import module from "node:module";

// Required, not imported: an import reads every getter of a module, and each of those loads more of Node.
const require = module.createRequire(import.meta.url);
const { existsSync, realpathSync } = require("node:fs");
const { dirname, join } = require("node:path");
const { fileURLToPath, pathToFileURL } = require("node:url");

const nodeMajorMin = 26;

/**
 * Runs the bundle of a command or, in a checkout where nothing has been built, its source.
 *
 * @param {string} name the command, for messages
 * @param {string} shim import.meta.url of the file in bin/ that calls this
 * @param {string} source of the command, as seen from that file
 */
export async function launch(name, shim, source) {
  if (Number.parseInt(process.versions.node, 10) < nodeMajorMin)
    fail(
      `${name} needs Node ${nodeMajorMin} or later; this is ${process.version}`,
      `install Node ${nodeMajorMin}: https://nodejs.org/en/download`,
    );
  const file = realpathSync(fileURLToPath(shim));
  const sourceFile = join(dirname(file), source);
  const isCheckout = existsSync(sourceFile);
  module.enableCompileCache(cacheFolder(file, isCheckout));
  const bundle = join(dirname(file), "../dist", `${name}.js`);
  const entry = [bundle, sourceFile].find((candidate) => existsSync(candidate));
  if (entry === undefined) {
    const hint = "npm was told to run no scripts (--ignore-scripts) and so has not built it: install it again without that";
    fail(`${bundle} is missing`, hint);
  }
  if (isCheckout && entry === bundle) {
    const { warnOfOldBundle } = await import("./last-build.js");
    warnOfOldBundle(join(dirname(file), "../../.."));
  }
  await import(pathToFileURL(entry).href);
}

/** Compiled code is kept between runs: in the checkout, or where this user's caches are. */
function cacheFolder(file, isCheckout) {
  if (isCheckout) return join(dirname(file), "../../../node_modules/.cache/aether");
  return join(process.env["XDG_CACHE_HOME"] || join(require("node:os").homedir(), ".cache"), "aether");
}

function fail(message, hint) {
  process.stderr.write(`error: ${message}\nhint: ${hint}\n`);
  process.exit(1);
}
