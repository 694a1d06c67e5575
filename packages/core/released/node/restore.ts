import * as current from "../../src/node/restore.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/node/restore.ts";
export const checkNodes = withOwnWorld(current.checkNodes);
