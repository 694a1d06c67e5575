/**
 * Recovers a stopped member on its own machine: first its data folder, then its certificate, then its configuration. Each step can be
 * repeated. The configuration is last, because a daemon refuses a recovered folder while it is configured for the old cluster.
 */
import { X509Certificate } from "node:crypto";
import type { LostMember } from "@aether/core/internal/cluster/cluster/recover-in-place";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { writeDurably } from "@aether/system/internal/durable-file";
import { MemberTrust, pathOf } from "../../base/pki/member-trust.ts";
import type { TlsMaterial } from "../../base/pki/tls.ts";
import { hostsOf, lifetimeDays } from "../../base/pki/validity.ts";
import { rewriteNodeFile } from "../configuration/node-file-text.ts";
import { finishRecovery, prepareRecovery, type FinishedRecovery, type FolderUnusable } from "./recover-folder.ts";
import { successorName } from "./successor.ts";

export interface MemberRecoveryRequest {
  /** "inspect" works on a copy, and changes nothing. */
  readonly action: "inspect" | "recover";
  readonly node: string;
  readonly oldClusterId: string;
  readonly clusterId: string;
  /** The operator's name, for the log. */
  readonly actor: string;
  readonly lost: readonly LostMember[];
}

export interface StoppedMember {
  readonly configuration: NodeFile;
  readonly tls: TlsMaterial;
  /** Where the configuration lies. */
  readonly path: string;
}

/** After "inspect", `retired` is empty. */
export type MemberRecoveryAnswer = FinishedRecovery | FolderUnusable;

export async function recoverMember(member: StoppedMember, request: MemberRecoveryRequest): Promise<MemberRecoveryAnswer> {
  const { cluster, node, tls, dataDir } = member.configuration;
  if (node.name !== request.node || ![request.oldClusterId, request.clusterId].includes(cluster.id)) {
    const why = `this machine has ${node.name} of cluster ${cluster.id}, not ${request.node} of ${request.oldClusterId}`;
    return { unusable: "foreign", why, hint: "check the login, and whether somebody else has recovered the cluster" };
  }
  const certificatePath = pathOf(tls.certificate);
  if (certificatePath === null)
    return { unusable: "foreign", why: `${member.path} holds the certificate itself`, hint: "let tls.certificate name a file" };
  // Signing comes first, so that a member that cannot sign is found out by the inspection.
  const certificate = await certifyAsSuccessor(member, request);
  const recovered = await recoverDataFolder(dataDir, request);
  if ("unusable" in recovered || request.action === "inspect") return recovered;
  await writeDurably(certificatePath, certificate);
  const self = { name: node.name, member: recovered.report.member.id };
  await rewriteNodeFile(member.path, {
    cluster: { id: request.clusterId, name: cluster.name },
    node: self,
    seeds: [{ ...self, address: recovered.report.address }],
  });
  return recovered;
}

async function certifyAsSuccessor({ configuration, tls }: StoppedMember, request: MemberRecoveryRequest): Promise<string> {
  const trust = new MemberTrust(tls.ca, configuration);
  await trust.load();
  const authority = await trust.authority("shows");
  const old = new X509Certificate(tls.certificate);
  const hosts = [...new Set([...hostsOf(old), successorName(request.oldClusterId)])];
  const publicKey = old.publicKey.export({ type: "spki", format: "pem" });
  return authority.certify(
    { clusterId: request.clusterId, role: "member", name: request.node, hosts, days: lifetimeDays(old) },
    publicKey,
  );
}

async function recoverDataFolder(dataDir: string, request: MemberRecoveryRequest): Promise<MemberRecoveryAnswer> {
  const { action, clusterId, lost } = request;
  const finished = action === "recover" ? await finishRecovery(dataDir, clusterId) : null;
  if (finished !== null) return finished;
  const actor = { name: request.actor, role: "operator" } as const;
  const inPlace = { lost };
  const prepared = await prepareRecovery({
    source: dataDir,
    target: dataDir,
    clusterId,
    address: null,
    actor,
    now: Date.now(),
    inPlace,
  });
  if ("unusable" in prepared) return prepared;
  if (action === "recover") return { report: prepared.report, retired: await prepared.commit() };
  await prepared.discard();
  return { report: prepared.report, retired: "" };
}
