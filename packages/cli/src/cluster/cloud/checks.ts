/** Whether a cluster could be made in its cloud, by this person, now. Makes nothing. `cloud check` shows it, bootstrap obeys it. */
import { endpointsFrom } from "@aether/cloud/internal/http/endpoints";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { imageOf } from "@aether/cloud/internal/contract/machine";
import { passed, refused, verdictOf, warned } from "@aether/cloud/internal/contract/preflight";
import type { PreflightCheck, Verdict } from "@aether/cloud/internal/contract/provider";
import { type CloudName, type CloudSettings, zonesOf } from "@aether/core/internal/config/cloud-settings";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { missingSecrets, type ClusterPlan } from "../provision/cluster-plan.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { bundleHeadBytes, checkProcessors, readBundleProcessor } from "./bundle-processor.ts";
import { plannedMachines } from "./cloud-plan.ts";
import { cloudProvider, cloudSeams } from "../../base/provider/cloud-provider.ts";
import { resourcesStillToCreate } from "./create-resources.ts";
import type { ResourceKind } from "@aether/cloud/internal/contract/infrastructure";
import { startProgram } from "@aether/system/internal/start-program";
import { checkPools, checkSpot } from "./machine-checks.ts";
import type { Processor } from "../../base/bundle/bundle-files.ts";

export interface Checked {
  /** With provider hosts: the one that it is about. */
  readonly host?: string;
  readonly check: string;
  readonly ok: boolean;
  readonly detail: string;
  /** What a person can do; "" when all is well. */
  readonly hint: string;
  readonly verdict: Verdict;
}

/**
 * `count`: how many machines are still to be made. `makes`: what bootstrap creates before them. `ofMembers`: the processor of a running
 * cluster, whose members can give a new machine only their own program.
 */
export async function checkCloud(
  plan: ClusterPlan,
  settings: CloudSettings,
  shell: Shell,
  count: number,
  makes = resourcesStillToCreate(settings, plan.configuration),
  ofMembers?: Processor,
): Promise<readonly Checked[]> {
  const [clock, account, { head, ...bundle }, ...others] = await Promise.all([
    checkClock(settings.provider, settings.region, shell),
    checkAccount(plan, settings, shell, count, makes),
    checkBundle(settings, shell),
    checkSecrets(plan, shell),
    checkUserData(plan, settings),
  ]);
  const mayBeInImage = settings.bundleUrl === null && settings.image !== null;
  const ofSizes = mayBeInImage ? [] : account.flatMap(({ processors = [] }) => processors);
  const ofBundle = settings.bundleUrl === null ? ofMembers : head && readBundleProcessor(head);
  const processor = checkProcessors(ofBundle, ofSizes);
  const pools = await checkPools(
    settings,
    account,
    (ofPool) => checkAccount(plan, ofPool, shell, 1, makes),
    (ofPool, ofAccount) => checkPoolBundle(ofPool, ofAccount, shell),
  );
  const checks = [
    clock,
    ...account,
    bundle,
    ...processor,
    ...others.flat(),
    checkNodeCredentials(settings, makes),
    ...pools,
    ...checkSpot(settings),
  ];
  return checks.map(({ processors: _compared, ...check }) => ({
    ...check,
    hint: check.hint ?? (check.ok ? "" : hintFor(check.check, settings)),
    verdict: verdictOf(check),
  }));
}

/** A pool's own bundle must be there, and be made for the processor of the pool's sizes. */
async function checkPoolBundle(
  settings: CloudSettings,
  ofAccount: readonly PreflightCheck[],
  shell: Shell,
): Promise<readonly PreflightCheck[]> {
  const { head, ...bundle } = await checkBundle(settings, shell);
  const ofSizes = ofAccount.flatMap(({ processors = [] }) => processors);
  return [bundle, ...checkProcessors(head && readBundleProcessor(head), ofSizes)];
}

async function checkAccount(
  { name, configuration }: ClusterPlan,
  settings: CloudSettings,
  shell: Shell,
  count: number,
  makes: readonly ResourceKind[],
): Promise<readonly PreflightCheck[]> {
  try {
    return await provider(cloudProvider(name, settings, shell, count, networkSettingsIn(configuration)?.range, makes).preflight);
  } catch (error) {
    if (error instanceof Failure)
      return [refused("the account", error.message, `docs/guides/providers/${settings.provider}.md has what is needed`)];
    throw error;
  }
}

