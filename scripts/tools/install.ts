/** `npm run test:tools`: installs what is missing of the table, starts no server, and says what it could not get. That is no failure. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isOnPath, rustCoreutils, toolsFolder } from "./environment.ts";
import { programs, tools, type Tool } from "./table.ts";

const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive", LC_ALL: "C" };
const run = (command: string, words: readonly string[], cwd = resolve(import.meta.dirname, "../..")) =>
  spawnSync(command, words, { cwd, env, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"], maxBuffer: 2 ** 28 });

/** Says why, if it fails. */
function attempt(command: string, words: readonly string[], cwd?: string): boolean {
  const { status, stderr, error } = run(command, words, cwd);
  if (status !== 0) console.log(`${command} ${words[0]} failed: ${error?.message ?? stderr.trim().split("\n").at(-1)}`);
  return status === 0;
}

const folderOf = (tool: Tool): string => join(toolsFolder, tool.folder ?? "");
const isInstalled = (name: string): boolean => run("dpkg-query", ["-W", "-f=${db:Status-Status}", name]).stdout === "installed";
const isUnpacked = (tool: Tool): boolean => existsSync(join(folderOf(tool), "usr"));
const hasEnvironment = (tool: Tool): boolean => existsSync(join(folderOf(tool), "bin"));
const listDebs = (tool: Tool): readonly string[] =>
  readdirSync(folderOf(tool))
    .filter((name) => name.endsWith(".deb"))
    .map((name) => join(folderOf(tool), name));
const hasProgram = (program?: string): boolean =>
  program !== undefined && (program.startsWith("/") ? existsSync(program) : isOnPath(program));
const listMissing = (names: readonly string[] = []): readonly string[] =>
  names.filter((name) => !isInstalled(name) && !hasProgram(programs[name]));

const isRoot = process.getuid?.() === 0;
// Also when nothing is missing: the images of the guest and the labs are built from the package lists.
if (isRoot) attempt("apt-get", ["update", "-qq"]);
for (const tool of tools) if (tool.unpack !== undefined && !isUnpacked(tool)) unpack(tool, tool.unpack);
if (isRoot) withoutServers(installPackages);
for (const tool of tools) {
  if (tool.conda !== undefined && !hasEnvironment(tool))
    attempt("micromamba", ["create", "-y", "-q", "-p", folderOf(tool), "-c", "conda-forge", tool.conda]);
}
wrapRustCoreutils();
attempt("sh", ["fixtures/workloads/vm-image/build.sh"]);
report();

function unpack(tool: Tool, names: readonly string[]): void {
  const folder = folderOf(tool);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const options = tool.release === undefined ? [] : openRelease(tool.release, join(folder, "apt"));
  const isDone =
    attempt("apt-get", [...options, "download", "-qq", ...names], folder) &&
    listDebs(tool).every((deb) => attempt("dpkg-deb", ["-x", deb, folder]));
  rmSync(isDone ? join(folder, "apt") : folder, { recursive: true, force: true });
}

/** Fetches the lists of another release into `state`, and returns the options with which apt reads them. This computer's own stay as they are. */
function openRelease(release: string, state: string): readonly string[] {
  mkdirSync(join(state, "lists/partial"), { recursive: true });
  const [mirror = ""] = (run("apt-get", ["indextargets", "--format", "$(REPO_URI)", "Label: Debian"]).stdout ?? "").split("\n");
  const source = `deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${mirror} ${release} main\n`;
  writeFileSync(join(state, "sources.list"), source);
  const options = [
    `Dir::Etc::SourceList=${state}/sources.list`,
    "Dir::Etc::SourceParts=-",
    `Dir::State::Lists=${state}/lists`,
    "Dir::State::status=/dev/null",
    `Dir::Cache=${state}`,
    "Acquire::Languages=none",
  ].flatMap((option) => ["-o", option]);
  attempt("apt-get", [...options, "update", "-qq"]);
  return options;
}

/** They need the libc of their release. The scripts work wherever the folder is mounted. `cp`, `mv` and `rm` stay GNU's, as on Ubuntu 26.04. */
function wrapRustCoreutils(): void {
  const links = "usr/lib/cargo/bin/coreutils";
  const libraries = "usr/lib/x86_64-linux-gnu";
  if (!existsSync(join(rustCoreutils, libraries))) return;
  const loader = `"\${0%/*}/${libraries}/ld-linux-x86-64.so.2" --library-path "\${0%/*}/${libraries}"`;
  for (const name of readdirSync(join(rustCoreutils, links)).filter((one) => !["cp", "mv", "rm"].includes(one)))
    writeFileSync(join(rustCoreutils, name), `#!/bin/sh\nexec ${loader} "\${0%/*}/${links}/${name}" "$@"\n`, { mode: 0o755 });
}

function installPackages(): void {
  const dependencies = tools
    .filter((tool) => tool.withDependencies && isUnpacked(tool))
    .flatMap(listDebs)
    .map((deb) => run("dpkg-deb", ["-f", deb, "Depends"]).stdout.trim())
    .filter((line) => line !== "");
  // One unknown name would fail the whole call.
  const listWanted = (kind: "apt" | "bare"): readonly string[] => {
    const missing = listMissing(tools.flatMap((tool) => tool[kind] ?? []));
    const policy = missing.length === 0 ? "" : (run("apt-cache", ["policy", ...missing]).stdout ?? "");
    return [...policy.matchAll(/^(\S+):\n.*\n {2}Candidate: \d/gm)].map((match) => match[1] ?? "");
  };
  install(["install"], listWanted("apt"));
  install(["satisfy", "--no-install-recommends"], [...listWanted("bare"), ...dependencies]);
}

/** All in one call. Only if that fails one by one, so that a broken package costs no other. */
function install(words: readonly string[], wanted: readonly string[]): void {
  const get = (some: readonly string[]): boolean => attempt("apt-get", [...words, "-y", "-qq", "--no-remove", ...some]);
  if (wanted.length > 0 && !get(wanted)) for (const one of wanted) get([one]);
}

/** Debian starts the servers that it installs, unless these files say otherwise. Masked, they also stay off after a reboot. */
function withoutServers(work: () => void): void {
  const files = Object.entries({
    "/usr/sbin/policy-rc.d": "#!/bin/sh\nexit 101\n",
    ...(isInstalled("postgresql")
      ? {}
      : { "/etc/postgresql-common/createcluster.d/aether-ci.conf": "create_main_cluster = false\n" }),
  }).filter(([path]) => !existsSync(path));
  if (existsSync("/run/systemd/system"))
    for (const server of listMissing(["nginx", "redis-server", "php8.2-fpm"])) attempt("systemctl", ["mask", server]);
  try {
    for (const [path, text] of files) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text, { mode: 0o755 });
    }
    work();
  } finally {
    for (const [path] of files) rmSync(path, { force: true });
  }
}

function report(): void {
  const lines = tools.flatMap((tool) => {
    const missing = [
      ...listMissing([...(tool.apt ?? []), ...(tool.bare ?? [])]),
      ...(isUnpacked(tool) ? [] : (tool.unpack ?? [])),
      ...(tool.conda === undefined || hasEnvironment(tool) ? [] : [`${tool.conda} of conda-forge`]),
    ];
    return missing.length === 0 ? [] : [`missing: ${missing.join(", ")}; not tested: ${tool.for}`];
  });
  if (!isRoot) lines.push("not root: no Debian package was installed, and tests that need namespaces or mounts will be skipped");
  console.log(lines.length === 0 ? "all tools are here" : lines.join("\n"));
}
