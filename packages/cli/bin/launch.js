/**
 * Starts a command of Aether on a node that is new enough. Plain JavaScript that old nodes understand: this is all that they ever
 * run of it.
 */
import module from "node:module";

// Required, not imported: an import reads every getter of a module, and each of those loads more of Node.
const require = module.createRequire(import.meta.url);
const { existsSync, realpathSync } = require("node:fs");
const { dirname, join } = require("node:path");
const { fileURLToPath, pathToFileURL } = require("node:url");

const wanted = [22, 19];
/** The pipe by which a re-executed command learns that whoever started it is gone. */
const lifeline = 3;
const marker = "AETHER_LAUNCHED";

/**
 * Runs the bundle of a command or, in a checkout where nothing has been built, its source. An older node says so and hands over to
 * the one that npm brought.
 *
 * @param {string} name the command, for messages
 * @param {string} shim import.meta.url of the file in bin/ that calls this
 * @param {string} source of the command, as seen from that file
 */
export async function launch(name, shim, source) {
  const file = realpathSync(fileURLToPath(shim));
  if (!isNewEnough(process.versions.node)) return reexecute(name, file);
  if (marker in process.env) endWithStarter(Number(process.env[marker]));
  delete process.env[marker];
  const sourceFile = join(dirname(file), source);
  const isCheckout = existsSync(sourceFile);
  if (typeof module.enableCompileCache === "function") module.enableCompileCache(cacheFolder(file, isCheckout));
  const bundle = join(dirname(file), "../dist", `${name}.js`);
  const entry = [bundle, sourceFile].find((candidate) => existsSync(candidate));
  if (entry === undefined) {
    const hint = "npm was told to run no scripts (--ignore-scripts) and so has not built it: install it again without that";
    fail(`${bundle} is missing`, hint);
  }
  if (isCheckout && entry === bundle) {
    const { warnOfOldBundle } = await import("./last-build.js");
    warnOfOldBundle(join(dirname(file), "../../.."));
    // A daemon would stand still while Node decodes its large map, so a daemon needs --enable-source-maps.
    if (name === "aether") process.setSourceMapsEnabled(true);
  }
  await import(pathToFileURL(entry).href);
}

/** Compiled code is kept between runs: in the checkout, or where this user's caches are. */
function cacheFolder(file, isCheckout) {
  if (isCheckout) return join(dirname(file), "../../../node_modules/.cache/aether");
  return join(process.env["XDG_CACHE_HOME"] || join(require("node:os").homedir(), ".cache"), "aether");
}

function isNewEnough(version) {
  const [major, minor] = version.split(".").map(Number);
  return major > wanted[0] || (major === wanted[0] && minor >= wanted[1]);
}

/** The node that came with the package, wherever npm has put it. */
function findBrought(file) {
  try {
    const manifest = module.createRequire(file).resolve(`node-${process.platform}-${process.arch}/package.json`);
    return join(dirname(manifest), "bin", "node");
  } catch {
    return null;
  }
}

function reexecute(name, file) {
  const node = findBrought(file);
  if (node === null || !existsSync(node)) {
    const isBrought = process.platform === "linux" && ["x64", "arm64"].includes(process.arch);
    const other = isBrought ? ", or install this package again with its optional dependencies: they bring one" : "";
    fail(`${name} needs node ${wanted.join(".")} or later; this is ${process.version}`, `install a newer node${other}`);
  }
  const env = { ...process.env, [marker]: String(process.pid) };
  // the rest of what this node was given may be nothing that the other one knows
  const memory = process.execArgv.filter((option) => option.startsWith("--max-semi-space-size="));
  const child = require("node:child_process").spawn(node, [...memory, file, ...process.argv.slice(2)], {
    stdio: ["inherit", "inherit", "inherit", "pipe"],
    env,
  });
  // A terminal sends Ctrl-C to both; the child decides what it means. SIGTERM comes to this process alone.
  process.on("SIGINT", () => {});
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  child.on("error", (error) => fail(`cannot start ${node}: ${error.message}`, `install node ${wanted.join(".")} or later`));
  child.on("exit", (code, signal) => {
    process.removeAllListeners("SIGINT");
    process.removeAllListeners("SIGTERM");
    if (signal === null) process.exit(code);
    process.kill(process.pid, signal);
  });
}

function fail(message, hint) {
  process.stderr.write(`error: ${message}\nhint: ${hint}\n`);
  process.exit(1);
}

const end = () => process.kill(process.pid, "SIGKILL");

/** kill -9 of the starter must be kill -9 of the command: half a command running on unseen would be worse than none. */
function endWithStarter(starter) {
  // It was killed while this node started.
  if (process.ppid !== starter) end();
  const { Socket } = require("node:net");
  const pipe = new Socket({ fd: lifeline, readable: true, writable: false });
  pipe.on("end", end);
  pipe.on("error", end);
  pipe.resume();
  pipe.unref();
  Object.assign(globalThis, { hasLifeline: true });
}
