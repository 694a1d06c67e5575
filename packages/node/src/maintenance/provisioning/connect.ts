/** Connects the controller of instances to the cluster's cloud. */
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { probeAddress } from "../../cluster/client/probe-address.ts";
import type { MemberConfiguration } from "../../cluster/configuration/member-configuration.ts";
import { makeJoins, type Joins } from "../../cluster/enrollment/joins.ts";
import { enroll } from "../../cluster/enrollment/provisioner.ts";
import { openProvider, explainFailure, type Secrets } from "../../cluster/provider/open.ts";
import { balancerCertificates } from "./balancer-certificates.ts";
import { makeBalancer } from "./balancer.ts";
import { makeCall, placesBeside } from "./calls.ts";
import type { Cloud } from "./executor.ts";
import type { CloudConnection, CloudRequest } from "./controller.ts";
import { offerProgram, withRecordedProgram } from "./program-offer.ts";
import { entranceBalancers } from "./entrance-balancer.ts";
import { machineInPool, placesIn, settingsOfNode } from "./pools.ts";
import { makeOrphanScan } from "./orphan-scan.ts";
import { strayCertificates } from "./stray-certificates.ts";
import { ownerIdOf } from "@aether/core/internal/cluster/cluster/state";
import { digestOwnProgram } from "./program-archive.ts";
import { createdResourceTasks } from "./created-resources.ts";
import { publicAddressScan } from "./public-addresses.ts";
import { findWitness } from "@aether/core/internal/maintenance/provisioning/silent-nodes";
import { DiskCalls } from "./disk-calls.ts";
import { sizeFactTasks } from "./size-facts.ts";
import { shareList } from "./shared-list.ts";

export interface ConnectParts extends CloudRequest {
  readonly configuration: NodeFile;
  /** The parts of the configuration that the cluster may have changed since the file was read. */
  readonly settings: Pick<MemberConfiguration, "settings" | "token">;
  readonly dialAt: (address: string) => string;
  /** For the certificates that are uploaded. Null if this member cannot read the secret. */
  readonly readSecret?: (reference: string) => Promise<string | null>;
}

/** Resolves with the connection, or with why this member cannot make machines, in words that tell no secret. */
export async function connectCloud(p: ConnectParts): Promise<CloudConnection | { readonly why: string }> {
  const opened = await openProvider(p.machines, p.configuration);
  if ("why" in opened) return opened;
  const { provider, settings, secrets, pace, close } = opened;
  try {
    const joins = withRecordedProgram(await prepareJoins(p, settings, secrets), p.world);
    const programDigest = settings.bundleUrl === null ? await digestOwnProgram() : null;
    return {
      ...createCloud(p, settings, provider, joins, pace),
      offerProgram: (who) => (programDigest === null ? undefined : offerProgram(joins, p.world, programDigest, who)),
      close,
    };
  } catch (error) {
    await close();
    return explainFailure(error);
  }
}

const prepareJoins = (p: ConnectParts, settings: CloudSettings, { clusterSecret, providerEnv }: Secrets): Promise<Joins> => {
  const { cluster } = p.configuration;
  const { raft, history, backup } = p.settings.settings;
  return makeJoins({
    cluster,
    ownerId: ownerIdOf(p.world),
    secret: clusterSecret,
    settings,
    machineOf: (place) => machineInPool(p.world, settings, place),
    bundleUrlOf: (node) => settingsOfNode(p.world, settings, node).bundleUrl,
    daemon: { raft, history, backup: { ...backup, remoteToken: null } },
    files: { backupToken: p.settings.token, providerEnv },
    memberAgents: memberRolesIn(p.machines).agents,
    cloud: { settings, configuration: p.machines },
  });
};

function createCloud(p: ConnectParts, settings: CloudSettings, provider: CloudProvider, joins: Joins, pace: number): Cloud {
  const { world, dialAt, submit, now } = p;
  const { cluster } = p.configuration;
  const owner = { name: cluster.name, id: ownerIdOf(world) ?? cluster.id };
  const seeds = (node: string) =>
    joinedMembers(world).flatMap(({ name, member, address }) => (name === node ? [] : [{ name, member, address }]));
  const places = placesIn(settings);
  const hasOtherPlace = placesBeside(world, places);
  const isAwake = async (address: string) => (await probeAddress(address, cluster.id)).is === "member";
  const witnessFor = (node: string) => findWitness(world, node);
  const findListed = shareList({ cluster: cluster.name, world, compute: provider.compute, now });
  const parts = {
    compute: provider.compute,
    joins,
    enrol: enroll,
    seeds,
    dialAt,
    hasOtherPlace,
    isAwake,
    witnessFor,
    findListed,
  };
  const balancing = {
    cluster: cluster.name,
    provider: settings.provider,
    loadBalancers: provider.loadBalancers,
    world,
    submit,
    now,
  };
  const { attach, detach } = provider.certificates ?? {};
  const certificates = provider.certificates && attach && detach && { ...provider.certificates, attach, detach };
  const { readSecret = () => Promise.resolve(null) } = p;
  const ofEntrances = { ...balancing, membersBalancer: settings.loadBalancer };
  const certifying = certificates && {
    ...ofEntrances,
    certificates,
    readSecret,
    clusterId: owner.id,
    compute: provider.compute,
  };
  const balancer = [
    ...(settings.loadBalancer === null ? [] : [makeBalancer({ ...balancing, balancer: settings.loadBalancer })]),
    entranceBalancers(ofEntrances),
    ...(certifying === undefined ? [] : [balancerCertificates(certifying), strayCertificates(certifying)]),
  ];
  const diskCalls =
    provider.disks && new DiskCalls({ cluster: owner, world, disks: provider.disks, compute: provider.compute, now });
  return {
    settings: { ...places, healAfterMs: settings.healAfterMs, hasSpotMembers: settings.spot, pace },
    specDigest: (who) => specDigest(joins.specOf(who)),
    agentTokenHash: joins.agentTokenHash,
    call: (call, signal) => makeCall(parts, call, signal),
    tasks: [
      makeOrphanScan({ cluster: owner, world, compute: provider.compute, now }),
      publicAddressScan({ cluster: cluster.name, world, compute: provider.compute, now }),
      ...createdResourceTasks({ world, settings, infrastructure: provider.infrastructure, now }),
      ...sizeFactTasks(world, settings, provider),
      ...balancer,
    ],
    listTasks: () => diskCalls?.listTasks() ?? [],
  };
}
