/** How long each member has been silent, as the leader counts it. A new leader first excuses the time of its {@link Outage}. */
import type { NodeId, Role } from "@aether/raft/internal/types";
import { Outage } from "../runner/outage.ts";

export interface ContactClock {
  /** Told of every role change of this member. */
  onRole(role: Role): void;
  /**
   * Milliseconds of silence that count against each member, 0 for a recent word. `heardAt` gives the monotonic time of a
   * member's last word, undefined for never: then it counts from when the member was first asked about. Null while this
   * member does not lead.
   */
  ages(members: readonly NodeId[], heardAt: (member: NodeId) => number | undefined): ReadonlyMap<NodeId, number> | null;
}

/** `now` is monotonic, in milliseconds. */
export function makeContactClock(now: () => number): ContactClock {
  const outage = new Outage(now);
  let countsFrom: number | null = null;
  /** When each member was first asked about, in this leadership. */
  let known = new Map<NodeId, number>();
  return {
    onRole: (role) => {
      outage.onRole(role);
      if (role.state === "leader") countsFrom ??= now() + outage.end();
      else {
        countsFrom = null;
        known = new Map();
      }
    },
    ages: (members, heardAt) => {
      if (countsFrom === null) return null;
      const from = countsFrom;
      known = new Map(members.map((member) => [member, known.get(member) ?? now()]));
      return new Map(
        [...known].map(([member, since]) => [member, Math.max(0, now() - Math.max(from, heardAt(member) ?? since))]),
      );
    },
  };
}