/** The hint for a failed check that brings none of its own, chosen by the words in its name. */
function hintFor(check: string, settings: CloudSettings): string {
  if (/image/.test(check)) return `[cloud] image; now it is ${imageOf(settings)}`;
  if (/type|size/.test(check)) return "[cloud] instance_type, in the vendor's own words";
  if (/location|region|zone/.test(check)) return `[cloud] region and zones; now ${zonesOf(settings).join(", ")}`;
  return `docs/guides/providers/${settings.provider}.md has the permissions`;
}

const vendors: Readonly<Record<CloudName, { readonly service: string; readonly base: (region: string) => string }>> = {
  hetzner: { service: "cloud", base: () => "https://api.hetzner.cloud/v1" },
  aws: { service: "ec2", base: (region) => `https://ec2.${region}.amazonaws.com` },
  gcp: { service: "compute", base: () => "https://compute.googleapis.com" },
  azure: { service: "management", base: () => "https://management.azure.com" },
};

/** More than this, and signatures and certificates begin to be refused. */
const skewMsMax = 60_000;
const askMs = 15_000;

/** Compares this computer's clock with the Date header of the vendor's API. Any response has one, so this needs no credentials. */
async function checkClock(name: CloudName, region: string, shell: Shell): Promise<PreflightCheck> {
  const check = "the vendor answers, and the clocks agree";
  const { service, base } = vendors[name];
  try {
    const url = endpointsFrom(name, shell.env, () => base(region)).base(service);
    if (!url.pathname.endsWith("/")) url.pathname += "/";
    const { transport } = cloudSeams(shell);
    const before = Date.now();
    const outcome = await transport.send({ method: "GET", url, headers: {}, body: null }, AbortSignal.timeout(askMs));
    if (outcome.kind === "unanswered")
      return refused(check, `${url.host}: ${outcome.message}`, "is there a way to it from here?");
    const date = outcome.kind === "answered" ? Date.parse(outcome.response.headers["date"] ?? "") : Number.NaN;
    if (Number.isNaN(date)) return passed(check, `${url.host} answers and tells no time`);
    // The Date header is cut to whole seconds, so half a second is added. It is compared with the middle of the request's time.
    const skewMs = date + 500 - (before + Date.now()) / 2;
    const words = `${url.host} is ${Math.round(Math.abs(skewMs) / 1000)} s ${skewMs < 0 ? "behind" : "ahead"}`;
    return Math.abs(skewMs) > skewMsMax
      ? refused(check, words, "set this computer's clock: signatures are refused")
      : passed(check, words);
  } catch (error) {
    if (error instanceof CloudFailure) return refused(check, error.error.message, "correct that variable");
    // A timeout is only a warning. The account's own check tells whether the vendor can be reached at all.
    if (error instanceof DOMException) return warned(check, `no answer in ${askMs / 1000} s`, "is there a way to it from here?");
    throw error;
  }
}

const bundleHint = "[cloud] bundle_url or AETHER_BUNDLE_URL: `aether cloud bundle FILE` makes one";

