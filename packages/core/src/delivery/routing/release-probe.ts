/** The question that makes an entrance send requests of its own to both releases of a deployment. Agents load it, so it holds no Schema. */
import type { Traffic } from "./traffic-shape.ts";

export const releaseProbeTopic = "release-probe";
/** An entrance begins requests for so long, and then waits as long again for their answers. */
export const releaseProbeMs = 1_500;

export interface ReleaseProbe {
  readonly service: string;
  /** The names of the sides. */
  readonly stable: string;
  readonly candidate: string;
  /** Beside the routes' front pages, also ask for pages that the candidate has failed and the stable release serves. */
  readonly withFailedPages: boolean;
}

export interface BothSides {
  readonly stable: Traffic;
  readonly candidate: Traffic;
}
