/** The blueprint format of the original Aether: `id`, `[[slices]]` and times in fixed units. It is translated to today's form, key by key. */
import type { Path } from "../../config/toml/positions.ts";
import { isTable } from "../../config/toml/file.ts";
import type { SpecFault } from "../../workloads/spec/fault.ts";

type Table = Record<string, unknown>;

export interface Translated {
  readonly tree: Table;
  /** Their paths are those of the file as written. */
  readonly faults: readonly SpecFault[];
  readonly warnings: readonly string[];
  /**
   * The positions in `services` that were written as slices with a GROUP:NAME:VERSION. Each gets a port, so that instances can share a node.
   */
  readonly slices?: ReadonlySet<number>;
  /** Where a key of `tree` stands in the file. */
  readonly placeOf: (path: Path) => Path;
}

/** GROUP:NAME:VERSION, as in Maven. It captures the name and the version. */
const coordinates = /^[\w.-]+:([\w.-]+):([\w.+~-]+)$/;
const nameOf = (artifactId: string): string => artifactId.toLowerCase().replaceAll(/[._]+/g, "-");

export function translate(written: Table): Translated {
  const translator = new Translator();
  const { faults, warnings, slices, placeOf } = translator;
  return { tree: translator.top(written), faults, warnings, slices, placeOf };
}

class Translator {
  readonly faults: SpecFault[] = [];
  readonly warnings: string[] = [];
  readonly slices = new Set<number>();
  /** Where each moved key stands in the file, by its path after the translation. */
  readonly #places = new Map<string, Path>();

  readonly placeOf = (path: Path): Path => {
    for (let length = path.length; length > 0; length--) {
      const place = this.#places.get(path.slice(0, length).join("."));
      if (place !== undefined) return [...place, ...path.slice(length)];
    }
    return path;
  };

  top({ security, ...tree }: Table): Table {
    if (security !== undefined) this.warnings.push("[security] has no effect: a service checks its callers itself");
    if (tree["id"] !== undefined) {
      const [, artifactId, version] = (typeof tree["id"] === "string" && coordinates.exec(tree["id"])) || [];
      if (artifactId === undefined)
        this.#fault(["id"], "id must be GROUP:NAME:VERSION", 'for example: id = "org.example:shop:1.0.0"');
      this.#move(tree, [], "id", "name", () => nameOf(artifactId ?? "id"));
      if (version !== undefined) tree["version"] ??= version;
    }
    this.#move(tree, [], "slices", "services", (slices) =>
      Array.isArray(slices) ? slices.map((slice, at) => (isTable(slice) ? this.#slice({ ...slice }, at) : slice)) : slices,
    );
    if (isTable(tree["deployment"])) tree["deployment"] = this.#deployment({ ...tree["deployment"] });
    return tree;
  }

  #slice(slice: Table, at: number): Table {
    const [, artifactId, version] = (typeof slice["artifact"] === "string" && coordinates.exec(slice["artifact"])) || [];
    if (artifactId !== undefined) {
      slice["artifact"] = `${artifactId}:${version}`;
      if (slice["name"] === undefined) this.#places.set(`services.${at}.name`, ["slices", at, "artifact"]);
      slice["name"] ??= nameOf(artifactId);
      this.slices.add(at);
    }
    this.#move(slice, ["services", at], "minAvailable", "min_available");
    return slice;
  }

  #deployment({ schema_required: schema, ...table }: Table): Table {
    const path = ["deployment"];
    if (schema !== undefined)
      this.warnings.push("schema_required has no effect: write the migration below [[jobs]], with before");
    this.#move(table, path, "max_latency_ms", "max_latency", timeIn(1));
    this.#move(table, path, "drain_timeout_ms", "drain_timeout", timeIn(1));
    const { canary } = table;
    // Only a `canary` table that holds nothing but `stages` is translated. Any other is left for the reader to refuse.
    if (!isTable(canary) || Object.keys(canary).join() !== "stages") return table;
    this.#move(table, path, "canary", "steps", () => canary["stages"]);
    this.#places.set("deployment.steps", [...path, "canary", "stages"]);
    if (!Array.isArray(table["steps"])) return table;
    table["steps"] = table["steps"].map((stage: unknown, at) => {
      if (!isTable(stage)) return stage;
      const step = { ...stage };
      this.#move(step, [...path, "steps", at], "traffic_percent", "percent");
      this.#move(step, [...path, "steps", at], "observation_minutes", "observe", timeIn(60_000));
      return step;
    });
    return table;
  }

  /**
   * Renames the key `from` of `table` to `to`, converts its value, and remembers where it stood. `path` is the table's after the
   * translation.
   */
  #move(table: Table, path: Path, from: string, to: string, convert = (value: unknown) => value): void {
    if (table[from] === undefined) return;
    const place = [...this.placeOf(path), from];
    if (table[to] === undefined) {
      this.#places.set([...path, to].join("."), place);
      table[to] = convert(table[from]);
    } else this.#fault(place, `${to} is given as well`, "write only one of the two");
    delete table[from];
  }

  #fault(path: Path, message: string, hint: string): void {
    this.faults.push({ path, message, hint });
  }
}

/** Makes a converter from a number of this unit to a duration such as "1500ms". Anything else is left for the reader to judge. */
const timeIn =
  (unitMs: number) =>
  (value: unknown): unknown =>
    typeof value === "number" ? `${Math.round(value * unitMs)}ms` : value;
