/** Runs the checks of `aether cloud check` on hosts, and refuses on a failed one before any host is changed. */
import { checkHosts, hostCheckNames, type HostCheck, type WorkloadNeeds } from "@aether/cloud/internal/hosts/checks";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { installPackagesScript } from "@aether/cloud/internal/hosts/network-packages";
import { preamble } from "@aether/cloud/internal/hosts/scripts";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";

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
}

/** Checks that cannot be ignored, because the installation itself would fail. */
const binding = ["login", "leftovers", "bundle"];
/** apt waits up to ten minutes for its lock, which a new server's own upgrades often hold. */
const installMs = 900_000;

export function workloadNeedsIn(configuration: unknown, role: "member" | "agent" = "member"): WorkloadNeeds | undefined {
  if (role === "member" && !memberRolesIn(configuration).agents) return undefined;
  const network = networkSettingsIn(configuration);
  return { tunnelPort: network?.port, range: network?.range };
}

/** Then it installs the private network's packages where they are missing. Resolves with a summary. */
export async function refuseUnfit(
  instances: HostInstances,
  { hosts, members, ignored, warn, role, configuration }: Candidates,
): Promise<string> {
  const names = hostCheckNames.filter((name) => !binding.includes(name));
  const unknown = ignored.find((name) => name !== "all" && !names.includes(name));
  if (unknown !== undefined)
    throw usage(`--ignore-check "${unknown}": no such check can be ignored`, `these can: ${names.join(", ")}; or all`);
  const checks = await onHosts(() => checkHosts(instances, hosts, members, role, workloadNeedsIn(configuration, role)));
  const broken = checks.filter(({ ok, check }) => !ok && !(ignored.includes("all") ? names : ignored).includes(check));
  const warnings = checks.filter((check) => check.verdict !== "ok" && !broken.includes(check));
  for (const warning of warnings) warn(`${formatCheck(warning)}; ${warning.hint}`);
  if (broken.length > 0) throw preflightFailure(broken);
  const lacking = warnings.filter(({ check, detail }) => check === "wireguard" && detail.startsWith("not installed"));
  if (!ignored.includes("wireguard") && !ignored.includes("all"))
    await Promise.all(
      hosts.filter(({ name }) => lacking.some(({ host }) => host === name)).map((host) => installPackages(instances, host)),
    );
  const told = warnings.length === 0 ? "" : `, ${counted(warnings.length, "warning")}`;
  return `${counted(hosts.length, "host")}, ${counted(checks.length - warnings.length, "check")} passed${told}`;
}

async function installPackages({ options }: HostInstances, host: Host): Promise<void> {
  try {
    await options.logins.run(host, "install packages", `${preamble}${installPackagesScript("wireguard")}`, undefined, installMs);
  } catch (error) {
    const hint = 'install them by hand; or do without the private network: [network] mode = "off"; no node was installed';
    throw new Failure(exit.failed, `${host.name} cannot install the private network's packages: ${errorText(error)}`, hint);
  }
}

const formatCheck = ({ host, check, detail }: HostCheck): string => `${host}, ${check}: ${detail}`;

function preflightFailure(broken: readonly HostCheck[]): Failure {
  const names = [...new Set(broken.map(({ check }) => check))];
  const flags = names.map((name) => `--ignore-check "${name}"`).join(" ");
  const way = names.some((name) => binding.includes(name)) ? "" : `; to go on all the same: ${flags}`;
  const message = [`${counted(broken.length, "check")} failed`, ...broken.map(formatCheck)].join("\n  ");
  const hints = new Set([...broken.flatMap(({ hint }) => hint || []), `no host was changed${way}`]);
  return new Failure(exit.failed, message, [...hints].join("\n      "));
}
