import { parseStopSignal, stopSignalsText } from "@aether/core/internal/workloads/spec/signals";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { ComposeFault, scalarText } from "../read/tree.ts";
import type { Table, Take } from "./conversion.ts";

export function convertStop(take: Take, image: ImageSettings | undefined): Table {
  const written = take("stop_signal");
  const text = scalarText(written) || undefined;
  const ofImage = parseStopSignal(image?.stopSignal ?? "");
  const inherited = ofImage === "SIGTERM" ? undefined : ofImage;
  const signal = text === undefined ? inherited : parseStopSignal(text);
  if (written !== undefined && text !== undefined && signal === undefined)
    throw new ComposeFault(written.place, `${written.place.key} is no signal that stops a container`, `write ${stopSignalsText}`);
  const grace = scalarText(take("stop_grace_period"));
  return { stop: (signal ?? grace) && { signal, grace } };
}
