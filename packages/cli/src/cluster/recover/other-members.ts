/**
 * What a recovery on machines does with each other member, so that the old cluster cannot come back. The first that applies is taken:
 * 1. `none`: the vendor has deleted the machine. All other cases need `--lost`.
 * 2. `retire`: the machine takes a login. Its member and its workloads are stopped for good, and its data stays.
 * 3. `delete`: any other cloud machine. If it were started again, its member could stop and delete the new cluster's machines.
 * 4. `declare`: any other own host. The operator's word is all there is.
 * A member that answers and takes no login is refused.
 */
import type { InstanceId } from "@aether/cloud/internal/contract/provider";
import type { LostMember, MemberInventory } from "@aether/core/internal/cluster/cluster/recover-in-place";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { provider } from "../../base/provider/provider-call.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { requireMemberScript, retireScript } from "./machine-scripts.ts";
import type { MemberMachine } from "./member-machines.ts";
import type { Doubt } from "./old-members.ts";
import { proveDeleted, type Vendor } from "./prove-deleted.ts";
import { nodeOfInstance } from "../../base/members/lost-quorum.ts";

type Treatment =
  | { readonly action: "none" | "declare" }
  | { readonly action: "retire"; readonly machine: MemberMachine }
  | { readonly action: "delete"; readonly instance: InstanceId; readonly state: string; readonly isDoubtful: boolean };

export type OtherMember = Treatment & { readonly node: string; readonly volumes: readonly string[] };

export interface OldCluster {
  readonly clusterId: string;
  readonly survivor: string;
  readonly inventory: MemberInventory;
  readonly machines: readonly MemberMachine[];
  /** The members whose daemons answer. */
  readonly answering: readonly string[];
  /** Null on own hosts. */
  readonly vendor: Vendor | null;
}

const ends = { none: "deleted", delete: "deleted", retire: "retired", declare: "declared" } as const;
/** A deletion that has just been ordered takes some vendors minutes. */
const deletionMs = 300_000;

/** Changes nothing. The survivor's log may lag, so a machine counts also if the log does not know it. */
export async function planOtherMembers(old: OldCluster, report: (text: string) => void): Promise<readonly OtherMember[]> {
  const { inventory, machines, vendor } = old;
  const unlisted = inventory.members.filter(({ node }) => !machines.some((machine) => machine.node === node));
  if (vendor !== null && unlisted.length > 0) {
    const what = `the vendor confirms that it has no machine of ${unlisted.map(({ node }) => node).join(", ")}`;
    await waitFor({ what, withinMs: deletionMs, everyMs: 2_000, inform: report, hint: "run this again" }, async () =>
      (await proveDeleted(vendor, unlisted)).length === unlisted.length ? { ready: null } : { waiting: `waiting until ${what}` },
    );
  }
  const action = vendor === null ? "declare" : "none";
  const others: OtherMember[] = unlisted.map(({ node, volumes }) => ({ node, volumes, action }));
  const existing = machines.filter(({ node }) => node !== old.survivor && !inventory.former.includes(node));
  const planned = existing.map(async (machine) => {
    const volumes = inventory.members.find(({ node }) => node === machine.node)?.volumes ?? [];
    return { node: machine.node, volumes, ...(await chooseTreatment(old, machine)) };
  });
  return [...others, ...(await Promise.all(planned))];
}

async function chooseTreatment({ clusterId, answering, inventory }: OldCluster, machine: MemberMachine): Promise<Treatment> {
  const { node, host, logins, instance } = machine;
  const mayRun = instance === null || instance.state === "running";
  if (mayRun && (await succeeds(logins.run(host, "log in", requireMemberScript(clusterId)))))
    return { action: "retire", machine };
  if (answering.includes(node))
    throw new Failure(
      exit.rejected,
      `${node} runs, and its machine takes no login`,
      "run this again; to give it up, switch its machine off first",
    );
  if (instance === null) return { action: "declare" };
  // A running machine may take the next login. And the volumes of a machine that the log does not know cannot be named.
  const isLogged = inventory.members.some((member) => member.instance === instance.id);
  const isOff = instance.power === "off";
  return { action: "delete", instance: instance.id, state: instance.rawState, isDoubtful: !isOff || !isLogged };
}

/** Completes "n2 …". */
export function describeTreatment(other: OtherMember): string {
  switch (other.action) {
    case "none":
      return "has no machine: the vendor has deleted it";
    case "retire":
      return "takes a login: the recovery stops it and its workloads for good, and leaves its data on the machine";
    case "delete":
      return `has a machine that is ${other.state} and takes no login: the recovery DELETES that machine with its disk`;
    case "declare":
      return "cannot be reached: its instances will start elsewhere, so its host must be off and stay off";
  }
}

export const listDoubts = (others: readonly OtherMember[]): readonly Doubt[] =>
  others.filter(({ action }) => action !== "none").map((other) => ({ name: other.node, why: describeTreatment(other) }));

/** Carries the plan out. Deletions come last, because only they destroy data. */
export async function endOtherMembers(
  { clusterId, vendor, inventory }: OldCluster,
  others: readonly OtherMember[],
  report: (text: string) => void,
): Promise<readonly LostMember[]> {
  for (const other of others) {
    if (other.action !== "retire") continue;
    report(`stopping ${other.node} for good`);
    await onHosts(() => other.machine.logins.run(other.machine.host, `retire ${other.node}`, retireScript(clusterId)));
  }
  for (const other of others) {
    if (other.action !== "delete" || vendor === null) continue;
    report(`deleting the machine of ${other.node}`);
    await provider(vendor.compute.delete(other.instance));
    if ((await proveDeleted(vendor, [other])).length > 0) continue;
    throw new Failure(exit.notReady, `the vendor still shows the machine of ${other.node}`, "run this again");
  }
  if (vendor !== null) await deleteUnfinished(vendor, inventory.unfinished);
  return others.map(({ node, action }) => ({ node, end: ends[action] }));
}

/** The log may lack the ids of these machines, so they are found by their labels. */
async function deleteUnfinished({ compute, labels }: Vendor, agents: readonly string[]): Promise<void> {
  if (agents.length === 0) return;
  for (const instance of await provider(compute.list(labels)))
    if (agents.includes(nodeOfInstance(instance))) await provider(compute.delete(instance.id));
}
