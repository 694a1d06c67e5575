import * as current from "@aether/cli/internal/bootstrap/verify";
import { withMaker } from "../adapters.ts";

export * from "@aether/cli/internal/bootstrap/verify";
export const verifyReadiness = withMaker(current.verifyReadiness);
