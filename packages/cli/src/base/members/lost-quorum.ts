/**
 * What to do next about a cluster on machines that has no quorum. No leader can ask the vendor then, so this computer does. One list is
 * enough for advice: `aether cluster recover` gets its own proof.
 */
import { byRole, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { serversFirst } from "@aether/core/internal/monitoring/health/wording";
import type { Connection } from "../context/connection.ts";
import { clusterFolder } from "../home/home.ts";
import { readJournal, type Journal } from "../home/journal.ts";
import { readRecoverJournal } from "../home/recover-journal.ts";
import { Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { viewCluster, type ClusterView } from "./members.ts";

export interface QuorumAdvice {
  /** Members of which the vendor lists no machine. */
  readonly deleted: readonly string[];
  /** Whether starting what is left cannot bring the quorum back. */
  readonly isLost: boolean;
  readonly summary: string;
  readonly next: { readonly when: string; readonly command: string };
}

export interface MachinesView {
  readonly view: ClusterView;
  /** Null with a quorum, for a local cluster, and on a computer without the cluster's journal. */
  readonly advice: QuorumAdvice | null;
}

type Here = Pick<Shell, "home" | "env">;
type AdviceFacts = Pick<ClusterView, "name" | "quorum"> & {
  readonly members: readonly Pick<ClusterView["members"][number], "name" | "answers" | "applied">[];
};

const vendorMs = 5_000;
/** A command that retries or watches asks the vendor only this often, to spare its rate limit. */
const listEveryMs = 10_000;
const recentLists = new WeakMap<Connection, { readonly until: number; readonly list: ReturnType<typeof listMemberMachines> }>();

export const nodeOfInstance = ({ labels, name }: Instance): string => labels[labelKeys.node] ?? name;
export const adviceText = ({ summary, next }: QuorumAdvice): string => `${summary}; ${next.when}: ${next.command}`;
export const startBringsBack = "aether cluster start brings back members that are down";

/** Only this computer's own processes and a cloud's machines can be started from here. On another computer, a view may show neither. */
export const mayBeOnHosts = ({ members }: Pick<ClusterView, "members">): boolean =>
  members.every(({ state, machine }) => state === null && machine === undefined);

/** Completes a view that shows no quorum. The members are asked again where the vendor has them, since a healed one has a new address. */
export async function viewWithMachines(first: ClusterView, connection: Connection, shell: Here): Promise<MachinesView> {
  const folder = clusterFolder(shell.home, first.name);
  const journal = first.quorum.holds ? null : await readJournal(folder.journal);
  if (journal === null || journal.provider === "local" || journal.state !== "ready") return { view: first, advice: null };
  const begun = await readRecoverJournal(folder);
  if (begun !== null) {
    const next = { when: "to finish it", command: recoverLine(begun.node, []) };
    return { view: first, advice: { deleted: [], isLost: true, summary: "a recovery was interrupted", next } };
  }
  if (first.otherCluster === true) return { view: first, advice: null };
  const machines = await listRecently(connection, journal, shell);
  const known = connection.context.endpoints;
  const found = (machines ?? []).flatMap(({ dial }) => (dial === null || known.includes(dial) ? [] : [dial]));
  const context = { ...connection.context, endpoints: [...known, ...found] };
  const view = found.length === 0 ? first : await viewCluster({ ...connection, context }, shell.home);
  return { view, advice: adviseOnQuorum(view, journal.provider, machines?.map(({ node }) => node) ?? null) };
}

/** `existing`: the members of which the vendor lists a machine; null on own hosts, and if the vendor could not be asked. */
export function adviseOnQuorum(
  { quorum, members }: AdviceFacts,
  vendor: string,
  existing: readonly string[] | null,
): QuorumAdvice | null {
  if (quorum.holds || quorum.answering >= quorum.needed) return null;
  const answering = members.filter(({ answers }) => answers).toSorted((a, b) => (b.applied ?? 0) - (a.applied ?? 0));
  const names = members.map((member) => member.name);
  const survivor = answering[0]?.name;
  // Credentials that do not show a member that answers are those of another account.
  if (existing === null || answering.some((member) => !existing.includes(member.name))) {
    if (survivor === undefined) return null;
    const others = names.filter((other) => other !== survivor);
    const isOnHosts = vendor === "hosts";
    const when = isOnHosts
      ? `if ${others.join(", ")} are lost for good`
      : `if machines are deleted, with your credentials for ${vendor}`;
    const next = { when, command: recoverLine(survivor, isOnHosts ? others : []) };
    const silent = members.filter(({ answers }) => !answers).map(({ name }) => name);
    const summary = isOnHosts ? `${serversFirst(silent.join(", "))}: aether cluster start` : startBringsBack;
    return { deleted: [], isLost: false, summary, next };
  }
  const deleted = names.filter((member) => !existing.includes(member));
  if (existing.length === 0) {
    const when =
      "if these are the credentials of its account, with its recovery file (without one: docs/runbooks/bootstrap-from-backup.md)";
    const next = { when, command: "aether cluster rebuild FILE" };
    return { deleted, isLost: true, summary: `${vendor} has no machine of any member`, next };
  }
  const summary =
    deleted.length === 0
      ? `${vendor} has the machines of all members`
      : `${vendor} has deleted the ${deleted.length === 1 ? "machine" : "machines"} of ${deleted.join(", ")}`;
  // A member that answers knows who the members are. Any other machine is one that an earlier recovery has kept.
  const left = existing.filter((node) => survivor === undefined || names.includes(node));
  const isLost = left.length < quorum.needed;
  const from = survivor ?? (isLost ? left[0] : undefined);
  if (from === undefined)
    return { deleted, isLost, summary, next: { when: "to start what is left", command: "aether cluster start" } };
  const others = left.filter((other) => other !== from);
  const when = isLost ? `to go on from ${from}` : `first try aether cluster start; only to give up ${others.join(", ")}`;
  return { deleted, isLost, summary, next: { when, command: recoverLine(from, others) } };
}

const recoverLine = (survivor: string, lost: readonly string[]): string =>
  [`aether cluster recover --from-member ${survivor}`, ...lost.map((node) => `--lost ${node}`)].join(" ");

/** Null outside a cloud, without credentials, and when the vendor does not answer soon. */
async function listMemberMachines(journal: Journal, shell: Here) {
  const { cloud } = journal;
  if (cloud === undefined) return null;
  const { ownLabels, providerFor } = await import("../provider/provider-call.ts");
  const { reachableAt } = await import("@aether/cloud/internal/contract/machine");
  const { ask } = await import("@aether/node/internal/cluster/provider/ask");
  const signal = AbortSignal.timeout(vendorMs);
  try {
    const { compute } = await providerFor(journal, clusterFolder(shell.home, journal.name), shell);
    const listed = await ask(compute.list(ownLabels(journal)), signal);
    if (!listed.ok) return null;
    const living = byRole(listed.value).members.filter(({ state }) => state !== "deleting");
    return living.map((instance) => ({ node: nodeOfInstance(instance), dial: reachableAt(instance, cloud.nodePort) }));
  } catch (error) {
    if (error instanceof Failure || signal.aborted) return null;
    throw error;
  }
}

function listRecently(connection: Connection, journal: Journal, shell: Here) {
  const recent = recentLists.get(connection);
  if (recent !== undefined && performance.now() < recent.until) return recent.list;
  const list = listMemberMachines(journal, shell);
  recentLists.set(connection, { until: performance.now() + listEveryMs, list });
  return list;
}
