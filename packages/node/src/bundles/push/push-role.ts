/**
 * Pushes a role to a host over ssh, and joins the host (docs/internals/bundles.md). `aether node bootstrap` does this
 * with the operator's own ssh, and a member does it for the dashboard. All that can refuse comes before the host is changed.
 */
import type { RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { needsPassword } from "@aether/core/internal/bundles/node-role/password";
import type { SignerPolicy } from "@aether/core/internal/identity/signature/signer-policy";
import { formatSigners } from "../../agent/bundles/launcher/admit.ts";
import { exitCodeOf, type LauncherEvent, type LauncherResult } from "../../agent/bundles/launcher/events.ts";
import type { BundleSource } from "../../host/role-bundle/source.ts";
import { verifyIndex } from "../../host/role-bundle/trust.ts";
import { chooseVerb } from "./choose-verb.ts";
import { PushFault } from "./fault.ts";
import type { HostFacts, RemoteHost } from "./remote-host.ts";
import type { Invitation, Launch } from "./scripts.ts";

/** The token is made first, so that the cluster refuses a wrong name or label before the host is changed; and revoked after a failure. */
export const tokenMs = 6 * 3_600_000;

/** What a push needs of the cluster. */
export interface PushCluster {
  readonly id: string;
  /** `node`: the host's name, if it has joined already. */
  openBundle(node: string | undefined): Promise<BundleSource>;
  readSigners(): Promise<SignerPolicy | null>;
  /** The name of the RKE2 cluster that is declared with this role. */
  findRke2Cluster(role: string): Promise<string | undefined>;
  /** Makes a join token for one host of this role. */
  invite(role: string): Promise<Invitation & { revoke(): Promise<unknown> }>;
  /** For a host that was a node already. */
  giveRole(node: string, role: string): Promise<unknown>;
}

export interface PushRequest extends Pick<Launch, "settings" | "secrets"> {
  /** ROLE or ROLE:VERSION. */
  readonly reference: string;
  readonly joinWithinMs: number;
  /** For a caller that has no secret inputs. The agent then installs a role that needs a password, with the cluster's secret. */
  readonly usesClusterSecrets?: boolean;
  readonly onProgress: (phase: "send" | "join", text: string) => void;
  readonly onEvent: (event: LauncherEvent) => void;
}

export interface Pushed {
  readonly node: string;
  readonly sentBytes: number;
  readonly result: LauncherResult;
}

export async function pushRole(host: RemoteHost, cluster: PushCluster, request: PushRequest): Promise<Pushed> {
  const facts = await host.readFacts();
  const hasJoined = facts("cluster").length > 0;
  refuseNodeOfOthers(facts, cluster.id, host.login);
  const source = await cluster.openBundle(facts("node")[0]);
  const { role } = source.index;
  refuseOtherSystem(facts, source.index, host.login);
  const launch = await prepareLaunch(cluster, source, request, hasJoined && facts("bundle").length === 0);
  const invitation = hasJoined ? null : await cluster.invite(role);
  try {
    const sentBytes = await host.send(source, facts, (text) => request.onProgress("send", text));
    const result = await host.launch(launch, request.onEvent);
    await requireSuccess(host, result);
    request.onProgress("join", "joining the cluster");
    const node = await host.join(invitation, request.joinWithinMs);
    if (hasJoined) await cluster.giveRole(node, role);
    await host.clean();
    return { node, sentBytes, result };
  } catch (error) {
    await invitation?.revoke().catch(() => undefined);
    throw error;
  }
}

async function requireSuccess(host: RemoteHost, { outcome, error, unitLog = [] }: LauncherResult): Promise<void> {
  if (error === undefined) return;
  if (error.reason === "digest") await host.clean();
  const kind = exitCodeOf[outcome] === exitCodeOf.refused ? "rejected" : "failed";
  throw new PushFault(kind, `${host.login}: ${error.message}`, error.hint, unitLog);
}

async function prepareLaunch(
  cluster: PushCluster,
  source: BundleSource,
  request: PushRequest,
  isBareNode: boolean,
): Promise<Launch> {
  const { index } = source;
  const { reference, settings, secrets, usesClusterSecrets = false } = request;
  const policy = await cluster.readSigners();
  if (policy === null) throw new PushFault("rejected", "the cluster has no signers", "aether cluster signer set FILE");
  const fault = verifyIndex(source, policy, Date.now());
  if (fault !== null) throw new PushFault("rejected", fault, "then push it again");
  const rke2Cluster = await cluster.findRke2Cluster(index.role);
  const chosen = chooseVerb({ index, reference, settings, secrets, rke2Cluster, isBareNode });
  const verb = usesClusterSecrets && needsPassword(index) ? "stage" : chosen;
  return { verb, index, signers: formatSigners(policy), settings, secrets };
}

function refuseNodeOfOthers(facts: HostFacts, clusterId: string, login: string): void {
  const refuse = (why: string, hint: string) => new PushFault("rejected", `${login} ${why}`, hint);
  if (facts("installed").length > 0)
    throw refuse("has a node of a cluster on hosts", "give a node its role by a host deployment: docs/guides/bundles/depot.md");
  if (facts("cluster").some((id) => id !== clusterId))
    throw refuse("is a node of another cluster", "run there: sudo aether agent leave");
}

/** The launcher checks the rest, but cannot run on another processor. */
function refuseOtherSystem(facts: HostFacts, { role, requires }: RoleIndex, login: string): void {
  const has = [...facts("system"), ...facts("architecture")].join(" ");
  const needs = `${requires.os.id} ${requires.os.codename} ${requires.architecture}`;
  if (has !== needs)
    throw new PushFault("rejected", `${login} runs ${has}, and ${role} is built for ${needs}`, "build the role for that system");
}
