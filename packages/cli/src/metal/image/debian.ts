/** Debian's packages, through an apt with lists of its own: it needs no root, and changes nothing on this computer. */
import { hash } from "node:crypto";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { unreadable } from "../../base/terminal/text-file.ts";
import { alone, cached } from "../../base/tools/cache.ts";
import { runProgram, type Needs } from "../../base/tools/programs.ts";

export const suite = "bookworm";
const keyring = "/usr/share/keyrings/debian-archive-keyring.gpg";
export const debianNeeds: Needs = { "apt-get": "apt", "dpkg-deb": "dpkg", [keyring]: "debian-archive-keyring" };

const listsMsMax = 7 * 86_400_000;
const networkHint = "check the network and apt's proxy; --sources names another mirror, and --refresh fetches new package lists";

export interface DebianOptions {
  readonly cache: string;
  /** A file in either of the forms of sources.list(5). */
  readonly sources?: string | undefined;
  readonly refresh?: boolean;
}

export interface Debian {
  readonly cache: string;
  readonly sourcesFile: string;
  /** NAME=VERSION of the packages and of all that they depend on. */
  resolve(packages: readonly string[]): Promise<readonly string[]>;
  /** A cached folder with the files of exactly these packages. None of their scripts runs. */
  unpack(kind: string, packages: readonly string[]): Promise<string>;
}

/** Fetches the package lists when they are older than a week. Another `release` is looked for at the same mirrors. */
export async function openDebian({ cache, sources, refresh = false }: DebianOptions, release: string = suite): Promise<Debian> {
  const text = (sources === undefined ? await ownSources() : await readSources(sources)).replaceAll(
    new RegExp(`(?<=\\s)${suite}`, "g"),
    release,
  );
  const folder = join(cache, "apt", hash("sha256", text).slice(0, 16));
  // apt tells the two forms of a sources file by the ending of its name.
  const sourcesFile = join(folder, /^Types:/im.test(text) ? "parts/debian.sources" : "parts/debian.list");
  const apt = (words: readonly string[], cwd = folder) =>
    runProgram(["apt-get", "-qq", "-c", join(folder, "apt.conf"), ...isolatingOptions(folder), ...words], {
      cwd,
      hint: networkHint,
    });
  await alone(folder, async () => {
    const stamp = join(folder, "updated");
    if (!refresh && Date.now() - Number(await readIfThere(stamp)) < listsMsMax) return;
    for (const name of ["parts", "lists/partial", "archives/partial"]) await mkdir(join(folder, name), { recursive: true });
    await writeFile(sourcesFile, text);
    await writeFile(join(folder, "apt.conf"), withoutHooks);
    await apt(["update", "--error-on=any"]);
    await rm(join(folder, "plans"), { recursive: true, force: true });
    await writeFile(stamp, `${Date.now()}`);
  });
  return {
    cache,
    sourcesFile,
    async resolve(packages) {
      // apt takes a second or two to resolve, so its answer is kept until the package lists are fetched again.
      const file = join(folder, "plans", hash("sha256", packages.join(" ")));
      const known = await readIfThere(file);
      const plan = known ?? (await apt(["--simulate", "--no-install-recommends", "install", ...packages]));
      if (known === null) await writeDurably(file, plan);
      return [...plan.matchAll(/^Inst (\S+) \((\S+)/gm)].map(([, name, version]) => `${name}=${version}`).toSorted();
    },
    unpack: (kind, packages) =>
      cached(cache, kind, packages, async (temporary) => {
        const debs = join(temporary, ".debs");
        await mkdir(debs);
        await apt(["download", ...packages], debs);
        for (const deb of await readdir(debs)) await runProgram(["dpkg-deb", "--extract", join(debs, deb), temporary]);
        await rm(debs, { recursive: true });
      }),
  };
}

const ownSources = async (): Promise<string> =>
  sourcesFrom(await runProgram(["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI) $(COMPONENT)"]));

/** Debian 12 at the mirrors that this computer uses, whichever release it runs. `targets`: a URI and a component in each line. */
export function sourcesFrom(targets: string): string {
  const mirror = (archive: string) => new RegExp(`^(\\S+/${archive}(?:\\.list)?)/? main$`, "m").exec(targets)?.[1];
  const main = mirror("debian");
  const security = mirror("debian-security");
  if (main === undefined || security === undefined)
    throw usage(
      "this computer's apt does not use Debian's archive and its security updates",
      `write "deb [signed-by=${keyring}] http://MIRROR/debian ${suite} main non-free-firmware" to a file, and add --sources FILE`,
    );
  return [`${main} ${suite}`, `${main} ${suite}-updates`, `${security} ${suite}-security`]
    .map((archive) => `deb [signed-by=${keyring}] ${archive} main non-free-firmware\n`)
    .join("");
}

async function readSources(file: string): Promise<string> {
  const bytes = await readFile(file).catch((error: unknown) => {
    throw unreadable(`the sources ${printable(file)}`, error);
  });
  const text = new TextDecoder().decode(bytes).replaceAll("\r\n", "\n");
  if (/^\s*(?:deb\s|Types:)/im.test(text) && text.includes(suite)) return text;
  throw usage(`${printable(file)} names no source of Debian ${suite}`, `for example: deb http://MIRROR/debian ${suite} main`);
}

/** Clears the hooks of `apt-get update`, which would act on this computer's own package system. */
export const withoutHooks = ["Pre-Invoke", "Post-Invoke", "Post-Invoke-Success"]
  .map((hook) => `#clear APT::Update::${hook};\n`)
  .join("");

/** Options that keep apt's sources, lists and cache in `folder`. With an empty status file it takes no package for installed. */
export const isolatingOptions = (folder: string, architecture = "amd64"): readonly string[] =>
  Object.entries({
    "Dir::Etc::SourceList": "/dev/null",
    "Dir::Etc::SourceParts": join(folder, "parts"),
    "Dir::Etc::Preferences": "/dev/null",
    "Dir::Etc::PreferencesParts": "/dev/null",
    "Dir::State": folder,
    "Dir::State::lists": join(folder, "lists"),
    "Dir::State::status": "/dev/null",
    "Dir::Cache": folder,
    "Dir::Cache::pkgcache": "pkgcache.bin",
    "Dir::Cache::srcpkgcache": "",
    "APT::Architecture": architecture,
    "APT::Architectures": architecture,
    "APT::Default-Release": "",
    "Acquire::Languages": "none",
    "Acquire::Retries": "3",
  }).flatMap(([key, value]) => ["-o", `${key}=${value}`]);
