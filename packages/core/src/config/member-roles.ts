/** `[members]`: what a cluster's members do besides holding the log. All arguments are configurations as `redactConfiguration` writes them. */

export interface MemberRoles {
  readonly agents: boolean;
  readonly entrances: boolean;
}

type Stored = {
  readonly cloud?: { readonly provider?: unknown };
  readonly local?: { readonly member_agents?: unknown };
  readonly members?: Partial<MemberRoles>;
} | null;

const hasOlderKey = (stored: Stored): boolean => stored?.cloud?.provider === "local" && stored.local?.member_agents === true;

/** What is not stored is off. */
export function memberRolesIn(configuration: unknown): MemberRoles {
  const stored = configuration as Stored;
  const agents = stored?.members?.agents ?? hasOlderKey(stored);
  return { agents, entrances: agents && stored?.members?.entrances === true };
}

/**
 * Fills in the keys of `[members]` that a file leaves out: true for a new cluster, whose `inForce` is undefined, and otherwise as the
 * cluster has them. So a file that has not changed changes nothing, whichever release made the cluster.
 */
export function withMemberRoles(wanted: unknown, inForce: unknown): unknown {
  const { members: stated = {}, ...others } = (wanted ?? {}) as NonNullable<Stored>;
  const isNew = inForce === undefined;
  const before = (inForce ?? {}) as NonNullable<Stored>;
  const kept = isNew ? { agents: true, entrances: true } : (before.members ?? {});
  // Where `[local] member_agents` is the only key for agents, it stays so: taking it out of the file turns them off.
  const ofOlderKey = isNew || kept.agents === undefined ? undefined : true;
  const filled = {
    agents: stated.agents ?? (hasOlderKey(others) ? ofOlderKey : kept.agents),
    entrances: stated.entrances ?? kept.entrances,
  };
  const members = Object.entries(filled).filter(([key, value]) => value !== undefined && (value || key in kept));
  return members.length === 0 ? others : { ...others, members: Object.fromEntries(members) };
}
