import * as current from "@aether/cli/internal/cluster/bootstrap/verify";
import { withMaker } from "../adapters.ts";

export * from "@aether/cli/internal/cluster/bootstrap/verify";
export const verifyReadiness = withMaker(current.verifyReadiness);