/** Whether the bundle, the archive from which machines install Aether, can be fetched. Only its `head` is asked for. */
async function checkBundle(
  { bundleUrl, image }: CloudSettings,
  shell: Shell,
): Promise<PreflightCheck & { readonly head?: Uint8Array }> {
  const check = "the bundle";
  if (bundleUrl === null && image !== null) return passed(check, `in the image ${image}, or else sent over ssh (port 22)`);
  if (bundleUrl === null) {
    const { startFault } = await startProgram("ssh", ["-V"], shell.env).ended;
    if (startFault === undefined)
      return passed(check, "the first machines get it over ssh (port 22); later machines get it from the members");
    return refused(
      check,
      "the first machines get it over ssh, and there is no ssh in PATH",
      `install the OpenSSH client, or set ${bundleHint}`,
    );
  }
  if (!URL.canParse(bundleUrl)) return refused(check, `${bundleUrl.replace(/#.*/, "")} is no address`, bundleHint);
  const url = new URL(bundleUrl);
  url.hash = "";
  try {
    const { transport } = cloudSeams(shell);
    const request = { method: "GET", url, headers: { range: `bytes=0-${bundleHeadBytes - 1}` }, body: null } as const;
    const outcome = await transport.send(request, AbortSignal.timeout(askMs));
    if (outcome.kind === "unanswered") return refused(check, `${url.host}: ${outcome.message}`, "machines must reach it too");
    // The answer was too large to read: the server has ignored the range and sent the file.
    if (outcome.kind !== "answered") return passed(check, `${url.host} has it; the machines compare its digest`);
    const { status, body } = outcome.response;
    // An empty file has no first byte: 416, or 200 with nothing.
    if (status === 416 || (status < 300 && body.length === 0))
      return refused(check, `${url.href} is empty`, "put the file there that `aether cloud bundle` made");
    if (status < 400) return { ...passed(check, `${url.host} has it; the machines compare its digest`), head: body };
    return refused(check, `${url.host} answers ${status}`, "put it there, readable without a login");
  } catch (error) {
    // A timeout is only a warning: the bundle may be at an address that only the machines can reach.
    if (error instanceof DOMException) return warned(check, `no answer in ${askMs / 1000} s`, "machines must reach it");
    throw error;
  }
}

export async function checkSecrets(plan: ClusterPlan, shell: Shell): Promise<PreflightCheck> {
  const check = "the secrets";
  try {
    const missing = await missingSecrets(plan, clusterFolder(shell.home, plan.name), shell);
    if (missing.length === 0) return passed(check, "all that the file names are there");
    return refused(check, missing.map(({ message }) => message).join("; "), missing[0]?.expected ?? "");
  } catch (error) {
    if (error instanceof Failure) return refused(check, error.message, error.hint);
    throw error;
  }
}

/** Each vendor's limit for user data, the start script that a new machine is given. */
const userDataBytesMax: Readonly<Record<CloudName, number>> = { hetzner: 32_768, aws: 16_384, gcp: 262_144, azure: 65_535 };

async function checkUserData(plan: ClusterPlan, settings: CloudSettings): Promise<PreflightCheck> {
  const check = "the user data fits";
  const machines = await plannedMachines(plan, settings, null);
  const bytes = Math.max(...machines.map(({ userDataBytes }) => userDataBytes));
  const max = userDataBytesMax[settings.provider];
  const words = `${bytes} of ${max} bytes`;
  return bytes > max ? refused(check, words, "a shorter bundle_url, or fewer packages") : passed(check, words);
}

const identityKeys: Readonly<Record<CloudName, string>> = {
  hetzner: "",
  aws: "[aws] instance_profile",
  gcp: "[gcp] service_account",
  azure: "[azure] identity",
};

/** The leader creates machines for scaling and healing, so the nodes need credentials or an identity at the vendor. */
function checkNodeCredentials(settings: CloudSettings, makes: readonly ResourceKind[]): PreflightCheck {
  const check = "nodes can make nodes";
  if (settings.provider === "aws" && settings.aws.profile !== undefined && settings.nodeCredentials === "forward")
    return warned(
      check,
      "those of a profile are not forwarded: neither scale nor heal will make machines",
      "[aws] instance_profile, or exported keys and no [aws] profile",
    );
  if (settings.nodeCredentials === "forward")
    return passed(check, "with the credentials of whoever creates the cluster, which lie on every node");
  const { aws, gcp, azure, provider: name } = settings;
  const identity = { hetzner: undefined, aws: aws.instance_profile, gcp: gcp.service_account, azure: azure.identity }[name];
  if (identity !== undefined) return passed(check, `as ${identity}`);
  if (makes.includes("identity")) return passed(check, "with an identity that is created with the cluster");
  const hint = `${identityKeys[name]}; or, for a new cluster, [cloud] create_identity = true or node_credentials = "forward"`;
  if (makes.includes("load-balancer"))
    return refused(check, "they have no identity, so the load balancer would get no targets", hint);
  return warned(check, "they have no identity: neither scale nor heal will make machines", hint);
}
