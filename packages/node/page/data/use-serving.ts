/** Whether applications serve, by the verdict that also ends a command. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Serving } from "@aether/core/internal/delivery/application/serving";
import { withQuery } from "../text/place.ts";
import { isPast } from "./state.ts";
import { useRead } from "./use-read.ts";

/** One application, or all. */
export interface ServingScope {
  readonly application?: string;
}

interface Asking {
  /** Which requests count besides the rows: none, those of the last minutes, or those of now. The last may send one to each route. */
  readonly visit: boolean | "recent";
  /** No event says that requests fail. */
  readonly maxAgeMs?: number;
  readonly restFactor?: number;
}

/** The nouns whose changes show in a service. */
export const serviceNouns = ["app-service", "deployment", "workload", "placement", "routing", "entrance", "agent", "alert"];

/** Undefined without a scope, in the past, and until the cluster has answered. */
export function useServing(scope: ServingScope | undefined, { visit, ...reading }: Asking): Serving | undefined {
  const path = withQuery(apiPaths.findings.serving, { ...scope, visit: visit === true ? undefined : String(visit) });
  // The overview's verdict changes when requests begin or cease to fail.
  const nouns = [...serviceNouns, "verdict"];
  const { value, problem } = useRead<Serving>(scope === undefined || isPast() ? null : path, { nouns, ...reading });
  // An old verdict must not stand while there is no new one.
  return problem === undefined ? value : undefined;
}
