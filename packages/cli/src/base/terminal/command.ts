/**
 * A command is data: parsing, help and completions are all made from it, and its code is loaded only when it runs.
 */
import type { NameKind } from "@aether/core/internal/workloads/names/words";
import type { Shell } from "./shell.ts";

export type FlagKind = "switch" | "text" | "integer" | "duration";

/** What a shell may offer for a value: these words, "file", or a kind of name that a domain completes, such as "node". */
export type Completion = string | readonly string[];

/** The names of a kind that exist. `typed` is the beginning of the name, and may narrow the request. */
export type Complete = (kind: string, typed: string, call: Invocation, shell: Shell) => Promise<readonly string[]>;

/** A place in the value of an argument or flag where a name such as `shop/db` stands. The command gets the id there. */
export interface NameSlot {
  /** Tried in this order. */
  readonly kinds: readonly NameKind[];
  /** A global pattern that matches each name in the value. Default: the whole value. */
  readonly within?: RegExp;
  /** The value agrees to what a plan says of volumes, of which some may not exist yet. */
  readonly isConsent?: true;
  /** A full name that matches nothing is left as it is, because it may be a local folder and file. */
  readonly mayBePath?: true;
}

/** What was typed for an argument or flag that takes names. */
export interface NamedValue {
  readonly name: string;
  readonly slots: readonly NameSlot[];
  readonly texts: readonly string[];
}

/** All that a domain adds to the command line. */
export interface Domain {
  readonly heading: string;
  readonly groups: readonly Group[];
  readonly commands: readonly CommandSpec[];
  readonly completion?: { readonly kinds: readonly string[]; readonly load: () => Promise<{ readonly complete: Complete }> };
}

export interface Flag {
  readonly name: string;
  readonly short?: string;
  readonly kind: FlagKind;
  /** What stands for the value in help, "FILE". */
  readonly placeholder?: string;
  readonly about: string;
  readonly required?: boolean;
  /** Whether it may be given several times. Only flags of the kind "text" may. */
  readonly many?: boolean;
  readonly completion?: Completion;
  /** Default: the whole value is a name, if its completion is "workload", "app" or "volume". */
  readonly names?: readonly NameSlot[];
}

export interface Argument {
  readonly name: string;
  readonly about: string;
  readonly optional?: boolean;
  /** The last argument may take all remaining words. */
  readonly many?: boolean;
  readonly completion?: Completion;
  /** Default: the whole value is a name, if its completion is "workload", "app" or "volume". */
  readonly names?: readonly NameSlot[];
}

export interface Example {
  readonly line: string;
  readonly about: string;
}

export type OutputFormat = "table" | "wide" | "json";

export interface CommandSpec {
  /** ["cluster", "status"]. */
  readonly path: readonly string[];
  /** The heading of its domain, under which help lists it. */
  readonly heading?: string;
  /** One line, without a full stop. */
  readonly summary: string;
  /** Further lines of help. */
  readonly about?: string;
  readonly examples: readonly Example[];
  readonly args: readonly Argument[];
  readonly flags: readonly Flag[];
  readonly outputs: readonly OutputFormat[];
  /** For a list without a column of findings: the nouns or rules whose findings are printed below its table. */
  readonly findingsOf?: readonly string[];
  /** Not listed in help and completions. */
  readonly hidden?: boolean;
  readonly load: () => Promise<{ readonly run: Run }>;
}

/** Resolves with the exit code; expected failures are thrown as Failure. */
export type Run = (call: Invocation, shell: Shell) => Promise<number>;

/** A parsed command line. The getters throw on a name that the command does not declare: that is a defect, not a usage error. */
export interface Invocation {
  readonly command: CommandSpec;
  readonly output: OutputFormat;
  readonly args: Readonly<Record<string, string | undefined>>;
  /** The arguments before their names became ids. Absent if they had none. */
  readonly typedArgs?: Readonly<Record<string, string | undefined>>;
  /** The full name of each id that a typed name has become. */
  readonly fullNames?: ReadonlyMap<string, string>;
  text(flag: string): string | undefined;
  /** All values of a flag or argument that may be given many times, in their order. */
  texts(flag: string): readonly string[];
  integer(flag: string): number | undefined;
  /** Milliseconds. */
  duration(flag: string): number | undefined;
  switched(flag: string): boolean;
  /** An argument that the command requires. */
  arg(name: string): string;
}

/** A group of commands, "cluster". */
export interface Group {
  readonly path: readonly string[];
  readonly heading?: string;
  readonly summary: string;
  /** Commands of other groups that people look for here. Help shows them first. */
  readonly firstExamples?: readonly Example[];
  /** Says what its own commands are for, in contrast to those. */
  readonly commandsTitle?: string;
}

/** The same command under a second path. Its code sees the first one. */
export function withSecondPath(path: readonly string[], command: CommandSpec): CommandSpec {
  const first = ["aether", ...command.path].join(" ");
  const second = ["aether", ...path].join(" ");
  return {
    ...command,
    path,
    about: `It is the same as \`${first}\`.`,
    examples: command.examples.map(({ line, about }) => ({ line: line.replace(first, second), about })),
    load: async () => {
      const { run } = await command.load();
      return { run: (call, shell) => run({ ...call, command }, shell) };
    },
  };
}

const slotsByCompletion = new Map<Completion | undefined, readonly NameSlot[]>([
  ["workload", [{ kinds: ["workload"] }]],
  ["app", [{ kinds: ["app"] }]],
  ["volume", [{ kinds: ["volume"] }]],
]);

export const nameSlotsOf = ({ names, completion }: Argument | Flag): readonly NameSlot[] =>
  names ?? slotsByCompletion.get(completion) ?? [];

export function namedValues(call: Invocation): readonly NamedValue[] {
  const { args, flags } = call.command;
  const textsOf = (declared: Argument | Flag): readonly (string | undefined)[] => {
    if (declared.many === true) return call.texts(declared.name);
    return ["kind" in declared ? call.text(declared.name) : call.args[declared.name]];
  };
  return [...args, ...flags].flatMap((declared) => {
    const slots = nameSlotsOf(declared);
    const texts = slots.length === 0 ? [] : textsOf(declared).filter((text) => text !== undefined);
    return texts.length === 0 ? [] : { name: declared.name, slots, texts };
  });
}

/** A required argument in the person's own words, for a question or a result. */
export const typedArgument = (call: Invocation, name: string): string => call.typedArgs?.[name] ?? call.arg(name);

/** The name under which messages and hints show an id that came from the command line. */
export const nameFor = (call: Invocation, id: string): string => call.fullNames?.get(id) ?? id;

/** "FILE", "[NAME]" or "FILE...". */
export function formatArgument({ name, optional, many }: Argument): string {
  const word = `${name.toUpperCase()}${many === true ? "..." : ""}`;
  return optional === true ? `[${word}]` : word;
}

/** Flags that every command takes. */
export const globalFlags: readonly Flag[] = [
  {
    name: "output",
    short: "o",
    kind: "text",
    placeholder: "FORMAT",
    about: "table, wide or json",
    completion: ["table", "wide", "json"],
  },
  {
    name: "context",
    kind: "text",
    placeholder: "NAME",
    about: "which cluster (or AETHER_CONTEXT); 'shop-*' reads from many",
    completion: "context",
  },
  { name: "endpoint", kind: "text", placeholder: "HOST:PORT", about: "ask this member instead of the context's" },
  { name: "no-color", kind: "switch", about: "plain text (or NO_COLOR)" },
  { name: "help", short: "h", kind: "switch", about: "this text" },
];
