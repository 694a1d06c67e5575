/**
 * All the work of an agent that only observes. It is given no runtime, no driver and no executor, so no view and no question can make it
 * change its host. observe.process.test.ts checks every command and write against a list.
 */
import type { Work } from "../ports.ts";
import { WithFacts, type FactsOptions } from "./facts/with-facts.ts";

const noWork: Work = { obey: () => undefined, observe: () => ({ running: [], states: {} }) };

export const observerWork = (options: FactsOptions): WithFacts => new WithFacts(noWork, options);
