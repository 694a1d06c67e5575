import type { Noun } from "@aether/core/kernel/noun";
import { makeRegistry, type Registry } from "@aether/core/kernel/registry";
import { registry } from "@aether/core/registry";
import type { SettingRow } from "@aether/core/setting/state";
import type { Stream } from "../world/stream.ts";

/** The rules that ship; or, to see that the digests notice, rules that throw dice while they evolve. */
export function rulesOf(dice: Stream | null): Registry {
  if (dice === null) return registry;
  const nouns = registry.nouns.map((noun) => (noun.name === "setting" ? withDice(noun as Noun<SettingRow>, dice) : noun));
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
  const textOf = (row: unknown): string => JSON.stringify((row as SettingRow).value);
  const indexes = { ending: (row: unknown) => textOf(row).slice(-2).split("") };
  const due = (row: unknown): number | null => (textOf(row).includes("7") ? null : farFutureMs + textOf(row).length);
  return makeRegistry(rules.nouns.map((noun) => (noun.name === "setting" ? { ...noun, indexes, due } : noun)));
}
