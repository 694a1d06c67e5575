import { viewKey } from "../../kernel/view-key.ts";

/**
 * A generation is the cluster between two recoveries or restores (state.ts). All agents get it, under the id "current". It is
 * unsettled until every agent has reported what it runs, or an operator has given up on the rest. Until then the view may lack
 * work that still runs, so an agent keeps what it has, and starts or stops nothing because of the view.
 */
export const generationInView = viewKey<{ readonly settled: boolean }>("generation");
