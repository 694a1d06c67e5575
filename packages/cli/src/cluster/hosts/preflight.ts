/** Runs the checks of `aether cloud check` on hosts, and refuses on a failed one before any host is changed. */
import { checkHosts, hostCheckNames, type HostCheck, type WorkloadNeeds } from "@aether/cloud/internal/hosts/checks";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { willBeInstalled } from "@aether/cloud/internal/hosts/verdicts";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { wantedPackagesIn, wantsPackages } from "@aether/core/internal/config/package-settings";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { installPackages } from "./install-packages.ts";
import { prepareDataDisk } from "@aether/cloud/internal/hosts/data-disk";

export interface Candidates {
  readonly hosts: readonly Host[];
  /** Hosts of nodes that answer. */
  readonly members: readonly Host[];
  /** Names of checks whose failure is only a warning; "all" means every check that can be ignored. */
  readonly ignored: readonly string[];
  /** What the hosts are for; members if absent. */
  readonly role?: "member" | "agent";
  /** The cluster's, which says what an agent needs. */
  readonly configuration: unknown;
  readonly warn: (text: string) => void;
  /** Gets the checks that `warn` has told of. */
  readonly onWarned?: (checks: readonly HostCheck[]) => void;
  readonly report?: (text: string) => void;
}

/** Checks that cannot be ignored, because the installation itself would fail. */
const binding = ["login", "leftovers", "bundle", "data disk"];

export function workloadNeedsIn(configuration: unknown, role: "member" | "agent" = "member"): WorkloadNeeds | undefined {
  if (role === "member" && !memberRolesIn(configuration).agents) return undefined;
  const network = networkSettingsIn(configuration);
  return { tunnelPort: network?.port, range: network?.range, getsPackages: wantedPackagesIn(configuration, role).standard };
}

/** Then it installs the packages that are missing, and prepares the data disks. Resolves with a summary. */
export async function refuseUnfit(instances: HostInstances, candidates: Candidates): Promise<string> {
  const { hosts, members, ignored, warn, role, configuration } = candidates;
  const names = hostCheckNames.filter((name) => !binding.includes(name));
  const unknown = ignored.find((name) => name !== "all" && !names.includes(name));
  if (unknown !== undefined)
    throw usage(`--ignore-check "${unknown}": no such check can be ignored`, `these can: ${names.join(", ")}; or all`);
  const checks = await onHosts(() => checkHosts(instances, hosts, members, role, workloadNeedsIn(configuration, role)));
  const broken = checks.filter(({ ok, check }) => !ok && !(ignored.includes("all") ? names : ignored).includes(check));
  const warnings = checks.filter((check) => check.verdict !== "ok" && !broken.includes(check));
  const warningLines = formatWarnings(warnings);
  for (const line of warningLines) warn(line);
  candidates.onWarned?.(warnings);
  if (broken.length > 0) throw preflightFailure(broken);
  await completeHosts(instances, candidates, checks);
  await prepareDataDisks(instances, candidates);
  const told = warnings.length === 0 ? "" : `, ${counted(warningLines.length, "warning")}`;
  return `${counted(hosts.length, "host")}, ${counted(checks.length - warnings.length, "check")} passed${told}`;
}

async function completeHosts({ options }: HostInstances, candidates: Candidates, checks: readonly HostCheck[]): Promise<void> {
  const { hosts, ignored, warn, report, role = "member", configuration } = candidates;
  const ofFile = wantedPackagesIn(configuration, role);
  const skipsNetwork = ignored.includes("wireguard") || ignored.includes("all");
  const lacking = checks.filter(({ check, detail }) => check === "wireguard" && detail.startsWith(willBeInstalled));
  // Private ports alone install nftables only with the standard packages, so that an older file changes no host.
  const otherTools = ofFile.standard && ofFile.network === "nftables" ? "nftables" : "none";
  const installing = hosts.map(async (host) => {
    const getsWireguard = !skipsNetwork && lacking.some((check) => check.host === host.name);
    const wanted = { ...ofFile, network: getsWireguard ? "wireguard" : otherTools } as const;
    if (host.login === null || !wantsPackages(wanted)) return;
    report?.("installing the packages that are missing");
    await installPackages(options.logins, host, wanted, warn);
  });
  await Promise.all(installing);
}

async function prepareDataDisks({ options }: HostInstances, { hosts, report }: Candidates): Promise<void> {
  for (const host of hosts) {
    const { dataDisk } = host;
    if (dataDisk === undefined) continue;
    report?.(`preparing ${dataDisk} of ${host.name}`);
    await onHosts(() => prepareDataDisk(options.logins, host, dataDisk));
  }
}

const formatCheck = ({ host, check, detail }: HostCheck): string => `${host}, ${check}: ${detail}`;

/** Hosts with the same finding share a line. */
export function formatWarnings(warnings: readonly HostCheck[]): readonly string[] {
  const byFinding = Map.groupBy(warnings, ({ check, detail, hint }) => `${check}: ${detail}; ${hint}`);
  return [...byFinding].map(([finding, alike]) => `${alike.map(({ host }) => host).join(" and ")}, ${finding}`);
}

function preflightFailure(broken: readonly HostCheck[]): Failure {
  const names = [...new Set(broken.map(({ check }) => check))];
  const flags = names.map((name) => `--ignore-check "${name}"`).join(" ");
  const way = names.some((name) => binding.includes(name)) ? "" : `; to go on all the same: ${flags}`;
  const message = [`${counted(broken.length, "check")} failed`, ...broken.map(formatCheck)].join("\n  ");
  const hints = new Set([...broken.flatMap(({ hint }) => hint || []), `no host was changed${way}`]);
  return new Failure(exit.failed, message, [...hints].join("\n      "));
}
