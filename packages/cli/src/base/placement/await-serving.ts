/** The end of every command that changes what runs: it waits until the members say that visitors are served, or tells what is down. */
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { Serving, ServingScope } from "@aether/core/internal/delivery/application/serving";
import { listCaveats } from "@aether/core/internal/delivery/application/serving-text";
import { clientOf, type Api } from "../context/api.ts";
import { allItems, listRoute } from "../context/list-items.ts";
import { Failure, exit } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import type { Shell } from "../terminal/shell.ts";
import { humanDuration } from "../terminal/table.ts";
import { isNotReady, waitFor, type Probed } from "../terminal/wait.ts";
import { orNull } from "./read.ts";

export interface Awaiting {
  /** By default all of the cluster. */
  readonly scope?: ServingScope;
  /** What was wrong before the command. It is listed, but fails nothing, and is waited for only once its cause has changed. */
  readonly before?: readonly Outage[];
  /** Front pages that failed before the command, as that of an API may always do. They are waited for and listed, but fail nothing. */
  readonly failedPages?: readonly Outage[];
  /** What is none of the command's business. It is not even listed. */
  readonly ignores?: (outage: Outage) => boolean;
  readonly withinMs?: number | undefined;
  /** Printed if there was something to wait for, and all serves. */
  readonly closingLine?: string;
}

export interface Ending {
  readonly state: Serving["state"] | "unknown";
  readonly down: readonly Outage[];
  /** The part of `down` that the command should have ended. */
  readonly unexpected: readonly Outage[];
}

interface Polled {
  readonly ending: Ending;
  readonly hasWaited: boolean;
  /** The last answer, if it has no outage. */
  readonly success: Serving | undefined;
}

/** For a command that fails when time is over. One that only warns gives up sooner. */
export const servingMs = 300_000;
const beforeWarningMs = 120_000;
/** What fails gets this long after all else has started. That covers the next auction, and the restart of a client whose database was away. */
const failingMs = 30_000;
/** An entrance may wait for a front page that hangs. */
const visitMs = 30_000;
const shownMax = 50;
/** So many names fit into a query. */
const namesMax = 100;

const outagesRoute = listRoute("findings", "outages", "outages", ({ id }) => id);

/** By the rows alone. With a volume, each says whether it needs that. */
export async function readOutages(api: Api, volume?: string): Promise<readonly Outage[]> {
  return (await allItems(api, outagesRoute, { where: { volume } })).items;
}

export function readServing(
  api: Api,
  scope: ServingScope = {},
  visit: "true" | "false" | "front-page" | "recent" = "true",
): Promise<Serving> {
  const join = (names: readonly string[] | undefined) => names?.slice(0, namesMax).join(",");
  const query = { application: scope.application, volumes: join(scope.volumes), workloads: join(scope.workloads), visit };
  // A call with a long timeout says in a script's log that it is slow, which a mere read of a busy member must not.
  const isVisit = visit !== "false" && visit !== "recent";
  return clientOf(api).findings.serving({ query, ...(isVisit && { timeoutMs: visitMs }) });
}

export async function readFailedPages(api: Api, scope: ServingScope): Promise<readonly Outage[]> {
  const serving = await orNull(readServing(api, scope, "front-page"));
  return serving?.outages.filter(failsRequests) ?? [];
}

