/** Connects to the cluster's cloud, with the settings in the log and the secrets that enrolment left on this member's disk. */
import { readFile } from "node:fs/promises";
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { machineOf, sizesOf, zonesOf } from "@aether/cloud/internal/contract/machine";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import { paceOf, processSeams, providerOf } from "@aether/cloud/internal/provider-of";
import { cloudSettingsOf, type CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import { lookAtAddress } from "../../cluster/client/look-at-address.ts";
import type { MemberConfiguration } from "../../cluster/configuration/member-configuration.ts";
import { makeJoins, type Joins } from "../../cluster/enrolment/joins.ts";
import { enrol } from "../../cluster/enrolment/provisioner.ts";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { edgeIssuer } from "../../base/pki/edge-issuer.ts";
import { makeBalancer } from "./balancer.ts";
import { makeCall, placesBeside } from "./calls.ts";
import type { Cloud } from "./executor.ts";
import type { CloudConnection, CloudRequest } from "./controller.ts";
import { withJoinVersion } from "./join-version.ts";
import { entranceBalancers } from "./entrance-balancer.ts";
import { makeOrphanScan } from "./orphan-scan.ts";

export interface ConnectParts extends CloudRequest {
  readonly configuration: NodeFile;
  /** What of it the cluster may have changed since. */
  readonly settings: Pick<MemberConfiguration, "settings" | "token">;
  readonly dialAt: (address: string) => string;
}

export interface OpenProvider {
  readonly provider: CloudProvider;
  readonly settings: CloudSettings;
  readonly secrets: Secrets;
  readonly pace: number;
  readonly close: () => Promise<void>;
}

/** Or why this member cannot make machines, in words that tell no secret. */
export async function connectCloud(p: ConnectParts): Promise<CloudConnection | { readonly why: string }> {
  const opened = await openProvider(p.machines, p.configuration);
  if ("why" in opened) return opened;
  const { provider, settings, secrets, pace, close } = opened;
  try {
    return { ...cloudOf(p, settings, provider, withJoinVersion(await joinsOf(p, settings, secrets), p.world), pace), close };
  } catch (error) {
    await close();
    return refusalOf(error);
  }
}

/** `machines`: the configuration in the cluster's row. */
export async function openProvider(
  machines: unknown,
  { cluster, fleet }: NodeFile,
): Promise<OpenProvider | { readonly why: string }> {
  const settings = cloudSettingsOf(machines);
  if (settings === null) return { why: "the cluster's configuration in the log does not say which machines it is to have" };
  const secrets = await readSecrets(fleet);
  if ("why" in secrets) return secrets;
  const env = { ...process.env, ...(secrets.providerEnv === null ? {} : reveal(secrets.providerEnv)) };
  const seams = processSeams(env);
  try {
    const issuer = edgeIssuer(() => deriveCa(reveal(secrets.clusterSecret), cluster.name));
    const provider = providerOf({ settings, cluster: cluster.name, env, seams, issuer });
    return { provider, settings, secrets, pace: paceOf(env), close: seams.close };
  } catch (error) {
    await seams.close();
    return refusalOf(error);
  }
}

function refusalOf(error: unknown): { readonly why: string } {
  if (error instanceof CloudFailure || error instanceof RangeError) return { why: error.message };
  throw error;
}

interface Secrets {
  readonly clusterSecret: Redacted;
  readonly providerEnv: Redacted<Readonly<Record<string, string>>> | null;
}

async function readSecrets(files: NodeFile["fleet"]): Promise<Secrets | { readonly why: string }> {
  if (files === null)
    return { why: "this member's configuration has no part [fleet]: it was not enrolled by the provisioner of a cloud's nodes" };
  const textOf = (reference: string): Promise<string> => readFile(reference.slice("file:".length), "utf8");
  try {
    const secret = (await textOf(files.clusterSecret)).replace(/\r?\n$/, "");
    const env = files.providerEnv === null ? null : (JSON.parse(await textOf(files.providerEnv)) as Record<string, string>);
    return { clusterSecret: redact(secret), providerEnv: env === null ? null : redact(env) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // what a parser says of a file of secrets would repeat them
    return { why: `the files that this member's enrolment wrote cannot be read: ${code ?? "they are no JSON"}` };
  }
}

const joinsOf = (p: ConnectParts, settings: CloudSettings, { clusterSecret, providerEnv }: Secrets): Promise<Joins> => {
  const { cluster } = p.configuration;
  const { raft, history, backup } = p.settings.settings;
  return makeJoins({
    cluster,
    secret: clusterSecret,
    settings,
    machineOf: (place) => machineOf(settings, place),
    daemon: { raft, history, backup: { ...backup, remoteToken: null } },
    files: { backupToken: p.settings.token, providerEnv },
    memberAgents: memberRolesIn(p.machines).agents,
  });
};

function cloudOf(p: ConnectParts, settings: CloudSettings, provider: CloudProvider, joins: Joins, pace: number): Cloud {
  const { world, dialAt, submit, now } = p;
  const { cluster } = p.configuration;
  const seeds = (node: string) =>
    joinedMembers(world).flatMap(({ name, member, address }) => (name === node ? [] : [{ name, member, address }]));
  const places = { zones: zonesOf(settings), sizes: sizesOf(settings) };
  const hasOtherPlace = placesBeside(world, places);
  const isAwake = async (address: string) => (await lookAtAddress(address, cluster.id)).is === "member";
  const parts = { compute: provider.compute, joins, enrol, seeds, dialAt, hasOtherPlace, isAwake };
  const balancing = {
    cluster: cluster.name,
    provider: settings.provider,
    loadBalancers: provider.loadBalancers,
    world,
    submit,
    now,
  };
  const balancer = [
    ...(settings.loadBalancer === null ? [] : [makeBalancer({ ...balancing, balancer: settings.loadBalancer })]),
    entranceBalancers({ ...balancing, membersBalancer: settings.loadBalancer }),
  ];
  return {
    settings: { ...places, healAfterMs: settings.healAfterMs, pace },
    specDigest: (who) => specDigest(joins.specOf(who)),
    agentTokenHash: joins.agentTokenHash,
    call: (call, signal) => makeCall(parts, call, signal),
    tasks: [makeOrphanScan({ cluster, world, compute: provider.compute, now }), ...balancer],
  };
}
