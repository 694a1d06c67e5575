/** Makes the archive of one role from its spec (docs/internals/bundles.md). */
import { join, parse } from "node:path";
import type { Component, RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { launcherEntry } from "@aether/node/internal/host/role-bundle/layout";
import { writeAtomically } from "@aether/system/internal/durable-file";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { formatSbom, sbomName } from "../archive/sbom.ts";
import { archiveName, inScratch, saveBundle, type Saved } from "../archive/save.ts";
import { StagedBlobs } from "../archive/staged-blobs.ts";
import { withBundle } from "../archive/with-bundle.ts";
import { gatherComponents } from "./gather-components.ts";
import type { Launcher } from "./launcher.ts";
import { Lock, shortenList, type LockMode } from "./lock.ts";
import { readSpecFiles, type SpecFile } from "./spec-file.ts";

export interface BuildOptions {
  /** The folder of the archives. */
  readonly to: string;
  readonly cache: string;
  readonly lockMode: LockMode;
  readonly launcher: Launcher;
  readonly sign: (indexBytes: Uint8Array) => Promise<readonly string[]>;
  readonly env: Shell["env"];
  readonly report: (text: string) => void;
  readonly warn: (text: string) => void;
}

/** Builds these roles and those that their depots name, each once. */
export async function buildRoles(roles: readonly SpecFile[], options: BuildOptions): Promise<readonly Saved[]> {
  const built = new Map<string, Saved>();
  const names = new Map<string, string>();
  const build = async (role: SpecFile, above: readonly string[]): Promise<Saved> => {
    if (above.includes(role.path))
      throw usage(printable(`the depot of ${role.path} would hold itself`), "remove it from that list");
    const known = built.get(role.path);
    if (known !== undefined) return known;
    const name = archiveName(role.name, role.spec.bundle_version);
    if (names.has(name))
      throw usage(printable(`${names.get(name)} and ${role.path} would both be ${name}`), "give one another role");
    names.set(name, role.path);
    const saved = await buildRole(role, options, async (path) => {
      const [inner, ...more] = await readSpecFiles(path);
      if (inner === undefined || more.length > 0) throw usage(`${printable(path)} is not one spec`, "name each file");
      return (await build(inner, [...above, role.path])).file;
    });
    built.set(role.path, saved);
    return saved;
  };
  for (const role of roles) await build(role, []);
  return [...built.values()];
}

async function buildRole(role: SpecFile, options: BuildOptions, buildInner: (path: string) => Promise<string>): Promise<Saved> {
  const { launcher } = options;
  const version = role.spec.bundle_version;
  const { architecture } = role.target;
  if (architecture !== launcher.architecture)
    throw usage(
      `${role.name} is for ${architecture}, and its launcher would be this Aether, which is for ${launcher.architecture}`,
      `build it on a computer with ${architecture}`,
    );
  const lock = await Lock.read(join(parse(role.path).dir, `${parse(role.path).name}.lock`), options.lockMode);
  const report = (text: string): void => options.report(`${role.name}: ${text}`);
  return inScratch(options.cache, async (scratch) => {
    const blobs = new StagedBlobs(scratch);
    const gathering = { ...options, report, scratch, lock, blobs, buildRole: buildInner };
    const { components, sbom, launcher: packed } = await gatherComponents(role, gathering);
    const launcherFile = await blobs.add(launcherEntry, packed, false);
    lock.record("the launcher (this installation of Aether)", launcherFile.digest);
    sbom.push(
      { type: "application", name: "aether", version: launcher.version, digest: launcherFile.digest },
      { type: "application", name: "node", version: launcher.nodeVersion, purl: `pkg:generic/node@${launcher.nodeVersion}` },
    );
    const { text, changes } = lock.finish();
    const index: RoleIndex = {
      format: 1,
      role: role.name,
      version,
      sequence: role.sequence,
      requires: { launcher: launcher.version, ...role.target, diskBytes: estimateDiskBytes(components) + launcherFile.bytes },
      components,
      launcher: launcherFile,
      sbom: await blobs.add(sbomName, formatSbom(role.name, version, sbom)),
      // Of the values and not of the text, so that a comment does not make another bundle.
      provenance: { spec: digestOf(canonicalJson(role.spec)), lock: digestOf(text) },
    };
    const file = join(options.to, archiveName(role.name, version));
    report(`writing ${file}`);
    const replaced = await withBundle(file, ({ id }) => id).catch(() => undefined);
    const saved = await saveBundle(file, index, options.sign, blobs);
    if (replaced !== undefined && replaced !== saved.id)
      options.warn(`${file} had other content, and hosts that have it refuse this one; if any has, raise bundle_version`);
    if (changes?.length === 0) return saved;
    await writeAtomically(lock.path, text);
    options.warn([`wrote ${lock.path}${changes === null ? "" : ":"}`, ...shortenList(changes ?? [], 8)].join("\n  "));
    return saved;
  });
}

/** A file lies in the launcher's store and at its place. Packages and images are also unpacked, to about three times their size. */
const estimateDiskBytes = (components: readonly Component[]): number =>
  components
    .flatMap(({ kind, files }) => files.map(({ bytes }) => bytes * (kind === "files" || kind === "depot" ? 2 : 4)))
    .reduce((sum, bytes) => sum + bytes, 0);
