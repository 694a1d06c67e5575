/** What `cluster start` and `cluster upgrade` must know of a running cluster of an old release. */
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { ClusterView, MemberView } from "../../base/members/members.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { isBeforeNodeLibrary } from "./node-library.ts";

/** Older members lack the routes that list them. */
export const hasAgentsAndWorkloads = (clusterLevel: number): boolean => clusterLevel >= 3;

/** Agents of 0.5.0 and older do not upgrade themselves. */
export const takesUpgradeOrders = (agentLevel: number): boolean => agentLevel >= 6;

/** Members of 0.8.0 and older stage only a bundle that was sent to them. */
export const stagesFromArtifacts = (memberLevel: number): boolean => memberLevel >= 9;

/** Whether the cluster is paused, and its leader is about to end that by raising the feature level. */
export const isAboutToRaise = ({ featureLevel, members }: Pick<ClusterView, "featureLevel" | "members">): boolean =>
  isBelowFloor(featureLevel) &&
  members.every(({ release }) => release !== undefined && !isBelowFloor(release.running.levels.newest));

/** A member that answers without a `release` runs 0.1.0, which has no routes for upgrades. */
export function requireUpgradeRoutes(members: readonly MemberView[]): void {
  const first = members.find(({ release }) => release === undefined);
  if (first === undefined) return;
  throw new Failure(
    exit.rejected,
    `${first.name} runs ${first.version}, which cannot be upgraded while it runs`,
    "stop all members, install the new program for each, and start them; on this computer: aether cluster stop, then aether cluster start",
  );
}

/** What a person should know of the upgrade of a cluster below the floor. */
export function warnOfUpgradeToFloor({ members }: ClusterView): readonly string[] {
  const pause =
    "the cluster takes no changes while a new member leads beside old ones; workloads keep running. After the last member there is no way back";
  if (members.every(({ machine }) => machine === undefined)) return [pause];
  return [
    pause,
    "an agent from an old bundle_url or image gets no work until it is upgraded: remove or replace that key afterwards",
  ];
}

/** The vendor's machine is recognised by its user data, which releases before 0.9.0 write differently. */
export async function requireNoOldAttempt(api: Api, { members }: ClusterView, targetVersion: string): Promise<void> {
  if (isBeforeNodeLibrary(targetVersion) || members.every(({ machine }) => machine === undefined)) return;
  // A paused cluster ends no attempt, so an upgrade that has begun must not wait for one.
  if (!members.every(({ version }) => typeof version === "string" && isBeforeNodeLibrary(version))) return;
  const { instances } = await clientOf(api).instances.list();
  const open = instances.find(({ state }) => state === "wanted" || state === "accepted" || state === "running");
  if (open === undefined) return;
  const message = `the machine of ${open.node} is being made, and the new version would not recognise it`;
  throw new Failure(exit.notReady, message, "run this again when it has joined: aether cluster status");
}
