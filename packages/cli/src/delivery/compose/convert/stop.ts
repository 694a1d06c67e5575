import { parseStopSignal, stopSignalsText } from "@aether/core/internal/workloads/spec/signals";
import { ComposeFault, scalarText } from "../read/tree.ts";
import type { Table, Take } from "./conversion.ts";

export function convertStop(take: Take): Table {
  const written = take("stop_signal");
  const text = scalarText(written) || undefined;
  const signal = text && parseStopSignal(text);
  if (written !== undefined && text !== undefined && signal === undefined)
    throw new ComposeFault(written.place, `${written.place.key} is no signal that stops a container`, `write ${stopSignalsText}`);
  const grace = scalarText(take("stop_grace_period"));
  return { stop: (signal ?? grace) && { signal, grace } };
}
