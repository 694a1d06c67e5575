/** The component `debs`: apt installs from the bundle's own repository, and the host's sources and lists stay as they are. */
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { debsSettings } from "@aether/core/internal/bundles/components/debs";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { listFolder, readIfThere } from "@aether/system/internal/durable-file";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { HostChange, LauncherHost, Planner } from "../launcher/component.ts";
import { findComponent } from "../launcher/converge.ts";
import { LauncherFault } from "../launcher/events.ts";
import { lastLines, runChecked } from "../launcher/host.ts";
import { makeScratch } from "../launcher/state.ts";
import { findFile, readSettings } from "../launcher/steps.ts";

interface Offered {
  readonly name: string;
  readonly version: string;
  /** Names that it both conflicts with and replaces: Debian Policy 7.6.2. */
  readonly succeeds: readonly string[];
}

interface Present {
  readonly version: string;
  /** dpkg's letters for the state and the error flag. "i " is installed. */
  readonly status: string;
  readonly provides: readonly string[];
}

const options = {
  timeoutMs: 3_600_000,
  environment: { DEBIAN_FRONTEND: "noninteractive", NEEDRESTART_MODE: "l", APT_LISTCHANGES_FRONTEND: "none" },
};
const keepConfiguration = ["--force-confdef", "--force-confold"];

export const planDebs: Planner = async (component, host) => {
  const { packages } = readSettings(debsSettings, component);
  const offered = parsePackages((await host.read(findFile(component, "Packages"))).toString());
  const present = await listPresent(host);
  const missing: Offered[] = [];
  const older: Offered[] = [];
  for (const name of packages) {
    const deb = offered.find((one) => one.name === name);
    const found = present.get(name);
    if (deb === undefined) throw new LauncherFault("component", `the bundle has no package ${name}`, "build the bundle again");
    if (found === undefined) missing.push(deb);
    else if (await isOlder(host, found.version, deb.version)) older.push(deb);
  }
  const same = offered.filter(({ name, version }) => present.get(name)?.version === version);
  const cut = same.filter(({ name }) => present.get(name)?.status !== "i ");
  const damaged = await listDamaged(host, same);
  const names = (debs: readonly Offered[], verb: string) =>
    debs.length > 0 &&
    `${verb} ${someOf(
      debs.map(({ name }) => name),
      12,
    )}`;
  const parts = [
    (cut.length > 0 || (await listFolder(join(host.root, "var/lib/dpkg/updates"))).length > 0) &&
      "finish the work of dpkg, which was cut",
    names(missing, "install"),
    names(older, "upgrade"),
    names(damaged, "restore changed or missing files of"),
    names(await listUnsatisfied(host, offered), "install what is needed by"),
  ].filter((part) => part !== false);
  if (parts.length === 0) return [];
  const halfUnpacked = cut.filter(({ name }) => /^H|R$/.test(present.get(name)?.status ?? ""));
  const wanted = [...new Set([...missing, ...older, ...damaged, ...halfUnpacked])];
  const noWayBack = "what the scripts of a package have done cannot be taken back";
  return [{ text: parts.join("; "), noWayBack, apply: (change) => install(host, change, component, wanted, offered) }];
};

async function install(
  host: LauncherHost,
  change: HostChange,
  component: Component,
  wanted: readonly Offered[],
  offered: readonly Offered[],
): Promise<void> {
  const settings = await makeRepository(host, change, component);
  const apt = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await host.run(["apt-get", ...settings, ...words], options);
    if (code === 0) return stdout;
    const hint = "if the host has newer packages that the bundle's do not fit, build the bundle from a newer mirror";
    throw new LauncherFault("component", `apt-get failed: ${lastLines(`${lastLines(stdout)}\n${stderr}`, 8)}`, hint);
  };
  await apt("update");
  // apt refuses to work after dpkg was cut. What dpkg cannot configure yet, apt completes.
  await host.run(["dpkg", ...keepConfiguration, "--configure", "--pending"], options);
  // Apart, because with --fix-broken apt does not add what the named packages need.
  for (const words of [["--fix-broken"], ["--reinstall", ...wanted.map(({ name, version }) => `${name}=${version}`)]]) {
    const request = ["install", "--yes", "--no-install-recommends", ...words];
    const simulated = await apt("--simulate", ...request);
    const unpacked = listActions(simulated, "Inst");
    const removed = listActions(simulated, "Remv");
    await refuseRemovals(
      host,
      removed,
      offered.filter(({ name }) => unpacked.includes(name)),
    );
    const replacing = removed.length === 0 ? "" : `, in place of ${someOf(removed)}`;
    if (unpacked.length > 0) change.note(`packages to unpack: ${unpacked.length}${replacing}`);
    if (unpacked.length + listActions(simulated, "Conf").length > 0) await apt(...request);
  }
}

const listActions = (simulated: string, action: "Inst" | "Conf" | "Remv"): readonly string[] =>
  [...simulated.matchAll(new RegExp(`^${action} (\\S+)`, "gm"))].map(([, name = ""]) => name);

/** apt would remove anything to settle a conflict, also sshd. A package may go only for its successor, as systemd-timesyncd for chrony. */
async function refuseRemovals(host: LauncherHost, removed: readonly string[], unpacked: readonly Offered[]): Promise<void> {
  const present = await listPresent(host);
  const succeeded = new Set(unpacked.flatMap(({ succeeds }) => succeeds));
  const lost = removed.filter((name) => ![name, ...(present.get(name)?.provides ?? [])].some((one) => succeeded.has(one)));
  if (lost.length === 0) return;
  const hint = "remove them yourself, or name them in debs so that the bundle has versions that fit";
  throw new LauncherFault("component", `apt would remove ${someOf(lost, 12)} from this host`, hint);
}

