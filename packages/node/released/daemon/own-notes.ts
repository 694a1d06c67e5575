export { type LeaderSeen, leaderOf, memberAnswer, ownStatus as ownNotes } from "../../src/daemon/own-status.ts";
export { composeStatus as composeNotes, watermarksNow as floorsNow } from "../../src/member/compose-status.ts";
export { startedAt } from "../../src/process/usage.ts";
