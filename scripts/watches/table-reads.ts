/** Finds the tables that a piece of code can read: those that it names, itself or in any declaration that it leads to. */
import { memberOf, type Code, type Declaration, type SourceGraph } from "./source-graph.ts";

/** Callers that use so little of a function's result that its reads do not count for them. */
export interface NarrowCall {
  readonly callers: readonly string[];
  readonly callee: string;
  /** The tables that count all the same. */
  readonly reads: readonly string[];
  readonly because: string;
}

export interface Search {
  readonly narrowCalls: readonly NarrowCall[];
  /** Names of declarations that are not entered. */
  readonly skipped: readonly string[];
}

/** For each table's name, the shortest chain of declarations that leads to a read. It is empty if the code itself reads the table. */
export type Reads = ReadonlyMap<string, readonly Declaration[]>;

export function findReads(graph: SourceGraph, code: Code, { narrowCalls, skipped }: Search): Reads {
  const reads = new Map<string, readonly Declaration[]>();
  const visited = new Set([code.syntax]);
  const chains: (readonly Declaration[])[] = [[]];
  for (const chain of chains) {
    const caller = chain.at(-1);
    const record = (table: string): void => void reads.set(table, reads.get(table) ?? chain);
    for (const { to, member } of graph.references(caller ?? code)) {
      // A name alone, as in `changedIds(wakeup, agents.name)`, gives no access to rows or code.
      if (member === "name") continue;
      const table = tableName(graph, to);
      const narrow = narrowCalls.find(({ callers, callee }) => callee === to.name && callers.includes(caller?.name ?? ""));
      if (table !== undefined) record(table);
      else if (narrow !== undefined) narrow.reads.forEach(record);
      else if (!visited.has(to.syntax) && !skipped.includes(to.name)) {
        visited.add(to.syntax);
        chains.push([...chain, to]);
      }
    }
  }
  return reads;
}

/** The noun's name, if the declaration has the form `const agents: Table<…> = { name: "agent" }`. */
export function tableName(graph: SourceGraph, { file, syntax }: Code): string | undefined {
  if (syntax.id?.typeAnnotation?.typeAnnotation.typeName?.name !== "Table" || !syntax.init) return undefined;
  const name = memberOf(syntax.init, "name");
  return name && graph.stringValue({ file, syntax: name });
}
