/** Resolves packages with this computer's apt, against an empty host. apt checks the signature of each archive, and so every digest. */
import { hash } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { WantedDeb } from "@aether/core/internal/bundles/spec/apt";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { usage } from "../../base/terminal/failure.ts";
import { alone } from "../../base/tools/cache.ts";
import { isolatingOptions, withoutHooks } from "../../metal/image/debian.ts";
import { runProgram } from "../../base/tools/programs.ts";

export interface Archive {
  readonly url: string;
  readonly suite: string;
  readonly components: readonly string[];
  /** OpenPGP keys, armored or not. */
  readonly keyring: Buffer;
}

type Apt = (program: "apt-get" | "apt-cache", words: readonly string[], hint?: string) => Promise<string>;

/** Of the host's own configuration, only proxies and logins should count. */
const settings = `${withoutHooks}
Acquire::AllowInsecureRepositories "false";
Acquire::AllowDowngradeToInsecureRepositories "false";
APT::Get::AllowUnauthenticated "false";
APT::Get::Always-Include-Phased-Updates "true";
APT::Install-Recommends "false";
APT::Install-Suggests "false";
APT::Cmd::Pattern-Only "true";
`;

/** A line "URL sha256:HEX" for each of the packages and all that they depend on. */
export async function resolveDebs(
  wanted: readonly WantedDeb[],
  archives: readonly Archive[],
  { cache, architecture }: { readonly cache: string; readonly architecture: string },
): Promise<readonly string[]> {
  // apt tells the two forms of a keyring by the ending of its name.
  const keyName = ({ keyring }: Archive) =>
    `${hash("sha256", keyring).slice(0, 16)}.${keyring.includes("-----BEGIN PGP") ? "asc" : "gpg"}`;
  const folder = join(cache, "apt", hash("sha256", JSON.stringify([architecture, archives])).slice(0, 16));
  const apt: Apt = (program, words, hint = "check the names and versions under debs, and the suites and components") =>
    runProgram([program, "-q", "-c", join(folder, "apt.conf"), ...isolatingOptions(folder, architecture), ...words], {
      cwd: folder,
      hint,
    });
  return alone(folder, async () => {
    for (const name of ["parts", "lists/partial", "archives/partial"]) await mkdir(join(folder, name), { recursive: true });
    for (const archive of archives) await writeFile(join(folder, keyName(archive)), archive.keyring);
    const stanzas = archives.map(
      (one) =>
        `Types: deb\nURIs: ${one.url}\nSuites: ${one.suite}\nComponents: ${one.components.join(" ")}\n` +
        `Architectures: ${architecture}\nSigned-By: ${join(folder, keyName(one))}\n`,
    );
    await writeFile(join(folder, "parts/role.sources"), stanzas.join("\n"));
    await writeFile(join(folder, "apt.conf"), settings);
    await apt("apt-get", ["update", "--error-on=any"], "check the mirror, the suites, the keyring and the network");
    const named = await Promise.all(wanted.map((deb) => chooseVersion(deb, apt)));
    const needed = await listClosure(named, apt);
    const virtual = wanted.find(({ name }) => !needed.some((one) => one.startsWith(`${name}=`)));
    if (virtual !== undefined) throw usage(`${virtual.name} is a virtual package`, "name the package that provides it");
    const all = new Set([...needed, ...(await listSiblings(needed, apt))]);
    const uris = await apt("apt-get", ["download", "--print-uris", "-o", "Acquire::ForceHash=SHA256", ...all]);
    const lines = [...uris.matchAll(/^'(\S+)' \S+ \d+ SHA256:([0-9a-f]{64})$/gm)].map(([, url, hex]) => `${url} sha256:${hex}`);
    if (lines.length !== all.size) throw usage("an archive lists a package without its SHA-256", "use another archive");
    return lines.toSorted();
  });
}

/** NAME=VERSION of each. */
async function listClosure(packages: readonly string[], apt: Apt): Promise<readonly string[]> {
  const plan = await apt("apt-get", ["--simulate", "install", ...packages]);
  return [...plan.matchAll(/^Inst (\S+) \((\S+)/gm)].map(([, name, version]) => `${name}=${version}`);
}

/** The newest version that fits. */
async function chooseVersion({ name, version: wanted }: WantedDeb, apt: Apt): Promise<string> {
  if (wanted === undefined) return name;
  const [, relation, limit = ""] = /^([<>=]+)? ?(.*)$/.exec(wanted) ?? [];
  const offered = [...(await apt("apt-cache", ["madison", name])).matchAll(/^[^|]*\| *(\S+)/gm)].map(
    ([, version = ""]) => version,
  );
  for (const version of offered)
    if (await succeeds(runProgram(["dpkg", "--compare-versions", version, relation ?? "=", limit]))) return `${name}=${version}`;
  throw usage(`no version of ${name} is ${wanted}`, `the archives have ${[...new Set(offered)].join(", ") || "none"}`);
}

/** What most hosts have: the standard system, and the parts of systemd that cloud images add. */
const usualPackages =
  "?or(~prequired,~pimportant,~pstandard,~n^systemd-timesyncd$,~n^systemd-resolved$,~n^libnss-myhostname$,~n^libnss-resolve$)";

/**
 * A host that is some updates behind must upgrade a package that another needs in an exact version, such as systemd for libpam-systemd.
 * Its other packages that need the exact version, such as systemd-timesyncd, must then follow, or apt would remove them. So they are
 * carried too, with what they need. Only a host that has them installs them.
 */
async function listSiblings(needed: readonly string[], apt: Apt): Promise<readonly string[]> {
  const show = async (what: readonly string[]) =>
    (await apt("apt-cache", ["show", "--no-all-versions", ...what]).catch(() => "")).split("\n\n").map((stanza) => ({
      name: fieldOf(stanza, "Package"),
      exact: [...`${fieldOf(stanza, "Pre-Depends")} ${fieldOf(stanza, "Depends")}`.matchAll(/([^\s,|]+) \(= ([^)]+)\)/g)].map(
        ([, name, version]) => `${name}=${version}`,
      ),
    }));
  const forced = new Set((await show(needed)).flatMap(({ exact }) => exact));
  const siblings = (await show([usualPackages])).filter(({ exact }) => exact.some((one) => forced.has(one)));
  // Apart from the role's packages, with which they may conflict, as systemd-timesyncd does with chrony.
  const closure =
    siblings.length === 0
      ? []
      : await listClosure(
          siblings.map(({ name }) => name),
          apt,
        );
  const nameOf = (one: string) => one.split("=")[0];
  const known = new Set(needed.map(nameOf));
  return closure.filter((one) => !known.has(nameOf(one)));
}

/** The first line of a field of deb822(5). */
export const fieldOf = (stanza: string, field: string): string => new RegExp(`^${field}: *(.*)$`, "mi").exec(stanza)?.[1] ?? "";
