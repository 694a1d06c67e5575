/**
 * The POSIX shell that finds and installs a node's packages, as root: at a cloud machine's first boot, over ssh on own hosts, and in
 * `aether node check --fix`. Its text is part of user data, by whose digest a provider recognises an attempt.
 */
import { embed } from "../kernel/programs/embed.ts";
import { fillScript } from "../kernel/programs/fill-script.ts";
import { quoted } from "../kernel/text/shell-quote.ts";
import { enginePrograms, networkPrograms, packageOf, standardPrograms, type Program } from "./node-programs.ts";
import type { WantedPackages } from "./package-settings.ts";

const installSource = embed(import.meta.url, "./packages/install.sh");

/** Holds `failed.PACKAGE` with the cause of a failure. */
export const packageStateFolder = "/run/aetherd-packages";
/** Exists in that folder during a new machine's first attempt. */
export const firstAttemptFile = "first-attempt";

/** A shell condition. The trial interface ends with its namespace. */
export const kernelHasWireguard = "unshare --net ip link add trial type wireguard 2>/dev/null";

/** An agent prefers podman, so a file that names one of these must not get podman too. */
const dockerPackages = new Set(["docker.io", "docker-ce", "moby-engine"]);
export const namesDocker = (packages: readonly string[]): boolean => packages.some((name) => dockerPackages.has(name));

const needFunction = embed(import.meta.url, "./packages/need.sh").trimEnd();

const wantFunction = embed(import.meta.url, "./packages/want.sh").trimEnd();

/** Sets `packages` to those that are missing, the most needed first. It changes nothing. */
export function findPackagesScript({ network, standard, further }: WantedPackages): string {
  const lines = [needFunction, "packages=", ...networkPrograms[network].map(needLine)];
  // RHEL has no package of wireguard-go, and WireGuard in its kernel. Without `ip` the kernel cannot be asked.
  if (network === "wireguard") lines.push(`has dnf || ${kernelHasWireguard} || ${needLine("wireguard-go")}`);
  if (standard && !namesDocker(further))
    lines.push(`has podman || has docker || { ${enginePrograms.map(needLine).join("; ")}; }`);
  if (standard) lines.push(...standardPrograms.map(needLine));
  if (further.length > 0) lines.push(wantFunction, ...further.map((name) => `want ${quoted(name)}`));
  return lines.join("\n");
}

function needLine(program: Program): string {
  const apt = packageOf(program);
  const dnf = packageOf(program, "dnf");
  if (dnf !== apt) return `need ${program} ${apt} ${dnf}`;
  return apt === program ? `need ${program}` : `need ${program} ${apt}`;
}

/** Defines `install_packages NAME…`. */
export const installFunction = (stateFolder = packageStateFolder): string =>
  fillScript(installSource, { state: stateFolder }).trimEnd();

/** Installs what is missing. Its last command is the installation, so a caller may append `|| true`. */
export const installPackagesScript = (wanted: WantedPackages): string =>
  `${findPackagesScript(wanted)}\n${installFunction()}\ninstall_packages $packages`;

/** Comes before the first run of a bundle's Node, whatever the cluster's file asks for. */
export const nodeLibraryScript = embed(import.meta.url, "./packages/node-library.sh");

/** For a script that installs packages: it waits up to ten minutes for apt's locks. */
export const installTimeoutMs = 1_800_000;

export interface PackageFailure {
  readonly name: string;
  readonly cause: string;
}

export const parseFailures = (output: string): readonly PackageFailure[] =>
  [...output.matchAll(/^failed (\S+): (.*)$/gm)].map(([, name = "", cause = ""]) => ({ name, cause }));

/** Several packages mostly fail for one cause, so only the first is given. */
export const formatFailures = (failures: readonly PackageFailure[]): string =>
  `${failures.map(({ name }) => name).join(", ")} could not be installed: ${failures[0]?.cause}`;

export const failureRemedy =
  "check the machine's package sources and the names in [cloud] packages; then: aether node check --fix";
