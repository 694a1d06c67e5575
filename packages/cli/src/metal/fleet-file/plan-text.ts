/** A plan's changes, key by key. */
import { kinds, objectText } from "@aether/core/internal/metal/fleet-file/kinds";
import type { Change } from "@aether/core/internal/metal/fleet-file/change";
import { flattenSpec } from "@aether/core/internal/metal/fleet-file/write";
import { printable } from "../../base/terminal/printable.ts";

export interface ShownChange {
  readonly noun: string;
  readonly name: string;
  /** `consent`: it stays as it is, and its automatic approval is recorded as yours. */
  readonly action: "add" | "change" | "remove" | "consent";
  /** Values are TOML. Of a new object, the keys that do not have their default. */
  readonly keys: readonly { readonly key: string; readonly before: string | null; readonly after: string | null }[];
}

export function shownChange({ kind, name, before, after }: Change): ShownChange {
  const { noun } = kinds[kind];
  if (after === null) return { noun, name, action: "remove", keys: [] };
  const was = before === null ? new Map<string, string>() : flattenSpec(kind, before, true);
  const will = flattenSpec(kind, after, before !== null);
  const all = [...new Set([...will.keys(), ...was.keys()])];
  const keys = all
    .map((key) => ({ key, before: was.get(key) ?? null, after: will.get(key) ?? null }))
    .filter((each) => each.before !== each.after)
    // An empty table that gains a key is told by that key.
    .filter((each) => (each.before ?? each.after) !== "{}" || !all.some((key) => key.startsWith(`${each.key}.`)));
  if (before === null) return { noun, name, action: "add", keys };
  return { noun, name, action: keys.length === 0 ? "consent" : "change", keys };
}

const signs = { add: "+", change: "~", remove: "-", consent: "~" } as const;

export const planText = (changes: readonly Change[]): string =>
  changes
    .flatMap((change) => {
      const { action, keys } = shownChange(change);
      const title = `${signs[action]} ${objectText(change.kind, change.name)}`;
      if (action === "consent") return [`${title}: its automatic approval is recorded as yours`];
      const lines = keys.map(({ key, before, after }) =>
        action === "add" ? `${key} = ${after}` : `${key}: ${before ?? "(none)"} -> ${after ?? "(none)"}`,
      );
      return [title, ...lines.map((line) => `    ${line}`)];
    })
    .map((line) => `${printable(line)}\n`)
    .join("");
