/** Follows deployments until they pause or end, and reports the outcome. */
import type { DeploymentShown, DeploymentSummary } from "@aether/core/internal/delivery/application/shapes";
import { hasOldInstances, splitsVisitors } from "@aether/core/internal/delivery/application/traffic-split";
import { isFinal, states } from "@aether/core/internal/delivery/deployment/transitions";
import type { Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { awaitServing, failIfDown, failsRequests, servingMs } from "../../base/placement/await-serving.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { logTail } from "../../workloads/workload/conclusion.ts";
import { readEachDeployment, readService } from "./targets.ts";
import { readResults } from "./results.ts";
import { instanceLine, nextText, rollbackCommand, stateLine, stuckText } from "./text.ts";
import { formatUnfitNodes, giveUpIfUnrunnable } from "./unrunnable.ts";
import { publishedPortLines } from "./published-ports.ts";
import { releaseTitle } from "@aether/core/internal/workloads/names/words";

export interface Following {
  readonly connection: Connection;
  readonly call: Invocation;
  readonly shell: Shell;
}

/**
 * How long to follow. `rest`: until the deployment waits for a timer or a person. `end`: to its end. `back`: to its end, where a rollback
 * is what the user asked for, and no failure.
 */
export type Goal = "rest" | "end" | "back";

/** What must hold before the addresses of the followed deployments are printed. It throws otherwise. */
export type FinalCheck = (deployments: readonly DeploymentSummary[]) => Promise<void>;

/** About 3 s before noting that a deployment is stuck: a healthy one may briefly wait for an auction too. */
const pollsBeforeNote = 15;

/** An instance that has its node, and waits there for its predecessor or for another service, is usually in no trouble. */
const countPollsBeforeNote = ({ isPreparedByNodes }: DeploymentShown): number =>
  isPreparedByNodes ? 10 * pollsBeforeNote : pollsBeforeNote;

/** Polls `probe` for a result, also through a change of leader. The timeout starts again whenever the text of its progress changes. */
export async function followUntil<A>(
  { call, shell }: Following,
  what: string,
  hint: string,
  usualMs: number,
  probe: (tell: (line: string) => void) => Promise<Probed<A>>,
): Promise<A> {
  const progress = follow(shell);
  let last = "";
  try {
    const withinMs = call.duration("timeout") ?? usualMs;
    return await waitFor({ what, hint, withinMs, everyMs: 200, inform: (text) => progress.inform(text) }, async () => {
      const seen = await probe(progress.printLine).catch((error: unknown) => {
        if (!isOutage(error)) throw error;
        return { waiting: `${error.message}; still trying`, advanced: false };
      });
      if ("ready" in seen || seen.advanced === false) return seen;
      const advanced = seen.waiting !== last;
      last = seen.waiting;
      return { ...seen, advanced };
    });
  } finally {
    progress.end();
  }
}

async function followDeployments(following: Following, ids: readonly string[], goal: Goal): Promise<readonly DeploymentShown[]> {
  const read = deploymentReader(following.connection.api, ids);
  if (following.call.switched("detach")) return await read();
  const progressLine = progressLines(following.shell.errIsTerminal);
  const noted = new Set<string>();
  const stuckPolls = new Map<string, number>();
  const reportInstances = instanceReporter();
  // Without --timeout this waits for ever, because a deployment has deadlines of its own.
  return await followUntil(
    following,
    `${ids.map(releaseTitle).join(", ")} has ended`,
    "it goes on; see: aether app status",
    Infinity,
    async (tell) => {
      const all = await read();
      for (const one of all) {
        reportInstances(one, tell);
        // A suspension may yet be lifted. If it stays, the conclusion names its deadline.
        const text = one.isSuspended ? undefined : stuckText(one);
        if (text === undefined) continue;
        const polls = (stuckPolls.get(one.id) ?? 0) + 1;
        stuckPolls.set(one.id, polls);
        if (polls % pollsBeforeNote === 0 && goal !== "back") await giveUpIfUnrunnable(following, one);
        if (noted.has(one.id) || polls < countPollsBeforeNote(one)) continue;
        noted.add(one.id);
        tell(`note: ${text}`);
      }
      const isOver =
        all.every(({ state, isUntried }) => isFinal(state) || isUntried) || (goal !== "back" && all.some(staysSuspended));
      // Following ends early when at least one deployment rests, and none of the others has a step to go.
      const rests =
        goal === "rest" &&
        all.every(({ isSuspended }) => isSuspended !== true) &&
        all.some(isResting) &&
        all.every((one) => isResting(one) || ["holding", "completed"].includes(one.state));
      const waitsForStart = all.some((one) => one.waitsForStart === true);
      return isOver || rests || (waitsForStart && goal !== "end") ? { ready: all } : { waiting: progressLine(all, tell) };
    },
  );
}

/** Gives all deployments in the order of the ids. One that has ended no longer changes, and is not asked for again. */
function deploymentReader(api: Api, ids: readonly string[]): () => Promise<readonly DeploymentShown[]> {
  const known = new Map<string, DeploymentShown>();
  const hasEnded = (deployment: DeploymentShown | undefined): boolean => deployment !== undefined && isFinal(deployment.state);
  return async () => {
    const open = ids.filter((id) => !hasEnded(known.get(id)));
    const read = await readEachDeployment(api, open);
    for (const [at, id] of open.entries()) known.set(id, read[at] as DeploymentShown);
    return ids.flatMap((id) => known.get(id) ?? []);
  };
}

/** Tells each change of an instance once. At first it tells only of the instances that are being replaced. */
export function instanceReporter(): (deployment: DeploymentShown, tell: (line: string) => void) => void {
  const told = new Map<string, string>();
  return ({ instances = [] }, tell) => {
    for (const instance of instances) {
      const line = instanceLine(instance);
      const hasChanged = told.has(instance.name) ? told.get(instance.name) !== line : instance.stage !== "done";
      told.set(instance.name, line);
      if (hasChanged && instance.stage !== "pending") tell(`instance ${line}`);
    }
  };
}

type Progressing = DeploymentSummary & Pick<DeploymentShown, "startFault">;

/** Gives the line of one deployment. A terminal shows the one that is furthest behind; a log gets each change once. */
export function progressLines(isTerminal: boolean): (all: readonly Progressing[], tell: (line: string) => void) => string {
  const isUntold = repeatFilter();
  let last = "";
  const omitToldFault = faultOmitter();
  return (all, tell) => {
    const behind = all.toSorted((a, b) => states.indexOf(a.state) - states.indexOf(b.state));
    const lines = behind.map(waitLine);
    if (isTerminal)
      return `${lines[0]}${all.length > 1 ? ` (${all.filter(({ state }) => isFinal(state)).length} of ${all.length} done)` : ""}`;
    // The conclusion names what is complete.
    const unfinished = all.filter(({ state }) => state !== "completed");
    const changed = unfinished.filter(isUntold).map(omitToldFault).map(waitLine);
    last = changed.pop() ?? last;
    for (const line of changed) tell(line);
    return last;
  };
}

/**
 * What a deployment waits for comes and goes, and leads back to an earlier line. So each line is told once in each state, and never twice
 * in a row.
 */
function repeatFilter(): (deployment: Progressing) => boolean {
  const told = new Map<string, { readonly state: Progressing["state"]; readonly lines: readonly string[] }>();
  return (deployment) => {
    const { id, state } = deployment;
    const earlier = told.get(id);
    const lines = earlier?.state === state ? earlier.lines : (earlier?.lines.slice(-1) ?? []);
    const line = waitLine(deployment);
    if (lines.includes(line)) return false;
    told.set(id, { state, lines: [...lines, line] });
    return true;
  };
}

/** A runtime's error is long, and the same at each attempt. So only the first line that has it keeps it. */
function faultOmitter(): (deployment: Progressing) => Progressing {
  const told = new Set<string>();
  return (deployment) => {
    const { reason, startFault } = deployment;
    if (startFault === undefined) return deployment;
    if (told.has(startFault)) return { ...deployment, reason: reason.replace(`: ${startFault}`, "") };
    told.add(startFault);
    return deployment;
  };
}

/** Adds what the deployment waits for, where its state does not say that. Why it has ended is left to the conclusion. */
function waitLine(deployment: DeploymentSummary): string {
  const { state, since, until } = deployment;
  const line = stateLine(isFinal(state) ? { ...deployment, reason: "" } : deployment);
  if (state === "shifting" && splitsVisitors(deployment)) return `${line}: it waits for the entrances`;
  const isTimed = (state === "observing" || state === "holding") && until !== null && until > since;
  if (!isTimed) return line;
  const isOnlyWatched = state === "holding" && !hasOldInstances(deployment);
  return `${line}, ${isOnlyWatched ? "and is watched " : ""}for ${humanDuration(until - since)}`;
}

/** Whether it waits for a person, or for a timer that is longer than zero. */
const isResting = ({ state, since, until }: DeploymentShown): boolean =>
  state === "waiting" || ((state === "observing" || state === "holding") && (until ?? Infinity) > since);

/** Only a person lets it go on. A script must learn that the release has not passed. */
const staysSuspended = ({ isSuspended, until }: DeploymentShown): boolean => isSuspended === true && until === null;

/** Puts deployments that failed themselves before those that were rolled back with them: the error's first line and hint name the first. */
export const causesFirst = <A extends Pick<DeploymentSummary, "id" | "isTakenAlong">>(all: readonly A[]): readonly A[] =>
  all.toSorted((a, b) => Number(a.isTakenAlong === true) - Number(b.isTakenAlong === true));

/** With `-o json` the deployments are printed whatever came of them. */
async function conclude(
  { connection, call, shell }: Following,
  all: readonly DeploymentShown[],
  goal: Goal,
  more: object,
  check: FinalCheck,
): Promise<void> {
  if (call.output === "json") shell.out(`${JSON.stringify({ ...more, deployments: all })}\n`);
  const bad = causesFirst(all).filter(
    ({ state }) => state === "failed" || (goal !== "back" && (state === "rolled-back" || state === "cancelled")),
  );
  if (bad[0] !== undefined) {
    // Several deployments may have failed for one job. Its log lines are shown once, below the last of them.
    const isLast = (one: DeploymentShown): boolean => bad.findLast(({ reason }) => reason === one.reason) === one;
    const lines = await Promise.all(
      bad.map(async (one) => [stateLine(one), ...(isLast(one) ? await lastLines(connection, one) : [])]),
    );
    const restored = await Promise.all(bad.map((one) => describeRestored(connection, one)));
    const message = [...lines, ...restored].flat().join("\n");
    throw new Failure(exit.failed, message, `see: aether app deployment show ${bad[0].fullName ?? bad[0].id}`);
  }
  const suspended = goal === "back" ? undefined : all.find(staysSuspended);
  if (suspended !== undefined) {
    const lines = [stateLine(suspended), stuckText(suspended) ?? []].flat();
    throw new Failure(exit.failed, lines.join("\n"), nextText(suspended) ?? "");
  }
  if (call.output === "json") return await check(all);
  const outcomes: { readonly lines: readonly string[]; readonly addresses: readonly string[] }[] = [];
  for (const { deployment: one, service, workload } of await readResults(connection.api, all)) {
    if (service?.state === "stopped")
      shell.err(
        `note: ${service.fullName ?? service.name} stays stopped; to run the release: aether app start ${service.fullName ?? service.name}\n`,
      );
    const isUnserved = service !== null && service.routes.length > 0 && service.addresses.length === 0;
    if (isUnserved) shell.err("note: no entrance serves its routes; see: aether ingress --help\n");
    if (workload !== null) shell.err(formatUnfitNodes(workload));
    const ports = workload === null ? [] : publishedPortLines(workload);
    outcomes.push({ lines: [stateLine(one), nextText(one) ?? [], ports].flat(), addresses: service?.addresses ?? [] });
  }
  const print = (lines: readonly string[]): void => shell.out(lines.map((line) => `${line}\n`).join(""));
  try {
    await check(all);
  } catch (error) {
    print(outcomes.flatMap(({ lines }) => lines));
    throw error;
  }
  // Scripts take the address from the last line.
  print(outcomes.flatMap(({ lines, addresses }) => [...lines, ...addresses]));
}

/** A line about the release that a rollback has returned to, if all its instances are ready. */
async function describeRestored({ api }: Connection, deployment: DeploymentShown): Promise<readonly string[]> {
  if (deployment.state !== "rolled-back" || deployment.from === null) return [];
  const service = await orNull(readService(api, deployment.service));
  if (service?.state !== "running" || service.release !== deployment.from || service.ready === 0) return [];
  return [`release ${deployment.from} of ${service.fullName ?? service.name} serves`];
}

/** The last log lines of the instance for which the deployment has failed. */
async function lastLines(connection: Connection, deployment: DeploymentShown): Promise<readonly string[]> {
  const { workload, failedPlacement, cancelledByJob: job } = deployment;
  const { instances = [], earlier = [] } = (await orNull(readWorkload(connection.api, job ?? workload))) ?? {};
  const culprit =
    job === undefined
      ? [...instances, ...earlier].find(({ placement }) => placement === (failedPlacement ?? deployment.lastLines?.placement))
      : instances.find(({ state, restarts }) => state === "failed" || restarts > 0);
  return culprit === undefined ? [] : omitStartFault(await logTail(connection, culprit), deployment.startFault);
}

/** A runtime that cannot start an instance writes why into its log, as "STEP: STEP: CAUSE". The verdict above these lines has the cause. */
export function omitStartFault(lines: readonly string[], startFault = ""): readonly string[] {
  return lines.filter((line) => !line.includes(": ") || !startFault.includes(line.slice(line.lastIndexOf(": "))));
}

export async function followToConclusion(
  following: Following,
  ids: readonly string[],
  goal: Goal,
  more: object = {},
  check: FinalCheck = async () => undefined,
): Promise<number> {
  await conclude(following, await followDeployments(following, ids, goal), goal, more, check);
  return exit.done;
}

/** The end of `--wait`: the applications of these services must serve, also if nothing was released. */
export async function requireServing(
  { connection, call, shell }: Following,
  services: readonly string[],
  deployments: readonly DeploymentSummary[],
  lacksData = false,
): Promise<void> {
  if (call.switched("detach")) return;
  const { down } = await awaitServing(connection.api, shell, {
    scope: { workloads: services },
    withinMs: call.duration("timeout") ?? servingMs,
    // Many programs fail their requests until their data is imported.
    ignores: (outage) => lacksData && failsRequests(outage),
  });
  // What lasts is no fault of the application, such as a cluster without an entrance.
  const faults = down.filter(({ outlook }) => outlook !== "lasting");
  failIfDown("it is deployed", faults, rollbackCommand(deployments));
}

/** The end without `--wait`: a release is complete once its instances are ready, and its requests may fail all the same. */
export function noteUncheckedServing({ call, shell }: Following, application: string): void {
  const isChecked = call.switched("wait") && !call.switched("detach");
  if (!isChecked && call.output !== "json")
    shell.err(`to learn whether it serves: deploy with --wait, or: aether why ${application}\n`);
}
