/** The preflight of machines that the leader makes later: those of pools, and replacements. */
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import { passed, refused, verdictOf, warned } from "@aether/cloud/internal/contract/preflight";
import type { PreflightCheck } from "@aether/cloud/internal/contract/provider";
import { type CloudSettings, settingsOfPool } from "@aether/core/internal/config/cloud-settings";
import { spotWarning } from "@aether/core/internal/config/pool-settings";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";

type Checks = readonly PreflightCheck[];

interface WantedMachines {
  readonly cluster: string;
  readonly settings: CloudSettings;
  readonly count: number;
  /** Whether an entry of `[[pools]]` describes them. */
  readonly isOfPool?: boolean;
  /** A size that the cluster's program runs on. Undefined if the new machines may bring a program for another processor. */
  readonly runningSize: string | undefined;
}

export const checkSpot = ({ spot }: CloudSettings): Checks =>
  spot ? [warned("spot machines", spotWarning.detail, spotWarning.hint)] : [];

/** One passed check for each pool with machines of its own, or those of its findings that the members' checks do not have too. */
export async function checkPools(
  settings: CloudSettings,
  ofMembers: Checks,
  preflight: (settings: CloudSettings) => Promise<Checks>,
  checkBundle: (settings: CloudSettings, ofAccount: Checks) => Promise<Checks>,
): Promise<Checks> {
  const checks: PreflightCheck[] = [];
  for (const { name } of settings.pools ?? []) {
    const machines = settingsOfPool(settings, name);
    if (isSameJson(machines, settings)) continue;
    const ofPool = await preflight(machines);
    const hasOwnBundle = machines.bundleUrl !== settings.bundleUrl;
    const ofProgram = hasOwnBundle ? await checkBundle(machines, ofPool) : compareProcessors(ofMembers, ofPool);
    const findings = [...ofPool, ...ofProgram].filter((check) => verdictOf(check) !== "ok");
    const own = findings.filter(
      ({ check, detail }) => !ofMembers.some((other) => other.check === check && other.detail === detail),
    );
    checks.push(...own.map((finding) => ({ ...withPoolKeys(finding), check: `pool ${name}: ${finding.check}` })));
    if (findings.every(({ ok }) => ok)) checks.push(passed(`pool ${name}`, `${machines.instanceType} can be made`));
  }
  return checks;
}

/** Providers know no pools, so their hints name the members' keys. */
function withPoolKeys(check: PreflightCheck): PreflightCheck {
  if (check.hint === undefined) return check;
  return {
    ...check,
    hint: check.hint.replaceAll(
      /\[cloud\] (?=instance_type|other_instance_types|disk_size|spot|zones|image|bundle_url)/g,
      "[[pools]] ",
    ),
  };
}

/** Fails if the vendor would not make them. An operator needs no credentials for the vendor, so without these it only says so. */
export async function requireMachines(wanted: WantedMachines, ignored: readonly string[], shell: Shell): Promise<void> {
  if (ignored.includes("all")) return;
  const checks = await checkMachines(wanted, shell).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    shell.err(`note: the vendor was not asked whether it can make ${wanted.settings.instanceType}: ${error.message}\n`);
    return [];
  });
  const broken = checks.find(({ ok, check }) => !ok && !ignored.includes(check));
  if (broken === undefined) return;
  const { check, detail, hint = "correct and apply the cluster file" } = wanted.isOfPool === true ? withPoolKeys(broken) : broken;
  const message = `a new machine would fail: ${check} (${detail}); nothing was changed`;
  throw new Failure(exit.rejected, message, `${hint}; to go on all the same: --ignore-check "${check}"`);
}

async function checkMachines({ cluster, settings, count, runningSize }: WantedMachines, shell: Shell): Promise<Checks> {
  const cloud = cloudProvider(cluster, settings, shell, count);
  // This call fails without credentials. A preflight would report their lack as a fault of the machines.
  await provider(cloud.compute.list(clusterLabels(cluster)));
  const checks = await provider(cloud.preflight);
  const isSameSize = runningSize === settings.instanceType && settings.otherInstanceTypes.length === 0;
  if (runningSize === undefined || isSameSize) return checks;
  const running = { ...settings, instanceType: runningSize, otherInstanceTypes: [] };
  return [...checks, ...compareProcessors(await provider(cloudProvider(cluster, running, shell).preflight), checks)];
}

/** Both lists have the processors in one vendor's words. */
function compareProcessors(ofRunning: Checks, ofNew: Checks): Checks {
  const running = ofRunning.flatMap(({ processors = [] }) => processors);
  const other = ofNew.flatMap(({ processors = [] }) => processors).find((processor) => !running.includes(processor));
  if (running[0] === undefined || other === undefined) return [];
  const detail = `the machines would have ${other}, and the cluster's program is for ${running[0]}`;
  return [refused("the processor", detail, `choose a type with ${running[0]}, or see: docs/guides/cluster/processors.md`)];
}
