import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { MemberView } from "../../base/members/members.ts";
import { refused } from "../../base/terminal/failure.ts";
import type { Bundle } from "./bundles.ts";
import { stageOnMember } from "./stage.ts";

const release = { id: "0.7.0+bbbbbbbbbbbb", platform: "linux-x64" };

/** On a member that holds the release already, and refuses to tell its signers. */
function stage(reason: "not_found" | "no_leader"): Promise<void> {
  const api = { call: () => Promise.reject(refused({ reason, message: "no", hint: "" })) } as unknown as Api;
  const member = { name: "n1", release: { running: release, staged: [release], previous: null } } as unknown as MemberView;
  return stageOnMember(api, member, [{ release } as Bundle], () => undefined);
}

it("takes a member's own copy of a release if that member is too old to have signers", async () => {
  await expect(stage("not_found")).resolves.toBeUndefined();
});

it("does not when it cannot find out whether there are signers", async () => {
  await expect(stage("no_leader")).rejects.toMatchObject({ reason: "no_leader" });
});
