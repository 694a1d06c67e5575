export {
  type FirstMember,
  type ScaleAnswer,
  decideCheckpoint,
  decideInitialise,
  decideLeader,
  decideReady,
  decideRefusals,
  decideScale,
  nodesMax,
} from "../../src/cluster-rules/decide.ts";
export { featureLevel } from "../../src/cluster/feature-level.ts";
