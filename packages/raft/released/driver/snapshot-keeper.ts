export { type SnapshotPorts as KeeperPorts, SnapshotController as SnapshotKeeper } from "../../src/driver/snapshot-controller.ts";
