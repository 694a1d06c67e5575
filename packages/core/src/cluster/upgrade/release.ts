/** A release: one build of aetherd with the Node it runs on. The format is in docs/internals/cluster.md. */
import * as Schema from "effect/Schema";
import { MemberId, text } from "../../kernel/fields.ts";
import { releaseIdPattern } from "./release-id.ts";

/** Also the name of a folder. */
export const ReleaseId = Schema.String.check(
  Schema.isPattern(releaseIdPattern, { expected: "a release, as 1.2.0+3f9c2a71b0de" }),
);

/** `release.json` of a bundle. */
export const AetherRelease = Schema.Struct({
  id: ReleaseId,
  version: ReleaseId,
  node: text(64),
  platform: text(64),
  /** The feature levels of the clusters that it can run. */
  levels: Schema.Struct({ oldest: MemberId, newest: MemberId }),
  nodeOptions: Schema.Array(text(256)),
}).annotate({ identifier: "Release" });
export type AetherRelease = typeof AetherRelease.Type;

export const whyCharsMax = 1_024;

/** Why a member went back by itself. `at`: Unix milliseconds. */
export const FailedTrial = Schema.Struct({ id: ReleaseId, why: Schema.String, at: Schema.Number });

/** `release` of GET /v1/member. */
export const MemberRelease = Schema.Struct({
  running: AetherRelease,
  /** All releases that the member holds and could start. */
  staged: Schema.Array(AetherRelease),
  previous: Schema.NullOr(ReleaseId),
  /** From an activation until the member has restarted for the last time. */
  upgrading: Schema.Boolean,
  failed: Schema.NullOr(FailedTrial),
  uptimeMs: Schema.Number,
}).annotate({ identifier: "MemberRelease" });
export type MemberRelease = typeof MemberRelease.Type;
