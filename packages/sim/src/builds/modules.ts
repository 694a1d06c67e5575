/**
 * The product's code that a simulated process consists of. A release's fixture holds the same parts under that release's names:
 * after a change here, map them in build.ts.
 */
export { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
export { registry } from "@aether/core/internal/registry";
export { startControllers } from "@aether/node/internal/controllers";
export { roundMs, runRound } from "@aether/node/internal/cluster/controllers/peer-rounds";
export { makeAddressBook } from "@aether/node/internal/cluster/member/address-book";
export { composeStatus, watermarksNow } from "@aether/node/internal/cluster/member/compose-status";
export { nodeRows } from "@aether/node/internal/cluster/member/rows";
export { findPlace } from "@aether/node/internal/cluster/member/join";
export { openWatermarksOn } from "@aether/node/internal/cluster/member/watermarks";
export { decodePeerStatus } from "@aether/node/internal/cluster/member/peer-status";
export { awaitRejoinCheck } from "@aether/node/internal/cluster/member/rejoin-check";
export { makeGateway } from "@aether/node/internal/cluster/gateway/gateway";
export { ByteReader, ByteWriter } from "@aether/node/internal/cluster/transport/byte-cursor";
export { clusterMark, decodeFrame, encodeFrames } from "@aether/node/internal/cluster/transport/frames";
export { encodeHello, Incarnations, validateHello, parseHello } from "@aether/node/internal/cluster/transport/handshake";
export { messageBytes, readMessage, writeMessage } from "@aether/node/internal/cluster/transport/message-codec";
export { defaultDriverOptions, defaultLimits } from "@aether/raft/internal/driver/default-options";
export { startDriver } from "@aether/raft/internal/driver/driver";
export { openEventStoreOn, StateLost } from "@aether/store/internal/events/open";
export { startLog, writeFirstLog } from "@aether/store/internal/log/start";
export { openSnapshotsOn } from "@aether/store/internal/snapshots";
