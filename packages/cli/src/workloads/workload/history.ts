import { eventCatalog, type NounName } from "@aether/core/internal/catalog";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { InstanceShown } from "@aether/core/internal/workloads/workload/shapes";
import type { Api, EntryAnswer } from "../../base/context/api.ts";
import { newestEntries } from "../../base/history/newest-entries.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { renderHistory } from "./history-text.ts";
import { withWorkloads } from "./with-workloads.ts";

const ownNouns: readonly NounName[] = ["workload", "auction", "access"];

/** `aether workload history NAME`. With `-o json`, one entry a line. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = call.arg("workload");
    const count = call.integer("limit") ?? 100;
    if (count < 1) throw usage("--limit must be at least 1", "for example --limit 20");
    const { instances = [], earlier = [], volumes = [] } = (await orNull(readWorkload(api, name))) ?? {};
    const entries = await readHistory(api, name, [...instances, ...earlier], count);
    if (entries.length === 0) {
      await readWorkload(api, name);
      throw new Failure(
        exit.notFound,
        `the log no longer holds entries about ${name}`,
        "aether cluster status says how far back it reaches",
      );
    }
    if (entries.length === count) shell.err(`note: these are the newest ${count} entries; --limit N shows more\n`);
    shell.out(
      call.output === "json"
        ? entries.map((entry) => `${JSON.stringify(entry)}\n`).join("")
        : renderHistory(entries, volumes, shell.columns),
    );
    return exit.done;
  });

/** The histories of the workload and its newest placements as one, without the events of others in the same entries. */
async function readHistory(
  api: Api,
  name: string,
  instances: readonly InstanceShown[],
  count: number,
): Promise<readonly EntryAnswer[]> {
  const isOwn = ({ type, id }: DomainEvent): boolean => {
    if (type === "RestoreApplied") return true;
    const noun = eventCatalog.get(type)?.noun;
    if (noun === undefined) return false;
    return noun === "placement" ? id.startsWith(`${name}.`) : ownNouns.includes(noun) && id === name;
  };
  const found = new Map<number, EntryAnswer>();
  const read = async (noun: NounName, id: string): Promise<void> => {
    for (const entry of await newestEntries(api, noun, id, count))
      found.set(entry.index, { ...entry, events: entry.events.filter(isOwn) });
  };
  const newest = (): readonly EntryAnswer[] => [...found.values()].toSorted((a, b) => a.index - b.index).slice(-count);
  for (const noun of ownNouns) await read(noun, name);
  const known = instances.toSorted((a, b) => b.since - a.since).map(({ placement }) => placement);
  const made = newest().flatMap(({ events }) => events.filter(({ type }) => type === "PlacementMade").map(({ id }) => id));
  for (const id of [...new Set([...known, ...made.toReversed()])].slice(0, count)) await read("placement", id);
  for (const entry of await fenceEntries(api, instances, count))
    found.set(entry.index, { ...entry, events: [...(found.get(entry.index)?.events ?? []), ...entry.events] });
  return newest();
}

/** The steps of the fences that have ended these instances, or that they wait for. A tenant's people get none. */
async function fenceEntries(api: Api, instances: readonly InstanceShown[], count: number): Promise<readonly EntryAnswer[]> {
  const struck = instances.filter(({ state }) => state === "fenced" || state === "unknown").slice(0, count);
  const entries: EntryAnswer[] = [];
  for (const [node, stays] of Map.groupBy(struck, (each) => each.node)) {
    for (const entry of (await orNull(newestEntries(api, "fence", node))) ?? []) {
      if (stays.some(({ state, placedAt, since }) => placedAt <= entry.at && (state === "unknown" || entry.at <= since)))
        entries.push({ ...entry, events: entry.events.filter(({ id }) => id === node) });
    }
  }
  return entries;
}
