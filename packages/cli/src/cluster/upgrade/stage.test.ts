import { statSync } from "node:fs";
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
  return stageOnMember(api, member, { bundles: [{ release } as Bundle], artifacts: new Map() }, () => undefined);
}

it("takes a member's own copy of a release if that member is too old to have signers", async () => {
  await expect(stage("not_found")).resolves.toBeUndefined();
});

it("does not when it cannot find out whether there are signers", async () => {
  await expect(stage("no_leader")).rejects.toMatchObject({ reason: "no_leader" });
});

/** The requests that a member of this level gets when the cluster has the bundle as an artifact. It first answers with `refusals`. */
async function requestsTo(level: number, ...refusals: ("not_found" | "conflict")[]): Promise<readonly string[]> {
  const archive = { file: import.meta.filename, sha256: "ab".repeat(32), bytes: statSync(import.meta.filename).size };
  const requests: string[] = [];
  const call = async (method: string) => {
    requests.push(method === "PUT" ? "upload" : "stage");
    const reason = refusals.shift();
    if (reason !== undefined) throw refused({ reason, message: "no", hint: "" });
    return { received: archive.bytes };
  };
  const running = { ...release, levels: { newest: level } };
  const member = { name: "n1", release: { running, staged: [], previous: null } } as unknown as MemberView;
  const bundles = [{ release, archive: async () => archive } as Bundle];
  const artifacts = new Map([[release.platform, `sha256:${archive.sha256}`]]);
  await stageOnMember({ call } as unknown as Api, member, { bundles, artifacts }, () => undefined);
  return requests;
}

it("sends a member no bundle that the cluster has as an artifact", async () => {
  expect(await requestsTo(9)).toEqual(["stage"]);
});

it("sends it all the same to a member of 0.8.0, and to one that gets no copy", async () => {
  expect(await requestsTo(8)).toEqual(["upload", "stage"]);
  expect(await requestsTo(9, "not_found")).toEqual(["stage", "upload", "stage"]);
});

it("does not send a bundle that the member has refused", async () => {
  await expect(requestsTo(9, "conflict")).rejects.toMatchObject({ reason: "conflict" });
});
