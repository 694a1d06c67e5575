/** The end of every restore: it waits until visitors are served, or says what is still down. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { Api } from "../context/api.ts";
import { allItems, listRoute } from "../context/list-items.ts";
import { Failure, exit } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import { follow } from "../terminal/progress.ts";
import type { Shell } from "../terminal/shell.ts";

export interface Awaiting {
  /** Only what a restore of this volume can interrupt. By default all of the cluster. */
  readonly volume?: string | undefined;
  /** The outages from before the restore. One that the restore has not changed is listed, and not waited for. */
  readonly before?: readonly Outage[];
  readonly withinMs?: number | undefined;
  /** Printed if there was something to wait for, and nothing is down any more. */
  readonly closingLine?: string;
}

const defaultWaitMs = 120_000;
/** What fails gets this long after all else has started. That covers the next auction, and the restart of a client whose database was away. */
const failingMs = 30_000;
const pollMs = 250;
const shownMax = 50;

const outagesRoute = listRoute("findings", "outages", "outages", ({ id }) => id);

export async function readOutages(api: Api, volume?: string): Promise<readonly Outage[]> {
  return (await allItems(api, outagesRoute, { where: { volume } })).items;
}

/** The outages that a restore of these volumes of one application cannot end. */
export async function readUnrelatedOutages(api: Api, volumes: readonly string[]): Promise<readonly Outage[]> {
  let unrelated: readonly Outage[] | undefined;
  for (const volume of volumes) {
    const others = (await readOutages(api, volume)).filter(({ needsVolume }) => needsVolume === false);
    unrelated = (unrelated ?? others).filter(({ id }) => others.some((other) => other.id === id));
    if (unrelated.length === 0) break;
  }
  return unrelated ?? [];
}

/** Resolves with what is still down. It only warns of that, because the restore itself is done, and a script must not repeat it. */
export async function awaitServing(api: Api, shell: Shell, awaiting: Awaiting): Promise<readonly Outage[]> {
  const progress = follow(shell);
  let hasWaited = false;
  const report = (text: string): void => {
    hasWaited = true;
    progress.inform(text);
  };
  try {
    const down = await poll(api, awaiting, report).finally(() => progress.end());
    shell.err(formatOutages(down));
    if (hasWaited && down.length === 0 && awaiting.closingLine !== undefined) shell.err(`${awaiting.closingLine}\n`);
    return down;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    shell.err(`warning: the cluster does not say whether all serves again (${error.message}); see: aether health\n`);
    return [];
  }
}

async function poll(api: Api, awaiting: Awaiting, report: (text: string) => void): Promise<readonly Outage[]> {
  const { volume, withinMs = defaultWaitMs } = awaiting;
  const deadline = performance.now() + withinMs;
  let lastStartingAt = performance.now();
  let unchanged = awaiting.before ?? [];
  for (; ; await sleep(pollMs)) {
    const outages = await readOutages(api, volume).catch((error: unknown) => {
      if (error instanceof Failure && error.code === exit.notReady && performance.now() < deadline) return null;
      throw error;
    });
    if (outages === null) continue;
    const causes = new Map(outages.map(({ id, why }) => [id, why]));
    unchanged = unchanged.filter(({ id, why }) => causes.get(id) === why);
    const awaited = listAwaited(outages, unchanged);
    if (awaited.some(({ outlook }) => outlook === "starting")) lastStartingAt = performance.now();
    const [first] = awaited;
    if (first === undefined || performance.now() >= Math.min(deadline, lastStartingAt + failingMs)) return outages;
    report(printable(`waiting for ${first.name}: ${first.why}`));
  }
}

/** A service may depend on any other of its application. So an application of which one part is blocked is not waited for. */
function listAwaited(outages: readonly Outage[], unchanged: readonly Outage[]): readonly Outage[] {
  const blockedApplications = new Set(
    outages.flatMap(({ outlook, application }) => (outlook === "blocked" ? (application ?? []) : [])),
  );
  const unchangedIds = new Set(unchanged.map(({ id }) => id));
  const passing = outages.filter(({ outlook }) => outlook === "starting" || outlook === "failing");
  return passing.filter(({ id, application }) => !unchangedIds.has(id) && !blockedApplications.has(application ?? ""));
}

function formatOutages(down: readonly Outage[]): string {
  if (down.length === 0) return "";
  const lines = down
    .slice(0, shownMax)
    .map(({ name, why, command }) => `  ${printable(`${name}: ${why}`)}\n    ${printable(command)}\n`);
  const more = down.length > shownMax ? `  … and ${down.length - shownMax} more; see: aether health\n` : "";
  return `warning: still down:\n${lines.join("")}${more}`;
}
