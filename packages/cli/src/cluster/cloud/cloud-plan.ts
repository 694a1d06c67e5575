/** What a bootstrap in a cloud would make: each machine as the vendor would be asked for it, and an estimate of what bills. */
import { make as redact, value as reveal } from "effect/Redacted";
import { bookedLabels, instanceName } from "@aether/cloud/internal/contract/derivation";
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import { buildMachineSpec } from "@aether/cloud/internal/contract/machine";
import type { CloudProvider, InstanceSpec, Labels, MachineSpec } from "@aether/cloud/internal/contract/provider";
import { type CloudSettings, zonesOf } from "@aether/core/internal/config/cloud-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { makeJoins } from "@aether/node/internal/cluster/enrollment/joins";
import { hostKeyLabel } from "@aether/node/internal/cluster/enrollment/machine-login";
import { planToBootstrap, type ClusterPlan } from "../provision/cluster-plan.ts";
import type { Journal } from "../../base/home/journal.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { counted } from "../../base/terminal/counted.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import {
  costText,
  describeDiskPrice,
  fetchDiskPrice,
  type DiskPrice,
  fetchEstimates,
  fetchExtras,
  type Estimate,
  type Extras,
} from "./prices.ts";
import { placesFor } from "./places.ts";
import type { ResourceKind } from "@aether/cloud/internal/contract/infrastructure";
import { resourcesStillToCreate } from "./create-resources.ts";
import { kindText } from "./resource-text.ts";

export interface PlannedMachine {
  readonly node: string;
  /** The vendor's name of it. */
  readonly name: string;
  readonly attempt: number;
  readonly machine: MachineSpec;
  readonly labels: Labels;
  readonly userDataBytes: number;
  /** As it would be sent, with dots for the join token and the host key. */
  readonly userData: string;
  /** Null when the vendor could not be asked. */
  readonly exists: boolean | null;
}

export interface CloudPlan {
  readonly name: string;
  readonly provider: string;
  readonly region: string;
  readonly dryRun: true;
  /** Null until a bootstrap has drawn it at random. */
  readonly clusterId: string | null;
  readonly machines: readonly PlannedMachine[];
  /** Of one machine. */
  readonly cost: Estimate;
  readonly disk?: Extras["disk"];
  /** Absent if volumes lie on the machines' own disks. */
  readonly volumePrice?: DiskPrice;
  /** Absent unless the file asks for one. */
  readonly loadBalancer?: { readonly hourly: number | null };
  /** What is created before the machines. */
  readonly creates?: readonly ResourceKind[];
  /** Why the vendor could not be asked what exists. */
  readonly unasked: string | null;
}

/** These stand in for the cluster's id and secret, which only a real run has. The user data has the same size with them. */
const noId = "0".repeat(32);
const noSecret = redact("a-cluster-secret-of-a-dry-run");

/** Asks the vendor only what exists already; without credentials it says so, and plans all the same. */
export async function planCloud(
  plan: ClusterPlan,
  settings: CloudSettings,
  journal: Journal | null,
  shell: Shell,
): Promise<CloudPlan> {
  const planned = await plannedMachines(plan, settings, journal);
  const existing = await existingNodes(plan.name, settings, shell);
  const machines = planned.map((one) => ({ ...one, exists: "names" in existing ? existing.names.has(one.node) : null }));
  const { provider: name, region, instanceType: size, publicIp } = settings;
  const cloud = "names" in existing ? existing.cloud : null;
  const estimate = await fetchEstimates(name, cloud);
  const { disk, loadBalancerHourly } = await fetchExtras(settings, cloud);
  const creates = journal?.formed === true ? [] : resourcesStillToCreate(settings, journal?.configuration);
  const besides = {
    disk,
    creates,
    ...(settings.volumes === "cloud" && { volumePrice: await fetchDiskPrice(settings, cloud) }),
    ...(settings.createLoadBalancer === true && { loadBalancer: { hourly: loadBalancerHourly } }),
  };
  const cost = estimate({ size, zone: zonesOf(settings)[0] ?? region, publicIp });
  const unasked = "names" in existing ? null : existing.unasked;
  const clusterId = journal?.identity?.clusterId ?? null;
  return { name: plan.name, provider: name, region, dryRun: true, clusterId, machines, cost, ...besides, unasked };
}

/** The machines that a bootstrap would ask for. It makes no request to the vendor. */
export async function plannedMachines(
  plan: ClusterPlan,
  settings: CloudSettings,
  journal: Journal | null,
): Promise<readonly Omit<PlannedMachine, "exists">[]> {
  const clusterId = journal?.identity?.clusterId ?? null;
  const { configuration } = planToBootstrap(plan, journal);
  const joins = await makeJoins({
    cluster: { id: clusterId ?? noId, name: plan.name },
    secret: noSecret,
    settings,
    machineOf: (place) => buildMachineSpec(settings, place),
    daemon: { raft: plan.settings.raft, history: plan.settings.history },
    files: { backupToken: null, providerEnv: null },
    memberAgents: memberRolesIn(configuration).agents,
    cloud: { settings, configuration },
  });
  const nodes =
    journal?.identity?.nodes ?? Array.from({ length: plan.size }, (_, at) => ({ name: `n${at + 1}`, machine: undefined }));
  return nodes.map(({ name: node, machine }, at) => {
    const [first] = placesFor(settings, at);
    // A machine that the journal has keeps its zone, size and attempt. Any other begins at the first zone and size that it would try.
    const place = machine ?? first;
    if (place === undefined) throw new Error("there is always a place");
    const tried = machine?.attempt ?? 1;
    const spec = joins.specOf({ node, attempt: tried, zone: place.zone, size: place.size });
    const token = reveal(joins.joinFileOf({ node, attempt: tried }).token);
    return { node, attempt: tried, ...shownSpec(spec, token, clusterId) };
  });
}