/** Warns of what is still down, or says what a success without visitors rests on. The caller decides whether the command fails. */
export async function awaitServing(api: Api, shell: Shell, awaiting: Awaiting): Promise<Ending> {
  try {
    const { ending, hasWaited, success } = await poll(api, awaiting);
    shell.err(formatOutages(ending.down));
    if (hasWaited && ending.state === "serves" && awaiting.closingLine !== undefined) shell.err(`${awaiting.closingLine}\n`);
    for (const caveat of success === undefined ? [] : listCaveats(success)) shell.err(`${printable(caveat)}\n`);
    return ending;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: the cluster does not say whether all serves again (${error.message}); see: aether health\n`);
    return { state: "unknown", down: [], unexpected: [] };
  }
}

/** `done` says what the command has achieved, so that nobody repeats it. `undo` is the command that takes it back. */
export function failIfDown(done: string, [first]: readonly Outage[], undo?: string): void {
  if (first === undefined) return;
  const failure = first.isUnheard === true ? "may be down" : "fails";
  const state = first.outlook === "starting" ? "is still starting" : failure;
  const hint = `see: ${first.command}${undo === undefined ? "" : `; to go back: ${undo}`}`;
  throw new Failure(exit.notReady, `${done}, but ${printable(first.name)} ${state}`, printable(hint));
}

/**
 * For a command that only interrupts what runs. Call this before it acts, and the result afterwards. An application that lacked instances
 * or entrances before is left out: it may wait for several secrets, and a drain must be possible while it is down.
 */
export async function prepareEnding(api: Api, shell: Shell, scope: ServingScope, withinMs = servingMs) {
  const [serving, failedPages] = await Promise.all([orNull(readServing(api, scope)), readFailedPages(api, scope)]);
  const before = serving?.outages ?? [];
  const ownerOf = ({ application, id }: Outage): string => application ?? id;
  const alreadyDown = new Set(before.filter((outage) => !failsRequests(outage)).map(ownerOf));
  return async (done: string, isAgreed = (_outage: Outage): boolean => false): Promise<void> => {
    const ignores = (outage: Outage): boolean => alreadyDown.has(ownerOf(outage)) || isAgreed(outage);
    const { unexpected } = await awaitServing(api, shell, {
      scope,
      before,
      failedPages,
      ignores,
      withinMs,
      closingLine: "it serves again",
    });
    failIfDown(done, unexpected);
  };
}

async function poll(api: Api, awaiting: Awaiting): Promise<Polled> {
  const { scope, before = [], failedPages = [], ignores = () => false, withinMs = beforeWarningMs } = awaiting;
  let lastStartingAt = performance.now();
  let unchanged = before;
  let hasWaited = false;
  let success: Serving | undefined;

  const hasFailedBefore = ({ id, why }: Outage): boolean => failedPages.some((page) => page.id === id && page.why === why);
  // No such command brings a lost entrance back.
  const isUnexpected = (outage: Outage): boolean =>
    outage.rule !== "routes-unserved" && !before.some(({ id }) => id === outage.id) && !hasFailedBefore(outage);

  async function read(visit: "true" | "false") {
    const serving = await readServing(api, scope, visit);
    const { state, outages } = serving;
    success = outages.length === 0 ? serving : undefined;
    const down = outages.filter((outage) => !ignores(outage));
    const causes = new Map(down.map(({ id, why }) => [id, why]));
    // Failing requests do not show while instances restart, and their paths vary.
    unchanged = unchanged.filter((outage) => failsRequests(outage) || causes.get(outage.id) === outage.why);
    return { state, down, awaited: listAwaited(down, unchanged) };
  }

  async function probe(): Promise<Probed<Ending>> {
    // Visitors are watched only when all else is there.
    const byRows = await read("false");
    const { state, down, awaited } = byRows.awaited.length > 0 ? byRows : await read("true");
    const ending = { state, down, unexpected: awaited.filter(isUnexpected) };
    const isStarting = awaited.some(({ outlook }) => outlook === "starting");
    if (isStarting) lastStartingAt = performance.now();
    const [first] = awaited;
    if (first === undefined || performance.now() >= lastStartingAt + failingMs) return { ready: ending };
    hasWaited = true;
    const limitMs = isStarting ? withinMs : Math.min(withinMs, failingMs);
    return { waiting: `${first.name}: ${first.why} (time limit: ${humanDuration(limitMs)})`, orElse: ending };
  }

  const ending = await waitFor({ what: "visitors are served", withinMs, everyMs: 250, waitsOut: isNotReady }, probe);
  return { ending, hasWaited, success };
}

export const failsRequests = ({ rule }: Outage): boolean => rule === "route-failing";

/** A service may depend on any other of its application. So an application of which one part is blocked is not waited for. */
function listAwaited(outages: readonly Outage[], unchanged: readonly Outage[]): readonly Outage[] {
  const blockedApplications = new Set(
    outages.flatMap(({ outlook, application }) => (outlook === "blocked" ? (application ?? []) : [])),
  );
  const isUnchanged = (outage: Outage): boolean =>
    unchanged.some((earlier) => earlier.id === outage.id && failsRequests(earlier) === failsRequests(outage));
  const passing = outages.filter(({ outlook }) => outlook === "starting" || outlook === "failing");
  return passing.filter((outage) => !isUnchanged(outage) && !blockedApplications.has(outage.application ?? ""));
}

function formatOutages(down: readonly Outage[]): string {
  if (down.length === 0) return "";
  const lines = down
    .slice(0, shownMax)
    .map(({ name, why, command }) => `  ${printable(`${name}: ${why}`)}\n    ${printable(command)}\n`);
  const more = down.length > shownMax ? `  … and ${down.length - shownMax} more; see: aether health\n` : "";
  const state = down.every(({ isUnheard }) => isUnheard) ? "may be down" : "still down";
  return `warning: ${state}:\n${lines.join("")}${more}`;
}
