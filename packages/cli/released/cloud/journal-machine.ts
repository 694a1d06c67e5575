import * as current from "../../src/cloud/journal-machine.ts";
import { withMaker } from "../adapters.ts";

export * from "../../src/cloud/journal-machine.ts";
export const nodeAt = withMaker(current.nodeAt);
export const writeMachine = withMaker(current.writeMachine);
