export { type Births, makeBirths } from "../adapters.ts";
export type { JoinsGiven as BirthsGiven, Place } from "@aether/node/internal/cluster/enrollment/joins";
