/** Where a machine that the leader makes fetches the program (docs/internals/cluster.md). */
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { type ProgramOffer } from "@aether/core/internal/cluster/cloud-instance/events";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import type { World } from "@aether/core/internal/kernel/world";
import type { Attempt, Joins } from "../../cluster/enrollment/joins.ts";

/** An attempt that has begun keeps its program, so that a repeated call has the spec that the log recorded. */
export const withRecordedProgram = (joins: Joins, world: World): Joins => ({
  ...joins,
  specOf: (who) => {
    const row = world.get(cloudInstances, who.node)?.row;
    const program = row?.attempt === who.attempt ? row.program : who.program;
    return joins.specOf({ ...who, program });
  },
});

/** Where a new attempt's machine is to fetch the program with this digest. */
export function offerProgram(joins: Joins, world: World, sha256: string, who: Attempt): ProgramOffer {
  const tokenHash = joins.programTokenHash(who);
  const others = joinedMembers(world).filter(({ name }) => name !== who.node);
  return { sha256, from: others.map(({ address }) => agentAddressOf(address)), tokenHash };
}
