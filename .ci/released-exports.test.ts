/** What version 0.1.0 exported and has moved since is still found at its old path. */
import { expect, it } from "vitest";

it.each([
  ["momentText parseMoment", () => import("@aether/cli/backup/moment")],
  ["caFile issueMember issuePeople openAuthority pairOf", () => import("@aether/cli/bootstrap/pki")],
  ["findSecret", () => import("@aether/cli/provision/cluster-plan")],
  ["memberNameAt", () => import("@aether/cli/recover/old-members")],
  ["settingsTable", () => import("@aether/cli/settings/table")],
  ["readAll readAudit readHistory", () => import("@aether/node/server/released-operations")],
  ["isPermitted", () => import("@aether/cloud/azure/preflight")],
  ["featureLevel", () => import("@aether/core/cluster-rules/decide")],
  ["pushHint", () => import("@aether/node/backup/pusher")],
  ["splitAddress", () => import("@aether/node/member/peer-http")],
  ["aheadOf", () => import("@aether/store/git/outgoing")],
  ["firstBand", () => import("@aether/store/git/remote-push")],
  ["Refused Unreachable", () => import("@aether/store/git/smart-http")],
  ["Diverged", () => import("@aether/store/git/transfer")],
])("still exported: %s", async (names, load) => {
  expect(Object.keys(await load())).toEqual(expect.arrayContaining(names.split(" ")));
});
