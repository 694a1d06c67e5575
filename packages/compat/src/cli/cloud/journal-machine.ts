import * as current from "@aether/cli/internal/cluster/cloud/journal-machine";
import { withMaker } from "../adapters.ts";

export * from "@aether/cli/internal/cluster/cloud/journal-machine";
export const nodeAt = withMaker(current.nodeAt);
export const writeMachine = withMaker(current.writeMachine);
