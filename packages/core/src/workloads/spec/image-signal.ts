/** Whether a container is stopped by its image's STOPSIGNAL. Agents load this file, so it imports nothing of Effect. */
import { levelSupports } from "../../kernel/features.ts";
import { parseStopSignal, type StopSignal } from "./signals.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

export const takesImageSignal = ({ kind, stop }: Pick<Template, "kind" | "stop">): boolean =>
  kind === "container" && stop.signal === "SIGTERM" && stop.overridesImage === undefined;

/** `ofImage` is written as in a Dockerfile, such as "SIGINT" or "2". */
export const chooseStopSignal = (template: Pick<Template, "kind" | "stop">, ofImage = ""): StopSignal =>
  (takesImageSignal(template) ? parseStopSignal(ofImage) : undefined) ?? template.stop.signal;

/** Files of earlier releases may state SIGTERM. So below feature level 7 the note of that is left out, and the spec is not refused. */
export async function fitSignalToLevel(spec: WorkloadSpec, readLevel: () => Promise<number>): Promise<WorkloadSpec> {
  const { overridesImage, ...stop } = spec.template.stop;
  if (overridesImage === undefined || levelSupports(await readLevel(), "imageSignalOverride")) return spec;
  return { ...spec, template: { ...spec.template, stop } };
}
