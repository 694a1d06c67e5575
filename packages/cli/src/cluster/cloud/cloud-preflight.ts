/** Step 3 of a bootstrap in a cloud: what `aether cloud check` calls NO is refused before the first machine is made. */
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { openTunnelPort } from "../../base/provider/tunnel-port.ts";
import type { ClusterPlan } from "../provision/cluster-plan.ts";
import type { Journal } from "../../base/home/journal.ts";
import type { Did } from "../provision/steps.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { checkCloud, type Checked } from "./checks.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { resourcesStillToCreate } from "./create-resources.ts";
import type { Processor } from "../../base/bundle/bundle-files.ts";

export interface CloudPreflight {
  readonly plan: ClusterPlan;
  readonly settings: CloudSettings;
  readonly journal: Journal;
  readonly shell: Shell;
  /** The names of the checks whose failure is only a warning; "all" is every one. */
  readonly ignored: readonly string[];
  /** Takes what the operator should read and what stops nothing. */
  readonly warn: (text: string) => void;
}

export async function preflightCloud(p: CloudPreflight): Promise<Did<CloudProvider>> {
  const { plan, settings, shell } = p;
  const count = stillToMake(p);
  const cloud = cloudProvider(plan.name, settings, shell, Math.max(1, count));
  if (count === 0) return { result: cloud, detail: "no machine is to be made" };
  const checks = await checkCloud(plan, settings, shell, count);
  refuseUnknown(p.ignored, checks);
  const isIgnored = ({ check }: Checked): boolean => p.ignored.includes(check) || p.ignored.includes("all");
  const broken = checks.filter((check) => !check.ok && !isIgnored(check));
  const warnings = checks.filter((check) => check.verdict !== "ok" && !broken.includes(check));
  for (const warning of warnings) p.warn(formatCheck(warning));
  if (broken.length > 0) throw preflightFailure(settings, broken);
  if (settings.zones.length === 0 && cloud.listZones !== undefined)
    p.warn(`${settings.provider} has not told its zones, so the members may share one; to spread them, name [cloud] zones`);
  const network = networkSettingsIn(plan.configuration);
  const createsFirewall = resourcesStillToCreate(settings, plan.configuration).includes("firewall");
  if (network !== undefined && !createsFirewall) await openTunnelPort(plan.name, settings, network.port, shell);
  const told = warnings.length === 0 ? "" : `, ${counted(warnings.length, "warning")}`;
  return { result: cloud, detail: `${counted(checks.length - warnings.length, "check")} passed${told}` };
}

const formatCheck = ({ check, detail, hint }: Checked): string => `${check} (${detail})${hint === "" ? "" : `: ${hint}`}`;

/** Warnings about the machines that a running cluster will make from now on. Its leader makes them, not this computer, so nothing is refused. */
export const doubtsAbout = async (
  plan: ClusterPlan,
  settings: CloudSettings,
  shell: Shell,
  ofMembers?: Processor,
): Promise<readonly string[]> =>
  (await checkCloud(plan, settings, shell, 1, [], ofMembers)).filter(({ verdict }) => verdict !== "ok").map(formatCheck);

/**
 * How many machines the checks must allow for. Those that exist, or once were a node, do not count: it is no reason to stop if the vendor
 * sells no more of them.
 */
function stillToMake({ plan, journal }: CloudPreflight): number {
  if (journal.formed || journal.state !== "forming") return 0;
  const nodes = journal.identity?.nodes ?? null;
  return nodes === null ? plan.size : nodes.filter(({ machine }) => (machine?.instance ?? null) === null).length;
}

function refuseUnknown(ignored: readonly string[], checks: readonly Checked[]): void {
  const known = new Set(checks.map(({ check }) => check));
  const unknown = ignored.find((name) => name !== "all" && !known.has(name));
  if (unknown !== undefined)
    throw usage(`--ignore-check "${unknown}": there is no such check`, `checks are: ${[...known].join(", ")}; or all`);
}

function preflightFailure({ provider }: CloudSettings, broken: readonly Checked[]): Failure {
  const list = broken.map(({ check, detail }) => `${check} (${detail})`).join("; ");
  const hints = new Set(broken.map(({ hint }) => hint).filter((hint) => hint !== ""));
  const [first] = broken;
  const way = `no machine was made; to go on all the same: --ignore-check "${first?.check ?? "all"}"`;
  const message = `the account at ${provider} is not ready for it: ${list}`;
  return new Failure(exit.failed, message, [...hints, way].join("\n      "));
}
