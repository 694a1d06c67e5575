import * as current from "../../src/member/rows.ts";
import { withOwnWorld } from "@aether/core/released/parameters";

export const clusterRow = withOwnWorld(current.clusterRow);
export const nodeRows = withOwnWorld(current.nodeRows);
export const standingOf = withOwnWorld(current.standingOf);
