/**
 * Releases up to 0.7.0 left some keys out, such as `ulimits`. To carry them over would restart a service whose file has not changed. So a
 * service that such a release has deployed goes on as it is, and all others have a label. No label restarts anything.
 */
import type { ClusterState } from "./cluster-state.ts";

export const converterLabel = "compose-converter";

/** A job has no instance to restart. */
export const listEarlierServices = ({ specs }: ClusterState): readonly string[] =>
  [...specs].flatMap(([name, { type, labels }]) => (type === "job" || converterLabel in labels ? [] : name));
