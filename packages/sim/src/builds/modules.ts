/**
 * The product's code that a simulated process consists of. A release's fixture holds the same parts under that release's names:
 * after a change here, map them in build.ts.
 */
export { featureLevel } from "@aether/core/cluster/feature-level";
export { registry } from "@aether/core/registry";
export { startControllers } from "@aether/node/controllers/list";
export { roundMs, runRound } from "@aether/node/controllers/peer-rounds";
export { makeAddressBook } from "@aether/node/member/address-book";
export { composeStatus, watermarksNow } from "@aether/node/member/compose-status";
export { nodeRows } from "@aether/node/member/rows";
export { findPlace } from "@aether/node/member/join";
export { openWatermarksOn } from "@aether/node/member/watermarks";
export { decodePeerStatus } from "@aether/node/member/peer-status";
export { awaitRejoinCheck } from "@aether/node/member/rejoin-check";
export { makeGateway } from "@aether/node/gateway/gateway";
export { ByteReader, ByteWriter } from "@aether/node/transport/byte-cursor";
export { clusterMark, decodeFrame, encodeFrames } from "@aether/node/transport/frames";
export { encodeHello, Incarnations, judgeHello, parseHello } from "@aether/node/transport/handshake";
export { messageBytes, readMessage, writeMessage } from "@aether/node/transport/message-codec";
export { defaultDriverOptions, defaultLimits } from "@aether/raft/driver/default-options";
export { startDriver } from "@aether/raft/driver/driver";
export { openEventStoreOn, StateLost } from "@aether/store/events/open";
export { startLog, writeFirstLog } from "@aether/store/log/start";
export { openSnapshotsOn } from "@aether/store/snapshots";
