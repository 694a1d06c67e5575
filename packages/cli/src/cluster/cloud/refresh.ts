/** Updates this computer's record of a cloud cluster from the log and the vendor, because the leader adds and removes nodes by itself. */
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import { reachableAt } from "@aether/cloud/internal/contract/machine";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { saveNodes } from "../provision/identity.ts";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import { ownLabels, provider, providerFor } from "../../base/provider/provider-call.ts";
import { clientOf, type CloudInstanceAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { Managed } from "../provision/machines.ts";

type Records = Pick<Managed, "shell" | "folder">;

/** The nodes of the membership, with their machines. Writes journal and context; resolves with the journal as written. */
export async function refreshJournal(m: Records & { readonly connection: Connection }, journal: Journal): Promise<Journal> {
  const { api } = m.connection;
  const { nodes } = await clientOf(api).nodes.list();
  const { instances } = await clientOf(api).instances.list();
  const found = await vendorMachines(m, journal);
  const known = nodes
    .filter(({ left }) => !left)
    .map(({ name, member, address }): JournalNode => {
      const before = journal.identity?.nodes.find((node) => node.name === name);
      const instance = found.get(name);
      const row = instances.find(({ node }) => node === name);
      return withMachine({ name, member, address: address ?? "", seeds: before?.seeds ?? [] }, before, row, instance, journal);
    });
  return saveNodes(m, journal, known);
}

function withMachine(
  node: JournalNode,
  before: JournalNode | undefined,
  row: CloudInstanceAnswer | undefined,
  instance: Instance | undefined,
  { cloud }: Journal,
): JournalNode {
  const address = instance === undefined || instance.address === "" ? node.address : instance.address;
  const dial = instance === undefined || cloud === undefined ? null : reachableAt(instance, cloud.nodePort);
  const machine = {
    attempt: row?.attempt ?? before?.machine?.attempt ?? 1,
    zone: row?.zone ?? before?.machine?.zone ?? "",
    size: row?.size ?? before?.machine?.size ?? "",
    instance: instance?.id ?? before?.machine?.instance ?? null,
    dial: dial ?? before?.machine?.dial ?? null,
  };
  return { ...node, address, machine };
}

/** Where the machines are now, without asking the cluster: also when none of its nodes answers. */
export async function refreshAddresses(m: Records, journal: Journal): Promise<Journal> {
  const found = await vendorMachines(m, journal);
  const nodes = journal.identity?.nodes ?? [];
  return saveNodes(
    m,
    journal,
    nodes.map((node) => withMachine(node, node, undefined, found.get(node.name), journal)),
  );
}

async function vendorMachines({ shell, folder }: Records, journal: Journal): Promise<ReadonlyMap<string, Instance>> {
  const cloud = await providerFor(journal, folder, shell);
  const found = await provider(cloud.compute.list(ownLabels(journal)));
  return new Map(found.map((instance) => [instance.labels[labelKeys.node] ?? instance.name, instance]));
}
