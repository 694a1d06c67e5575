/** The component `debs`: a flat apt repository with the wanted packages and all that they depend on. */
import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import type { AptSource } from "@aether/core/internal/bundles/spec/apt";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import type { ArchiveFile } from "@aether/node/internal/cluster/upgrade/tar-stream";
import { ifMissing, readIfThere } from "@aether/system/internal/durable-file";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { requirePrograms, runProgram } from "../../base/tools/programs.ts";
import { fieldOf, resolveDebs, type Archive } from "./apt.ts";
import type { DownloadContext, GatherContext } from "./gatherer.ts";

const downloadsAtOnce = 4;

/** `needed`: the packages that other components need. */
export async function gatherDebs(spec: RoleSpec, needed: readonly string[], context: GatherContext): Promise<object | undefined> {
  const wanted = [...needed.map((name) => ({ name })), ...spec.debs].toSorted((a, b) => a.name.localeCompare(b.name, "en"));
  if (wanted.length === 0) return undefined;
  requirePrograms({ "apt-get": "apt", "dpkg-deb": "dpkg" });
  const sources = spec.apt_sources;
  const question = hash("sha256", canonicalJson([wanted, spec.debian ?? spec.ubuntu, sources])).slice(0, 12);
  // Outside of the pin below, which a later build skips: their own pins must stay in the lock.
  const further = await Promise.all(sources.map((source) => listSourceArchives(source, context)));
  const lines = await context.pinList(`the list of debs ${question}`, async () => {
    context.report("resolving packages with apt");
    const archives = [...(await listReleaseArchives(spec, context)), ...further.flat()];
    return resolveDebs(wanted, archives, { cache: context.cache, architecture: context.target.architecture });
  });
  const stanzas: string[] = [];
  for (let at = 0; at < lines.length; at += downloadsAtOnce) {
    if (at % (5 * downloadsAtOnce) === 0) context.report(`packages: ${at} of ${lines.length}`);
    const batch = lines.slice(at, at + downloadsAtOnce).map((line) => addDeb(line, context));
    await Promise.allSettled(batch);
    stanzas.push(...(await Promise.all(batch)));
  }
  await context.addFile("Packages", stanzas.toSorted().join("\n"));
  return { packages: [...new Set(wanted.map(({ name }) => name))] };
}

/** A host that is some updates behind needs the other three too, because they must all have one version. */
const nodeLibraryPackage = /^(libatomic1|libstdc\+\+6|libgcc-s1|gcc-\d+-base)_/;

/** Downloads the role's release of the package that Node needs. The launcher installs it before its Node first runs. */
export async function downloadNodeLibrary(spec: RoleSpec, context: DownloadContext): Promise<readonly ArchiveFile[]> {
  const question = hash("sha256", canonicalJson(spec.debian ?? spec.ubuntu)).slice(0, 12);
  const lines = await context.pinList(`the debs of the launcher ${question}`, async () => {
    requirePrograms({ "apt-get": "apt" });
    const archives = await listReleaseArchives(spec, context);
    const wanted = [{ name: "libatomic1" }, { name: "libstdc++6" }];
    const all = await resolveDebs(wanted, archives, { cache: context.cache, architecture: context.target.architecture });
    return all.filter((line) => nodeLibraryPackage.test(fileNameIn(line)));
  });
  const downloads = lines.map(async (line) => {
    const [url = "", digest = ""] = line.split(" ");
    const name = `aether/packages/${fileNameIn(line).split("_")[0]}.deb`;
    return { name, from: await context.download({ url, digest }), executable: false };
  });
  return Promise.all(downloads);
}

const fileNameIn = (line: string): string => decodeURIComponent(basename(line.split(" ")[0] ?? ""));

/** Resolves with its stanza of `Packages`. That comes from the package itself, so a build with a lock needs no list of the archive. */
async function addDeb(line: string, context: GatherContext): Promise<string> {
  const [url = "", digest = ""] = line.split(" ");
  const path = await context.download({ url, digest });
  const control = (await runProgram(["dpkg-deb", "--field", path])).trimEnd();
  const name = fieldOf(control, "Package");
  const version = fieldOf(control, "Version");
  const file = await context.addFile(`${name}.deb`, { path });
  const { id, codename } = context.target.os;
  const purl = `pkg:deb/${id}/${encodeURIComponent(name)}@${encodeURIComponent(version)}?arch=${fieldOf(control, "Architecture")}&distro=${codename}`;
  context.addToSbom({ type: "library", name, version, purl, digest });
  return `${control}\nFilename: ${file.name}\nSize: ${file.bytes}\nSHA256: ${digest.slice("sha256:".length)}\n`;
}

async function listReleaseArchives({ debian, ubuntu }: RoleSpec, context: DownloadContext): Promise<readonly Archive[]> {
  const { os, architecture } = context.target;
  const section = debian ?? ubuntu;
  const path =
    section?.keyring === undefined ? `/usr/share/keyrings/${os.id}-archive-keyring.gpg` : context.locate(section.keyring);
  const keyring = await readFile(path).catch(ifMissing(null));
  if (keyring === null) {
    const hint = `sudo apt-get install ${debian ? "debian-archive-keyring" : "ubuntu-keyring"}, or name the keys in ${os.id}.keyring`;
    throw new Failure(exit.failed, `this computer lacks ${path}, with which the archive's signature is checked`, hint);
  }
  const ofUbuntu = architecture === "amd64" ? "http://archive.ubuntu.com/ubuntu" : "http://ports.ubuntu.com/ubuntu-ports";
  const listUris = () => runProgram(["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"]);
  const own = debian !== undefined && debian.mirror === undefined ? await findOwnMirrors(await listUris()) : undefined;
  const mirror = section?.mirror ?? own?.mirror ?? ofUbuntu;
  const security = section?.security_mirror ?? own?.security ?? (debian ? `${mirror}-security` : mirror);
  const components = section?.components ?? (debian ? ["main"] : ["main", "universe"]);
  return (section?.suites ?? []).map((suite) => ({
    url: suite.endsWith("-security") ? security : mirror,
    suite,
    components,
    keyring,
  }));
}

/** Debian's archives, as this computer's apt reaches them. `uris`: one a line, as `apt-get indextargets` prints them. */
export async function findOwnMirrors(uris: string): Promise<{ readonly mirror: string; readonly security: string }> {
  // Debian's cloud images name files that list the mirrors: apt-transport-mirror(1).
  const lists = [...uris.matchAll(/^mirror\+file:\/*(\/\S+?)\/?$/gm)].map(([, path = ""]) => readIfThere(path));
  const all = [uris, ...(await Promise.all(lists))].join("\n");
  const find = (archive: string) => new RegExp(`^(https?://[^\\s@]+/${archive})/?(?:\\t|$)`, "m").exec(all)?.[1];
  const mirror = find("debian");
  if (mirror !== undefined) return { mirror, security: find("debian-security") ?? `${mirror}-security` };
  throw usage("this computer's apt names no mirror of Debian", "write one under debian: mirror: http://MIRROR/debian");
}

async function listSourceArchives(source: AptSource, context: GatherContext): Promise<readonly Archive[]> {
  const { url, components, suites = [context.target.os.codename], architectures, key_url: keyUrl } = source;
  if (architectures?.includes(context.target.architecture) === false) return [];
  const keyring = await readFile(
    keyUrl === undefined ? context.locate(source.keyring ?? "") : await context.download({ url: keyUrl }),
  );
  return suites.map((suite) => ({ url, suite, components, keyring }));
}
