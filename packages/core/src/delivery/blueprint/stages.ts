/** `[stages.NAME]` holds what differs in one stage. It is laid over the rest of the blueprint before anything is read. */
import type { Path } from "../../config/toml/positions.ts";
import { nearest } from "../../kernel/nearest.ts";
import { isTable } from "../../config/toml/file.ts";
import { findOtherSpelling } from "../../workloads/file/count-key.ts";
import type { SpecFault } from "../../workloads/spec/fault.ts";

type Table = Record<string, unknown>;

export interface Staged {
  readonly tree: Table;
  readonly faults: readonly SpecFault[];
  /** Where the stage would have written a key of `tree`. */
  readonly placeOf: (path: Path) => Path | undefined;
}

export function applyStage({ stages = {}, ...tree }: Table, stage: string | undefined): Staged {
  const without = (...faults: SpecFault[]): Staged => ({ tree, faults, placeOf: () => undefined });
  if (!isTable(stages) || !Object.values(stages).every(isTable))
    return without({ path: ["stages"], message: "stages must be tables", hint: "for example: [stages.production]" });
  if (stage === undefined) return without();
  const chosen = Object.hasOwn(stages, stage) ? stages[stage] : undefined;
  if (!isTable(chosen)) {
    const known = Object.keys(stages);
    const hint = known.length === 0 ? `add [stages.${stage}], or leave --stage out` : `it has ${known.join(", ")}`;
    return without({ path: ["stages"], message: `the blueprint has no stage ${stage}`, hint });
  }
  const { services: _services, jobs: _jobs, ...rest } = chosen;
  const path = ["stages", stage];
  const staged = laid(tree, rest) as Table;
  const faults: SpecFault[] = [];
  const namesByList = new Map<unknown, readonly string[]>();
  for (const [list, noun] of Object.entries({ services: "service", jobs: "job" })) {
    const overrides = chosen[list] ?? {};
    if (!isTable(overrides) || !Object.values(overrides).every(isTable)) {
      const hint = `write [stages.${stage}.${list}.NAME] for each ${noun}`;
      return without({ path: [...path, list], message: `a stage's ${list} must be tables`, hint });
    }
    const entries: readonly unknown[] = Array.isArray(tree[list]) ? tree[list] : [];
    const names = entries.map((each) => (isTable(each) && typeof each["name"] === "string" ? each["name"] : ""));
    namesByList.set(list, names);
    for (const name of Object.keys(overrides).filter((each) => !names.includes(each))) {
      const hint =
        names.length === 0 ? `add it below [[${list}]]` : `did you mean ${nearest(name, names) ?? names.join(" or ")}?`;
      faults.push({ path: [...path, list, name], message: `there is no ${noun} ${name}`, hint });
    }
    if (entries.length > 0)
      staged[list] = entries.map((each, at) =>
        Object.hasOwn(overrides, names[at] ?? "") ? overridePart(each, overrides[names[at] ?? ""]) : each,
      );
  }
  return {
    tree: staged,
    faults,
    placeOf: ([first = "", at, ...inner]) =>
      namesByList.has(first) && typeof at === "number"
        ? [...path, first, namesByList.get(first)?.[at] ?? "", ...inner]
        : [...path, first, ...(at === undefined ? [] : [at]), ...inner],
  };
}

/** A stage's `replicas` also replaces the `instances` of a service or job, and the other way round. */
function overridePart(part: unknown, override: unknown): unknown {
  if (!isTable(part) || !isTable(override)) return laid(part, override);
  const replaced = new Set<unknown>(Object.keys(override).map(findOtherSpelling));
  return laid(Object.fromEntries(Object.entries(part).filter(([key]) => !replaced.has(key))), override);
}

/** Tables merge key by key. Anything else, a list too, is replaced. */
export function laid(under: unknown, over: unknown): unknown {
  if (!isTable(under) || !isTable(over)) return over ?? under;
  const keys = new Set([...Object.keys(under), ...Object.keys(over)]);
  const own = (table: Table, key: string): unknown => (Object.hasOwn(table, key) ? table[key] : undefined);
  return Object.fromEntries([...keys].map((key) => [key, laid(own(under, key), own(over, key))]));
}
