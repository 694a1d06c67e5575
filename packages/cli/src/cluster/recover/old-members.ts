/**
 * Who of an old cluster may still live. A recovery from one disk is for a quorum that is lost for good, and this is what can be seen of that.
 * A member that cannot be asked is not dead: it is a doubt, and only a person can settle it.
 */
import { probeAddress } from "@aether/node/internal/cluster/client/probe-address";
import { clientOf, type Api, type MemberAnswer } from "../../base/context/api.ts";
import { connectContext } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import { NoAccess } from "../../base/context/https-api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

export interface OldMember {
  readonly name: string;
  readonly member: number;
  /** "host:port", null when nobody knows. */
  readonly address: string | null;
}

export interface OldMembers {
  readonly clusterId: string;
  /** The sets of voter ids that each need a majority for a quorum: the voters and, during a membership change, the outgoing voters. */
  readonly quorums: readonly (readonly number[])[];
  /** The log index at which this membership was current. */
  readonly asOf: number;
  readonly members: readonly OldMember[];
}

/** What one of them says of itself. */
export type Seen = Pick<MemberAnswer, "node" | "member" | "applied" | "voters" | "leader" | "last">;

/** A member that may run, and cannot be asked. */
export interface Doubt {
  readonly name: string;
  /** Completes "n2 …". */
  readonly why: string;
}

export interface Observations {
  readonly answers: readonly Seen[];
  readonly doubts: readonly Doubt[];
}

/** Checks a member's process on this computer. Returns the evidence that it may still run, or null if there is none. */
export type ProcessOf = (name: string) => Promise<string | null>;

const askMs = 2_000;

/**
 * Probes all old members at once. With a context of their cluster it asks their API; without one, or if that fails, it checks who listens
 * at their addresses.
 */
export async function observeOldMembers(old: OldMembers, context: Context | null, processOf: ProcessOf): Promise<Observations> {
  const connection = context === null ? null : await connectContext(context).catch(withoutAccess);
  try {
    const ask = connection === null ? null : askOver((address) => connection.member(address));
    const observations = await Promise.all(old.members.map((member) => observeMember(old, member, ask, processOf)));
    const answers = observations.flatMap((observation) => ("seen" in observation ? [observation.seen] : []));
    const answering = new Set(answers.map(({ node }) => node));
    // A member may be known by several addresses: it is no doubt when it answers at one of them.
    const doubts = observations.flatMap((observation) =>
      "doubt" in observation && !answering.has(observation.doubt.name) ? [observation.doubt] : [],
    );
    return {
      // A daemon without a data folder calls itself member 0, and counts for no quorum.
      answers: [...new Map(answers.map((one) => [one.member, one])).values()].filter(({ member }) => member !== 0),
      doubts: [...new Map(doubts.map((one) => [one.name, one])).values()],
    };
  } finally {
    connection?.close();
  }
}

/** With an expired certificate nobody can be asked; who is there can still be seen. */
function withoutAccess(error: unknown): null {
  if (error instanceof NoAccess) return null;
  throw error;
}

type Observation = { readonly seen: Seen } | { readonly doubt: Doubt } | { readonly gone: true };
type Ask = (address: string) => Promise<Seen | Failure>;

const askOver =
  (member: (address: string) => Pick<Api, "call">): Ask =>
  async (address) => {
    try {
      return await clientOf(member(address)).health.member({ timeoutMs: askMs });
    } catch (error) {
      if (error instanceof Failure) return error;
      throw error;
    }
  };

async function observeMember(
  old: OldMembers,
  { name, member, address }: OldMember,
  ask: Ask | null,
  processOf: ProcessOf,
): Promise<Observation> {
  const doubt = (why: string): Observation => ({ doubt: { name, why } });
  const isVoter = old.quorums.some((voters) => voters.includes(member));
  const byLocalProcess = async (): Promise<Observation> => {
    const why = await processOf(name);
    return why === null ? { gone: true } : doubt(why);
  };
  // Without an address, a voter is a doubt. Any other was expected and never joined, so only its process here is looked at.
  if (address === null) return isVoter ? doubt("may be anywhere: nothing here says at which address") : byLocalProcess();
  const answer = ask === null ? null : await ask(address);
  if (answer !== null && !(answer instanceof Failure)) {
    if (answer.node === name) return { seen: answer };
    return doubt(`may be elsewhere: ${answer.node} answers at its address ${address}`);
  }
  const presence = await probeAddress(address, old.clusterId);
  switch (presence.is) {
    case "nobody":
      return byLocalProcess();
    case "member":
      // Without a context that is all that can be known, and enough to count it as one of a quorum.
      if (answer === null && presence.name === name)
        return { seen: { node: name, member, applied: 0, voters: [], leader: null, last: 0 } };
      return doubt(
        `runs: ${presence.name} shows its certificate at ${address}${answer === null ? "" : `, and does not answer this command: ${answer.message}`}`,
      );
    default:
      return doubt(`cannot be asked: ${address} ${presence.why}`);
  }
}

/** A member applies only what is committed, so one that has applied more than the survivor's disk holds has acknowledged changes beyond it. */
export function refuseStaleDisk(survivor: { readonly node: string; readonly upTo: number }, seen: readonly Seen[]): void {
  const [ahead] = seen
    .filter(({ node, applied }) => node !== survivor.node && applied > survivor.upTo)
    .toSorted((a, b) => b.applied - a.applied);
  if (ahead === undefined) return;
  throw new Failure(
    exit.rejected,
    `the disk of ${survivor.node} ends at entry ${survivor.upTo}, and ${ahead.node} has acknowledged changes up to entry ${ahead.applied}`,
    `to keep them, recover with --from-member ${ahead.node}; to give them up, first stop aetherd on ${ahead.node}`,
  );
}

/** Refuses while the old cluster is seen to live: a quorum of it answers, or one that answers follows a leader. */
export function refuseLiving(old: OldMembers, seen: readonly Seen[], cluster: string): void {
  const names = seen.map(({ node }) => node).join(", ");
  // A member that has applied more than the disk may know a newer set of voters, which then counts instead.
  const newest = seen
    .filter(({ applied, voters }) => applied > old.asOf && voters.length > 0)
    .toSorted((a, b) => b.applied - a.applied)[0];
  const quorums = newest === undefined ? old.quorums : [newest.voters];
  const holds = quorums.find(
    (voters) => voters.filter((id) => seen.some(({ member }) => member === id)).length > voters.length / 2,
  );
  const hint = `a quorum that answers can go on: aether cluster status shows it, aether cluster start brings back what is down`;
  if (holds !== undefined) {
    const needed = Math.floor(holds.length / 2) + 1;
    const message = `${cluster} is not lost: of its ${holds.length} voters ${names} answer, and ${needed} are a quorum`;
    throw new Failure(exit.rejected, message, hint);
  }
  const follower = seen.find(({ leader }) => leader !== null);
  if (follower === undefined) return;
  const message = `${cluster} is not lost: ${follower.node} answers, and ${follower.leader?.node} leads as far as it knows`;
  throw new Failure(
    exit.rejected,
    message,
    `${hint}; a leader that has just lost its quorum notices within seconds: then run this again`,
  );
}
