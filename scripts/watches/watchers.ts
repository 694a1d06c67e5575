/** Finds the watchers in the sources. A watcher is code that runs when certain tables change: a controller, an operation kind or a condition. */
import { memberOf, walk, type Code, type SourceGraph, type Syntax } from "./source-graph.ts";
import { tableName } from "./table-reads.ts";

export interface Watcher extends Code {
  /** Such as "controller fences", "kind rollout" or "condition node-lost". */
  readonly title: string;
  /** Names of the tables that wake it; "log" if every entry does. */
  readonly watches: readonly string[] | "log";
}

/** By title, the tables that wake the watchers of the registry. Those lists are often computed, so they are not read from the sources. */
export type Registered = ReadonlyMap<string, readonly string[]>;

/** A file without any of these words has no watcher, and need not be parsed. */
export const mayHaveWatcher = (source: string): boolean => /\b(watches|about|steps)( =|[:,])/.test(source);

export function findWatchers(graph: SourceGraph, file: string, registered: Registered): readonly Watcher[] {
  const watchers: Watcher[] = [];
  const addRegistered = (title: string, syntax: Syntax): void => {
    const watches = registered.get(title);
    if (watches !== undefined) watchers.push({ title, file, syntax, watches });
  };
  walk(graph.program(file), (syntax, parent) => {
    if (!["ObjectExpression", "ClassBody", "CallExpression"].includes(syntax.type)) return;
    const has = (member: string): boolean => memberOf(syntax, member) !== undefined;
    // `condition("site-silent", …)` makes a condition of that name.
    const isFactoryCall = syntax.type === "CallExpression" && syntax.callee.name === "condition";
    const nameSyntax: Syntax | undefined = isFactoryCall ? syntax.arguments[0] : memberOf(syntax, "name");
    const name = (): string => (nameSyntax && graph.stringValue({ file, syntax: nameSyntax })) ?? "without a fixed name";

    const list = memberOf(syntax, "watches");
    if (list && (has("start") || has("reconcile"))) {
      const title = `controller ${name()}`;
      watchers.push({ title, file, syntax, watches: registered.get(title) ?? readWatches(graph, { file, syntax: list }) });
    } else if (has("steps")) addRegistered(`kind ${name()}`, syntax);
    else if (isFactoryCall) addRegistered(`condition ${name()}`, syntax);
    // A condition without `check` is the argument of a function that adds one, so the whole call is its code.
    else if (has("about")) addRegistered(`condition ${name()}`, has("check") ? syntax : (parent ?? syntax));
  });
  return watchers;
}

/** A node controller cannot be made without its ports, so its list is read from the source: all strings in it, and all tables that it leads to. */
function readWatches(graph: SourceGraph, list: Code): Watcher["watches"] {
  if (list.syntax.value === "log") return "log";
  const names: string[] = [];
  walk(list.syntax, ({ value }) => void (typeof value === "string" && names.push(value)));
  const reached = new Set([list]);
  for (const code of reached) {
    const table = tableName(graph, code);
    if (table !== undefined) names.push(table);
    else for (const { to } of graph.references(code)) reached.add(to);
  }
  return names;
}
