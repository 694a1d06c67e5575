/** A token that lets the generic image enroll machines. Its row stays, because its image reinstalls known machines after it has expired. */
import type { EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import { recoveredAt } from "../../cluster/cluster/access.ts";
import { lastRotation } from "../../identity/rotation/state.ts";
import type { ImageTokenEvent } from "./events.ts";

export interface ImageTokenRow {
  readonly hash: string;
  /** Counted in machines, not in boots. */
  readonly uses: number;
  readonly used: number;
  readonly expires: number;
  readonly revoked: boolean;
  /** "role:name". */
  readonly createdBy: string;
  /** The index of the entry that created it. */
  readonly created: number;
}

export const imageTokens: Table<ImageTokenRow, "creator"> = {
  name: "image-token",
  indexes: { creator: ({ createdBy, revoked }) => (revoked ? [] : [createdBy]) },
};

export function evolveImageToken(
  row: ImageTokenRow | undefined,
  event: ImageTokenEvent,
  { actor, index }: EventContext,
): ImageTokenRow {
  if (event.type === "ImageTokenCreated") {
    const { hash, uses, expires } = event;
    return { hash, uses, used: 0, expires, revoked: false, createdBy: `${actor.role}:${actor.name}`, created: index };
  }
  if (row === undefined) throw new Error(`${event.type} of image token ${event.id}, which does not exist`);
  return event.type === "ImageTokenUsed" ? { ...row, used: row.used + 1 } : { ...row, revoked: true };
}

export const imageTokenStates = ["valid", "used", "expired", "outdated", "revoked"] as const;

/** `outdated`: its image names a CA or a cluster id that a rotation or a recovery has replaced. */
export function imageTokenState(world: World, { revoked, used, uses, expires, created }: ImageTokenRow, now: number) {
  if (revoked) return "revoked";
  if (created <= Math.max(recoveredAt(world), lastRotation(world)?.retired.at(-1)?.upTo ?? 0)) return "outdated";
  if (used >= uses) return "used";
  return now >= expires ? "expired" : "valid";
}
