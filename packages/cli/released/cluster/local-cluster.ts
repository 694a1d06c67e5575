export { findDaemon } from "../../src/bundle/find-daemon.ts";
export { instanceSpec, localProvider, requireJournal, withClusterLock } from "../../src/provider/local-cluster.ts";
