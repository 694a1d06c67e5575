export { findSecret } from "../../src/identity/cluster-secret.ts";
export {
  type ClusterPlan,
  type KnownSecrets,
  isLocalPlan,
  knownSecrets,
  missingSecrets,
  readClusterFile,
  remoteOf,
  resolveSecret,
} from "../../src/provision/cluster-plan.ts";
