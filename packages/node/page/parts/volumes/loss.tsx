/** How much of a volume could be lost, for a table. */
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { shown } from "../../data/state.ts";
import { estimateLoss } from "../../text/volumes.ts";
import { Status } from "../basics.tsx";

/** A replica that gets no copies falls behind without any event, so volumes are read again after so long. */
export const lossAgeMs = 10_000;

export function CouldLose({ volume, catalog }: { readonly volume: VolumeShown; readonly catalog: CatalogShown | undefined }) {
  const { text, tone } = estimateLoss(volume, catalog, shown().now);
  return <Status of={text} tone={tone} />;
}
