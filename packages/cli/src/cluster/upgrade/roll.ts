/**
 * The upgrade of the members. The new release is first staged on all of them: copied there, and not yet run. Then one at a time restarts
 * with it on trial, and goes back by itself if it fails. Each step is chosen from the cluster as it is now, so another run, or a second
 * terminal, goes on from anywhere.
 */
import type { Reason } from "@aether/core/internal/kernel/command";
import { versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import type { Trial } from "@aether/node/internal/cluster/upgrade/folder";
import { viewCluster, type MemberView } from "../../base/members/members.ts";
import { runningId } from "../cluster/versions.ts";
import { clientOf, type Api, type MemberAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { askMember, othersHold } from "../../base/members/spare-member.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { membersToUpgrade } from "./plan.ts";
import { stageOnMember, stagingMs, type BundleSources } from "./stage.ts";

export interface Roll extends BundleSources {
  readonly connection: Connection;
  readonly home: string;
  readonly trial: Omit<Trial, "supervisor">;
  /** Members that were away at the start, and are not waited for. */
  readonly without: readonly string[];
  readonly inform: (text: string) => void;
  /** Called when the members have tested the release, before the first of them restarts. */
  readonly onStaged?: () => Promise<void>;
  readonly onUpgraded: (node: string, from: string) => Promise<void>;
}

const everyMs = 200;
/** The time allowed for a member to end, and to start once more after its trial. */
const restartsMs = 60_000;
const hint = "aether cluster status shows who is missing; then run this again";
/** Refusals that are transient, so the step is tried again. */
const transientReasons: ReadonlySet<Reason | null> = new Set([
  "not_ready",
  "no_leader",
  "ambiguous",
  "quorum_at_risk",
  "stale",
  "overloaded",
  // What a connection looks like that a restarting member has closed.
  "unauthenticated",
]);

export async function roll(r: Roll): Promise<void> {
  const staged = new Set<string>();
  const upgraded = new Set<string>();
  const wait = { what: "the upgrade can go on", withinMs: r.trial.withinMs + restartsMs, everyMs, inform: r.inform, hint };
  while (await waitFor(wait, () => step(r, staged, upgraded)));
}

/** Stages the release or restarts one member, or says what it waits for. `ready` is false when no member is left. */
async function step(r: Roll, staged: Set<string>, upgraded: Set<string>): Promise<Probed<boolean>> {
  const view = await viewCluster(r.connection, r.home);
  const busy = view.members.find(({ name, answers, release }) =>
    answers ? release?.upgrading === true : !r.without.includes(name),
  );
  if (busy !== undefined) return { waiting: `${busy.name} ${busy.answers ? "is on trial" : "does not answer"}` };
  if (view.leader === null) return { waiting: "there is no leader" };
  const left = membersToUpgrade(view, r.trial.id);
  const unstaged = left.filter(({ name }) => !staged.has(name));
  if (unstaged.length > 0) return stageAll(r, unstaged, staged);
  const [member] = left;
  if (member === undefined) return { ready: false };
  const { name } = member;
  if (upgraded.has(name)) throw new Failure(exit.rejected, `somebody else has taken ${name} to ${member.version}`, hint);
  const spare = await othersHold(r, name);
  if ("waiting" in spare) return { waiting: spare.waiting };
  const before = await askMember(r, member);
  if (before === null) return { waiting: `${name} does not answer` };
  r.inform(`${name}: ${name === view.leader ? "handing over leadership and " : ""}restarting`);
  const refusal = await waitIfTransient(name, () =>
    clientOf(apiOf(r, member)).upgrades.trial({ body: r.trial, timeoutMs: stagingMs }),
  );
  if (refusal !== null) return refusal;
  await awaitTrial(r, member, before);
  upgraded.add(name);
  await r.onUpgraded(name, runningId(member) ?? "");
  return { ready: true };
}

async function stageAll(r: Roll, members: readonly MemberView[], staged: Set<string>): Promise<Probed<boolean>> {
  // The members' lines alternate, so a log would get each again for every part of an upload.
  const reported = new Set<string>();
  const report = (text: string): void => {
    if (!reported.has(text)) r.inform(text);
    reported.add(text);
  };
  const stage = async (member: MemberView) => {
    const refusal = await waitIfTransient(member.name, () => stageOnMember(apiOf(r, member), member, r, report));
    if (refusal === null) staged.add(member.name);
    return refusal;
  };
  const refusals = await sideBySide(members, stage, members.length);
  const refusal = refusals.find((one) => one !== null);
  if (refusal !== undefined) return refusal;
  await r.onStaged?.();
  return { ready: true };
}

const apiOf = ({ connection }: Roll, { address }: MemberView): Api => connection.member(address ?? "");

/** Null when the work is done. A transient refusal becomes a reason to wait; any other is thrown, with the member's name. */
async function waitIfTransient(name: string, work: () => Promise<unknown>): Promise<{ readonly waiting: string } | null> {
  try {
    await work();
    return null;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const message = `${name}: ${printable(error.message)}`;
    if (transientReasons.has(error.reason)) return { waiting: message };
    throw new Failure(error.code, message, error.hint, error.reason);
  }
}

/** Waits until the member has restarted, ended its trial and caught up. Fails if it runs its old release again. */
async function awaitTrial(r: Roll, member: MemberView, before: MemberAnswer): Promise<void> {
  const { name } = member;
  const { id, withinMs } = r.trial;
  const logs = `its log tells more: aether node logs ${name}`;
  const wait = { what: `${name} is back`, withinMs: 2 * withinMs + restartsMs, everyMs, inform: r.inform, hint: logs };
  const after = await waitFor(wait, async (): Promise<Probed<MemberAnswer>> => {
    const now = await askMember(r, member);
    if (now === null || (now.pid === before.pid && now.started === before.started)) return { waiting: `${name}: restarting` };
    if (now.release?.upgrading === true) return { waiting: `${name}: on trial with ${now.version}` };
    return now.leader === null || now.applied < before.applied ? { waiting: `${name}: catching up` } : { ready: now };
  });
  if (after.release?.running.id === id && after.release.failed === null) return;
  const why = printable(after.release?.failed?.why ?? "no reason is recorded");
  const message = `${name} failed with ${versionOf(id)} and runs ${after.version} again: ${why}`;
  throw new Failure(exit.failed, message, `${logs}; to end the upgrade: aether cluster upgrade --back`);
}
