/** The routes of upgrades. */
import * as Schema from "effect/Schema";
import { between, hex } from "../../kernel/fields.ts";
import { consistency, RestartAnswer, wholeNumber } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { AetherRelease, ReleaseId } from "./release.ts";
import { upgradeOf } from "./state.ts";
import { bundlePartBytesMax, trialMs } from "./versions.ts";

const Upgrade = Schema.Struct({
  to: Schema.String,
  back: Schema.Boolean,
  state: Schema.Literals(["running", "stopped", "completed"]),
  by: Schema.String,
  upgraded: Schema.Array(Schema.String),
  why: Schema.NullOr(Schema.String),
});
export const UpgradeAnswer = Schema.Struct({ index: Schema.Number, upgrade: Schema.NullOr(Upgrade) }).annotate({
  identifier: "UpgradeAnswer",
});
export const FinalizeAnswer = Schema.Struct({ index: Schema.Number, from: Schema.Number, level: Schema.Number }).annotate({
  identifier: "FinalizeAnswer",
});
export const TrialRequest = Schema.Struct({
  id: ReleaseId,
  withinMs: between(trialMs.min, trialMs.max),
  back: Schema.Boolean,
}).annotate({ identifier: "TrialRequest" });

export const upgradeRoutes = routeGroup("upgrades", "From one release to another, while the cluster runs.", {
  show: route({
    method: "GET",
    path: "/v1/upgrade",
    roles: readers,
    summary: "The newest upgrade",
    query: consistency,
    success: UpgradeAnswer,
    read: (world, { index, clusterName }) => ({ index, upgrade: upgradeOf(world, clusterName) }),
  }),
  stage: route({
    method: "POST",
    path: "/v1/member/releases",
    roles: ["operator"],
    summary: "Verify, unpack and test the bundle that this member has received",
    description:
      "Only for the release of the running upgrade. An artifact with this digest will do. Without either: `not_found`.",
    payload: Schema.Struct({ id: ReleaseId, sha256: hex(64, 64) }),
    success: AetherRelease,
  }),
  trial: route({
    method: "POST",
    path: "/v1/member/trial",
    roles: ["operator"],
    summary: "Restart this member on a staged release",
    description: "It goes back by itself unless it serves with an equal state within `withinMs`.",
    payload: TrialRequest,
    success: RestartAnswer,
  }),
  finalize: route({
    method: "POST",
    path: "/v1/upgrade/finalize",
    roles: ["operator"],
    summary: "Raise the feature level to what every member reads",
    description: "Releases that read less cannot run the cluster afterwards.",
    success: FinalizeAnswer,
  }),
});

export const bundleRoutes = routeGroup("bundles", "Releases on their way to and from a member.", {
  upload: route({
    method: "PUT",
    path: "/v1/member/bundle",
    roles: ["operator"],
    summary: "Send this member up to 1 MiB of a bundle",
    description: "Go on at the offset `received`.",
    raw: "application/json",
    query: { sha256: hex(64, 64), offset: wholeNumber(0, Number.MAX_SAFE_INTEGER) },
    payload: Schema.Uint8Array,
    bodyBytesMax: bundlePartBytesMax,
    success: Schema.Struct({ received: Schema.Number }),
  }),
  download: route({
    method: "GET",
    path: "/v1/member/releases/{id}",
    roles: ["member", "operator"],
    summary: "A release that this member holds, as a bundle",
    raw: "application/gzip",
    params: { id: ReleaseId },
    success: Schema.Uint8Array,
  }),
});
