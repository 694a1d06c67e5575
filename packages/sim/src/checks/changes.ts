import { decodeConfigChange } from "@aether/raft/internal/core/config-change";
import type { Entry, Membership, NodeId } from "@aether/raft/internal/types";

type MemberRole = "voter" | "learner" | "stranger";
const meaning = { addVoter: "voter", addLearner: "learner", remove: "stranger" } as const;

/**
 * Checks a membership change, and returns what is wrong or null. Each member that it names gets the role of the last operation on it, and
 * all others keep theirs. The change must do nothing if no voter would be left, or if a joint membership is in force and it does not leave
 * that.
 */
export function wrongChange(before: Membership, entry: Entry, after: Membership): string | null {
  const { changes, leave } = decodeConfigChange(entry.data);
  const asked = new Map(changes.filter(({ id }) => id !== 0).map(({ op, id }) => [id, op]));
  const wanted = (id: NodeId): MemberRole => {
    const op = asked.get(id);
    if (op !== undefined) return meaning[op];
    return leave && before.learnersNext.includes(id) ? "learner" : memberRole(before, id);
  };
  const ids = new Set([...asked.keys(), ...before.voters, ...before.learners, ...after.voters, ...after.learners]);
  const isVoid = before.outgoing.length > 0 ? !leave : leave || ![...ids].some((id) => wanted(id) === "voter");
  for (const id of ids) {
    const was = memberRole(before, id);
    const is = memberRole(after, id);
    const op = asked.get(id) ?? "nothing";
    // A voter that is demoted to learner stays in the outgoing half until the joint membership is left.
    const becomes = !isVoid && op === "addLearner" && after.learnersNext.includes(id) ? "learner" : is;
    if (becomes !== (isVoid ? was : wanted(id)))
      return `entry ${entry.index} says ${op} of ${id}, which was a ${was} and is a ${is}`;
  }
  return null;
}

/** In a joint membership, this is the role in the incoming half. */
function memberRole({ voters, learners }: Membership, id: NodeId): MemberRole {
  if (voters.includes(id)) return "voter";
  return learners.includes(id) ? "learner" : "stranger";
}
