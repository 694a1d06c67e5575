/** What the rules of specs answer with. */
import type { Fault } from "../../config/toml/file.ts";

/** Its `path` is of a field of the stored spec. */
export type SpecFault = Fault;
