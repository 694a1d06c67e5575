/** Which failure domains there are, and which one a machine goes into. */
import type { FailureDomain } from "@aether/core/internal/metal/machine/failure-domain-routes";
import type { Aether } from "../aether/client.ts";
import type { AetherMachine, FailureDomainChoice, Machine } from "../kinds/provider.ts";
import { clusterNameLabel, controlPlaneLabel } from "../kinds/provider.ts";
import type { Informer } from "../kube/informer.ts";
import { Interruption, stalled, working } from "../reconcile/outcome.ts";

type Labels = FailureDomain["labels"];

const labelsBy = { Chassis: "chassis", Slot: "slot", Label: "label" } as const;

export async function listDomains(
  aether: Aether,
  { by = "Chassis", pool, machineClass }: FailureDomainChoice,
): Promise<readonly FailureDomain[]> {
  if (by === "None") return [];
  return (await aether.failureDomains.list({ query: { by: labelsBy[by], pool, class: machineClass } })).domains;
}

export const namesDomain = ({ spec }: Machine): boolean => (spec.failureDomain ?? "") !== "";

/** The labels that a machine wants, with those of the domain unless they contradict. Then it ends the pass if the Machine names the domain. */
export function labelsWithin(domain: FailureDomain | undefined, wanted: Labels | undefined, machine: Machine): Labels {
  const fits = Object.entries(domain?.labels ?? {}).every(([key, value]) => wanted?.[key] === undefined || wanted[key] === value);
  if (!fits && namesDomain(machine))
    throw new Interruption(stalled("InvalidSpec", `the labels that it asks for rule out the failure domain ${domain?.name}`));
  return { ...(fits && domain?.labels), ...wanted };
}

/** Cluster API spreads only control planes. Machines that name no domain go where the fewest of their MachineDeployment are. */
export class DomainChooser {
  /** By uid, until the machine's status has it: several are made at once. */
  readonly #chosen = new Map<string, string>();
  readonly #machines: Informer<AetherMachine>;

  constructor(machines: Informer<AetherMachine>) {
    this.#machines = machines;
  }

  choose(
    own: AetherMachine,
    { spec: { failureDomain = "" } }: Machine,
    domains: readonly FailureDomain[],
  ): FailureDomain | undefined {
    if (failureDomain !== "") return domains.find(({ name }) => name === failureDomain) ?? refuse(failureDomain, domains);
    const counts = new Map<string, number>();
    const unplaced = new Set<string>();
    for (const other of this.#machines.all()) {
      const { uid, deletionTimestamp } = other.metadata;
      if (other.status?.failureDomain === undefined) unplaced.add(uid);
      const name = other.status?.failureDomain ?? this.#chosen.get(uid);
      if (name !== undefined && uid !== own.metadata.uid && deletionTimestamp === undefined && groupOf(other) === groupOf(own))
        counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    for (const uid of this.#chosen.keys()) if (!unplaced.has(uid)) this.#chosen.delete(uid);
    const [least] = domains
      .filter(({ available }) => available)
      .toSorted((a, b) => (counts.get(a.name) ?? 0) - (counts.get(b.name) ?? 0));
    if (least !== undefined) this.#chosen.set(own.metadata.uid, least.name);
    return least;
  }
}

const groupOf = ({ metadata: { namespace, labels = {} } }: AetherMachine): string =>
  [
    namespace,
    labels[clusterNameLabel],
    labels["cluster.x-k8s.io/deployment-name"],
    labels[controlPlaneLabel] === undefined,
  ].join();

function refuse(name: string, domains: readonly FailureDomain[]): never {
  const known = domains.map((each) => each.name).slice(0, 20);
  const message = `no node is in the failure domain ${name}; there ${known.length === 0 ? "are none" : `are ${known.join(", ")}`}`;
  throw new Interruption(working("UnknownFailureDomain", message, { again: "retry" }));
}