/** A machine's request as it is shown: without the join token, and with placeholders for labels that depend on an id not drawn yet. */
function shownSpec(spec: InstanceSpec, token: string, clusterId: string | null) {
  if (spec.machine === undefined) throw new Error("an instance in a cloud has a machine");
  const text = reveal(spec.userData);
  const placeholders =
    clusterId === null ? { [labelKeys.clusterId]: "(drawn when it is made)", "aether-spec": "(a digest of all this)" } : {};
  return {
    name: instanceName(spec.key),
    machine: spec.machine,
    labels: {
      ...bookedLabels(spec),
      ...placeholders,
      ...(hostKeyLabel in spec.labels && { [hostKeyLabel]: "(its ssh host key)" }),
    },
    userDataBytes: Buffer.byteLength(text),
    userData: text.replaceAll(token, "…").replace(/(?<=BEGIN OPENSSH PRIVATE KEY-----)[^-]+/, "…"),
  };
}

async function existingNodes(
  name: string,
  settings: CloudSettings,
  shell: Shell,
): Promise<{ readonly names: ReadonlySet<string>; readonly cloud: CloudProvider } | { readonly unasked: string }> {
  try {
    const cloud = cloudProvider(name, settings, shell);
    const found = await provider(cloud.compute.list(clusterLabels(name)));
    return { names: new Set(found.map((instance) => instance.labels[labelKeys.node] ?? instance.name)), cloud };
  } catch (error) {
    if (error instanceof Failure) return { unasked: error.message };
    throw error;
  }
}

/** For people. Labels are told once, as far as all machines share them. */
export function renderCloudPlan(plan: CloudPlan): string {
  const [first] = plan.machines;
  const shared = Object.entries(first?.labels ?? {}).filter(([key, value]) =>
    plan.machines.every(({ labels }) => labels[key] === value),
  );
  const made = plan.machines.filter(({ exists }) => exists !== true).length;
  const kept = plan.machines.length - made;
  const machine = first?.machine;
  const list = (title: string, items: readonly string[] = []): string =>
    items.length === 0 ? "" : `${title} ${items.join(", ")}\n`;
  return [
    `would make ${counted(made, "machine")} for ${plan.name} at ${plan.provider}, region ${plan.region}`,
    kept === 0 ? "\n" : `; ${counted(kept, "machine")} of it already there\n`,
    plan.unasked === null ? "" : `what exists already was not asked: ${plan.unasked}\n`,
    ...plan.machines.map((one) => `${machineLine(one)}\n`),
    `image       ${machine?.image ?? ""}\n`,
    `public ip   ${machine?.publicIp === true ? "yes" : "no"}\n`,
    machine?.spot === true ? "spot        yes: the vendor may take the machines away, and bills less than the list price\n" : "",
    list("creates    ", plan.creates?.map(kindText)),
    list("firewalls  ", machine?.firewalls),
    list("ssh keys   ", machine?.sshKeys),
    list("group      ", machine?.placementGroup === undefined ? [] : [machine.placementGroup]),
    list("identity   ", machine?.identity === undefined ? [] : [machine.identity]),
    list(
      "labels     ",
      shared.map(([key, value]) => `${key}=${value}`),
    ),
    `bills       ${costText(plan.cost, plan.machines.length)}: ${plan.cost.basis}\n`,
    ...extraCostLines(plan),
    plan.volumePrice === undefined ? "" : `volumes     ${describeDiskPrice(plan.volumePrice)}\n`,
  ].join("");
}

function extraCostLines({ disk, loadBalancer, cost, machines }: CloudPlan): readonly string[] {
  if (disk === undefined) return [];
  const priceOf = (hourly: number | null, count: number): string => costText({ currency: cost.currency, hourly }, count);
  const size = disk.sizeGiB === null ? "as the type has them" : `${machines.length} of ${disk.sizeGiB} GiB`;
  const lines = [`disks       ${size}: ${disk.hourly === 0 ? "included" : priceOf(disk.hourly, machines.length)}\n`];
  if (loadBalancer !== undefined) lines.push(`balancer    ${priceOf(loadBalancer.hourly, 1)}\n`);
  if (cost.hourly === null || disk.hourly === null || loadBalancer?.hourly === null) return lines;
  const total = (cost.hourly + disk.hourly) * machines.length + (loadBalancer?.hourly ?? 0);
  return [...lines, `in all      ${priceOf(total, 1)}\n`];
}

function machineLine({ name, machine, attempt, userDataBytes, exists }: PlannedMachine): string {
  const networks = machine.networks.length === 0 ? "" : `, network ${machine.networks.join(", ")}`;
  const where = `${machine.size} in ${machine.zone ?? "any zone"}${networks}, attempt ${attempt}`;
  return `  ${name}  ${where}, ${userDataBytes} bytes of user data${exists === true ? ", exists" : ""}`;
}
