/** Whether a container is stopped by its image's STOPSIGNAL. Agents load this file, so it imports nothing of Effect. */
import { parseStopSignal, type StopSignal } from "./signals.ts";
import type { Template } from "./spec.ts";

export const takesImageSignal = ({ kind, stop }: Pick<Template, "kind" | "stop">): boolean =>
  kind === "container" && stop.signal === "SIGTERM" && stop.overridesImage === undefined;

/** `ofImage` is written as in a Dockerfile, such as "SIGINT" or "2". */
export const chooseStopSignal = (template: Pick<Template, "kind" | "stop">, ofImage = ""): StopSignal =>
  (takesImageSignal(template) ? parseStopSignal(ofImage) : undefined) ?? template.stop.signal;
