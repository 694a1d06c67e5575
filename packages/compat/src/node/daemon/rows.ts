import * as current from "@aether/node/internal/cluster/member/rows";
import { withOwnWorld } from "../../core/parameters.ts";

export const clusterRow = withOwnWorld(current.clusterRow);
export const nodeRows = withOwnWorld(current.nodeRows);
export const standingOf = withOwnWorld(current.classifyPeer);
