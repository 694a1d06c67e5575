/** An image that a spec names by its digest in a registry. It has a row only while nodes are to keep it, or the registry has dropped it. */
import type { Table } from "../../kernel/world.ts";
import type { PinnedImageEvent, PinnedImageRecorded } from "./events.ts";

export type PinnedImageRow = Omit<typeof PinnedImageRecorded.Type, "type" | "v" | "id">;

export const pinnedImages: Table<PinnedImageRow, "is"> = {
  name: "pinned-image",
  indexes: { is: ({ kept }) => (kept ? ["kept"] : []) },
};

export function evolvePinnedImage(_row: PinnedImageRow | undefined, event: PinnedImageEvent): PinnedImageRow | undefined {
  if (event.type === "PinnedImageForgotten") return undefined;
  return { reference: event.reference, kept: event.kept, droppedFor: event.droppedFor };
}
