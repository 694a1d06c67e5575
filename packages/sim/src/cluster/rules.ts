import { agents } from "@aether/core/internal/cluster/agent/state";
import { reject } from "@aether/core/internal/kernel/command";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { makeRegistry, type Registry } from "@aether/core/internal/kernel/registry";
import { registry } from "@aether/core/internal/registry";
import type { SettingRow } from "@aether/core/internal/cluster/setting/state";
import { job, jobs, PlaceJob } from "@aether/node/internal/cluster/agent-sessions/testing/job-noun";
import type { Stream } from "../world/stream.ts";

/** The product's registry of nouns. With `dice`, settings evolve nondeterministically, to prove that the state digests detect it. */
export function buildRegistry(dice: Stream | null, rules = registry): Registry {
  if (dice === null) return rules;
  const nouns = rules.nouns.map((noun) => (noun.name === "setting" ? withDice(noun as Noun<SettingRow>, dice) : noun));
  return makeRegistry(nouns as Noun[]);
}

function withDice(noun: Noun<SettingRow>, dice: Stream): Noun<SettingRow> {
  return {
    ...noun,
    evolve: (row, event, context) => {
      const next = noun.evolve(row, event, context);
      return next === undefined || !dice.chance(0.01) ? next : { ...next, description: String(dice.next()) };
    },
  };
}

/** Later than any run ends: no controller is woken. */
const farFutureMs = Date.UTC(2200, 0);

/** Gives settings an index and due times, which the product's have not: they are the rows that change most, and that restores replace. */
export function withIndexedSettings(rules: Registry): Registry {
  const formatValue = (row: unknown): string => JSON.stringify((row as SettingRow).value);
  const indexes = { ending: (row: unknown) => formatValue(row).slice(-2).split("") };
  const due = (row: unknown): number | null => (formatValue(row).includes("7") ? null : farFutureMs + formatValue(row).length);
  return makeRegistry(rules.nouns.map((noun) => (noun.name === "setting" ? { ...noun, indexes, due } : noun)));
}

export const isSingleton = (name: string): boolean => name.includes("singleton");

/** A singleton leaves only an agent that is lost. The entry decides that: what the operator read before may be outdated. */
const jobCommands = job.commands.map((rule) =>
  rule.type === PlaceJob.type
    ? PlaceJob.decidedBy((world, command, context) => {
        const holder = world.get(agents, world.get(jobs, command.id)?.row.node ?? "");
        const isHeld = isSingleton(command.id) && holder !== undefined && holder.row.contact !== "lost";
        return isHeld ? reject("conflict", `${holder.id} may still run it`) : rule.decide(world, command, context);
      })
    : rule,
);

/** For runs with agents. */
export const rulesWithJobs = makeRegistry([...registry.nouns, { ...job, commands: jobCommands }]);
