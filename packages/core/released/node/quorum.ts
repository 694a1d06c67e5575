import * as current from "../../src/node/quorum.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/node/quorum.ts";
export const quorumWithout = withOwnWorld(current.quorumWithout);