/** Returns apt's options for it. */
async function makeRepository(host: LauncherHost, change: HostChange, { files }: Component): Promise<readonly string[]> {
  const scratch = await makeScratch(host.root, "debs");
  for (const file of files) {
    await mkdir(dirname(join(scratch, "pool", file.name)), { recursive: true });
    await symlink(await change.stage(file), join(scratch, "pool", file.name));
  }
  for (const folder of ["lists/partial", "cache/archives/partial", "none"])
    await mkdir(join(scratch, folder), { recursive: true });
  // The index's signature stands in for the repository's.
  await writeFile(join(scratch, "sources.list"), `deb [trusted=yes] file:${scratch}/pool ./\n`);
  return [
    `Dir::Etc::SourceList=${scratch}/sources.list`,
    `Dir::Etc::SourceParts=${scratch}/none`,
    `Dir::State::Lists=${scratch}/lists`,
    `Dir::Cache=${scratch}/cache`,
    "APT::Sandbox::User=root",
    "DPkg::Lock::Timeout=600",
    "DPkg::Use-Pty=0",
    ...keepConfiguration.map((flag) => `DPkg::Options::=${flag}`),
  ].flatMap((setting) => ["-o", setting]);
}

const namesIn = (relations: string): readonly string[] => relations.split(",").flatMap((one) => /[^\s(:]+/.exec(one) ?? []);

const parsePackages = (text: string): readonly Offered[] =>
  text.split(/\n\n+/).map((stanza) => {
    const field = (name: string): string => new RegExp(`^${name}: *(.*)$`, "m").exec(stanza)?.[1] ?? "";
    const succeeds = namesIn(field("Replaces")).filter((name) => namesIn(field("Conflicts")).includes(name));
    return { name: field("Package"), version: field("Version"), succeeds };
  });

/** Packages of the host's own architecture that are installed, wholly or in part. */
async function listPresent(host: LauncherHost): Promise<ReadonlyMap<string, Present>> {
  const format = ["Package", "Architecture", "Version", "db:Status-Abbrev", "Provides"].map((field) => `\${${field}}`).join("\t");
  const rows = (await runChecked(host, ["dpkg-query", "--show", `--showformat=${format}\n`])).split("\n");
  return new Map(
    rows.flatMap((row) => {
      const [name = "", architecture = "", version = "", status = "", provides = ""] = row.split("\t");
      const isHere = ["all", host.index.requires.architecture].includes(architecture) && !/^.[nc]/.test(status);
      return isHere ? [[name, { version, status: status.slice(1), provides: namesIn(provides) }] as const] : [];
    }),
  );
}

const isOlder = async (host: LauncherHost, version: string, than: string): Promise<boolean> =>
  version !== than && (await host.run(["dpkg", "--compare-versions", version, "lt", than])).code === 0;

/** Packages whose programs or data are not what dpkg has installed. Their configuration is the operator's. */
async function listDamaged(host: LauncherHost, debs: readonly Offered[]): Promise<readonly Offered[]> {
  if (debs.length === 0) return [];
  const isExempt = await readExemptions(host);
  const verify = async (some: readonly Offered[]): Promise<boolean> => {
    const names = some.map(({ name }) => name);
    const { stdout } = await host.run(["dpkg", "--verify", "--verify-format=rpm", ...names], { timeoutMs: options.timeoutMs });
    return [...stdout.matchAll(/^(?:missing|..5\S*) +(\/.*)$/gm)].every(([, path = ""]) => isExempt(path));
  };
  if (await verify(debs)) return [];
  // dpkg names the file and not its package.
  const damaged: Offered[] = [];
  for (const deb of debs) if (!(await verify([deb]))) damaged.push(deb);
  return damaged;
}

/** Manuals, which small images delete; what dpkg is told to leave out; and what the bundle's own files replace. */
async function readExemptions({ root, index }: LauncherHost): Promise<(path: string) => boolean> {
  const folder = join(root, "etc/dpkg/dpkg.cfg.d");
  const texts = await Promise.all((await listFolder(folder)).map((name) => readIfThere(join(folder, name))));
  const excluded = [...texts.join("\n").matchAll(/^path-exclude[= ]+"?([^*?["\n]+)/gm)].map(([, prefix = ""]) => prefix);
  const replaced = new Set(findComponent(index, "files")?.files.map(({ name }) => `/${name}`));
  return (path) =>
    !/^\/(?:usr|s?bin|lib\w*|opt)\//.test(path) ||
    /^\/usr\/share\/(?:doc|man|info|locale|lintian)(?:\/|$)/.test(path) ||
    excluded.some((prefix) => path.startsWith(prefix)) ||
    replaced.has(path);
}

async function listUnsatisfied(host: LauncherHost, offered: readonly Offered[]): Promise<readonly Offered[]> {
  const none = [
    "Dir::Cache::pkgcache=",
    "Dir::Cache::srcpkgcache=",
    "Dir::Etc::SourceList=/dev/null",
    "Dir::Etc::SourceParts=/dev/null",
  ];
  const { stdout } = await host.run(["apt-get", "--simulate", ...none.flatMap((setting) => ["-o", setting]), "check"]);
  return offered.filter(({ name }) => stdout.includes(`\n ${name} : `));
}
