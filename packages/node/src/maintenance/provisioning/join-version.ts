/**
 * Which user data a leader gives a machine (docs/internals/cluster/enrollment.md). A new attempt gets today's format. An attempt that has
 * begun keeps its format and its program, so that a repeated call has the spec that the log recorded.
 */
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { type ProgramOffer } from "@aether/core/internal/cluster/cloud-instance/events";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import type { World } from "@aether/core/internal/kernel/world";
import type { Attempt, Joins } from "../../cluster/enrollment/joins.ts";
import { earlierJoinFormats } from "@aether/core/internal/old-data/join-formats";

export const withJoinVersion = (joins: Joins, world: World): Joins => ({
  ...joins,
  specOf: (who) => {
    const row = world.get(cloudInstances, who.node)?.row;
    const program = row?.attempt === who.attempt ? row.program : who.program;
    const begun = earlierJoinFormats.map((format) => joins.specOf({ ...who, ...format, program }));
    return begun.find((spec) => specDigest(spec) === row?.spec) ?? joins.specOf({ ...who, hasLogin: true, program });
  },
});

/** Where a new attempt's machine is to fetch the program with this digest. */
export function offerProgram(joins: Joins, world: World, sha256: string, who: Attempt): ProgramOffer | undefined {
  const tokenHash = joins.programTokenHash?.(who);
  if (tokenHash === undefined) return undefined;
  const others = joinedMembers(world).filter(({ name }) => name !== who.node);
  return { sha256, from: others.map(({ address }) => agentAddressOf(address)), tokenHash };
}
