/**
 * How a noun says what its commands and events are: one Schema each, compiled at its first use. Commands are parsed at the edge, where a
 * fault becomes the rejection `invalid` that names every field that is wrong; inside there is nothing left to check.
 */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import * as SchemaAST from "effect/SchemaAST";
import * as SchemaIssue from "effect/SchemaIssue";
import {
  InvalidCommand,
  reject,
  type Command,
  type CommandType,
  type Decide,
  type DecideContext,
  type DecideInSteps,
  type Decision,
  type Rejection,
} from "./command.ts";
import type { DomainEvent, FieldSummary, Role } from "./event.ts";
import { Timestamp, truncated, Version } from "./fields.ts";
import type { EventType } from "./noun.ts";
import { finish } from "./steps.ts";
import type { World } from "./world.ts";

type Fields = Readonly<Record<string, Schema.Codec<unknown, unknown>>>;
type PayloadOf<F extends Fields> = Schema.Struct<F>["Type"];

/** The event of a definition, or the discriminated union of the events of several. */
export type EventOf<D extends { readonly Type: DomainEvent }> = D["Type"];

/** With `ifVersion`, a command is refused unless its thing has that version. */
type IfVersion = { readonly ifVersion?: number | undefined };
type TypedCommand<F extends Fields, T extends string> = { readonly type: T; readonly id: string } & IfVersion & PayloadOf<F>;
type TypedEvent<F extends Fields, T extends string> = {
  readonly type: T;
  readonly v: number;
  readonly id: string;
} & PayloadOf<F>;

const strict = { errors: "all", onExcessProperty: "error" } as const;
const describe = SchemaIssue.makeFormatterStandardSchemaV1();
const faultsMax = 8;

/** One line per fault: `field "x": expected …`. Never the value itself, which may be a secret. */
export function formatIssues(issue: SchemaIssue.Issue): readonly string[] {
  const faults = describe(issue).issues.map(({ path, message }) => {
    const field = (path ?? []).map((part) => String(typeof part === "object" ? part.key : part)).join(".");
    const named = field === "" ? "the whole" : `field "${field}"`;
    if (message === "Missing key") return `${named} is missing`;
    if (message === "Expected no excess property") return `${named} is not known`;
    return `${named}: ${message[0]?.toLowerCase()}${message.slice(1)}`;
  });
  return [...new Set(faults)];
}

interface CommandDeclaration<F extends Fields, T extends string> {
  readonly type: T;
  readonly roles: readonly Role[];
  /** Without it a tenant's people may not send the command. `own`: they may, for their tenant's things. */
  readonly tenants?: "own";
  /** The Schema of the thing's id. */
  readonly id: Schema.Codec<string, string>;
  /** All fields other than `type`, `id` and `ifVersion`. */
  readonly fields: F;
}

/** The type, parser and constructor of one command. It knows no rule, so a client can import it alone. */
export interface DefinedCommand<F extends Fields, T extends string = string> {
  readonly type: T;
  readonly roles: readonly Role[];
  /** For `typeof DrainNode.Type` only: it has no value. */
  readonly Type: TypedCommand<F, T>;
  readonly parse: (input: unknown) => TypedCommand<F, T> | Rejection;
  /** Truncates the fields declared as `diagnostic`, then runs the parser. Throws {@link InvalidCommand} on a fault. */
  readonly of: (id: string, fields: PayloadOf<F> & IfVersion) => TypedCommand<F, T>;
  /**
   * Builds the command without parsing it. Use it for a caller's input, which is parsed later, so that a fault is a refusal and not a
   * throw.
   */
  readonly unparsed: (id: string, fields: PayloadOf<F> & IfVersion) => Command;
  /** The command with its rule, as a noun lists it. */
  readonly decidedBy: (decide: (world: World, command: TypedCommand<F, T>, context: DecideContext) => Decision) => CommandType;
  readonly decidedInSteps: (decide: DecideInSteps<TypedCommand<F, T>>) => CommandType;
}

export function defineCommand<const F extends Fields, const T extends string>(o: CommandDeclaration<F, T>): DefinedCommand<F, T>;
export function defineCommand(o: CommandDeclaration<Fields, string>): Omit<DefinedCommand<Fields>, "Type"> {
  const { type, roles, fields } = o;
  const decode = decoderOf(() =>
    Schema.Struct({ type: Schema.Literal(type), id: o.id, ifVersion: Schema.optional(Version), ...fields }),
  );
  const refusal = (issue: SchemaIssue.Issue): Rejection => {
    const faults = formatIssues(issue);
    const known = ["id", "ifVersion", ...Object.keys(fields)].join(", ");
    const more = faults.length > faultsMax ? `; and ${faults.length - faultsMax} more` : "";
    return reject("invalid", `${type}: ${faults.slice(0, faultsMax).join("; ")}${more}`, `its fields are ${known}`);
  };
  const parse = (input: unknown): Command | Rejection => {
    const result = decode(input);
    return Result.isSuccess(result) ? result.success : refusal(result.failure.issue);
  };
  const of = (id: string, given: object): Command => {
    const input: Record<string, unknown> = { type, id };
    for (const [name, value] of Object.entries(given)) input[name] = truncated(fields[name], value);
    const result = decode(input);
    if (Result.isSuccess(result)) return result.success;
    throw new InvalidCommand(refusal(result.failure.issue));
  };
  const unparsed = (id: string, given: object): Command => ({ type, id, ...given });
  const decidedBy = (decide: Decide<Command>): CommandType => ({
    type,
    roles,
    tenants: o.tenants,
    fields: summariseFields(fields),
    parse,
    decide,
  });
  const decidedInSteps = (decideInSteps: DecideInSteps<Command>): CommandType => ({
    ...decidedBy((world, command, context) => finish(decideInSteps(world, command, context))),
    decideInSteps,
  });
  return { type, roles, parse, of, unparsed, decidedBy, decidedInSteps };
}

/** An event type that can also make its events: type, version and id come first, then the payload in the caller's order. */
export interface DefinedEvent<F extends Fields, T extends string = string> extends EventType {
  readonly type: T;
  /** For `typeof NodeJoined.Type` and {@link EventOf} only: it has no value. */
  readonly Type: TypedEvent<F, T>;
  readonly of: (id: string, payload: PayloadOf<F>) => TypedEvent<F, T>;
}

/** `of` trusts decide; `parse` is for events from outside, and throws on any that is not exactly this. */
export function defineEvent<const F extends Fields, const T extends string = string>(o: {
  readonly type: T;
  /** 1, until the event's form changes and it gets an `upcast`. */
  readonly v?: number;
  /** Of an event that the previous release cannot read: the feature level from which it may be written. */
  readonly level?: number;
  readonly fields: F;
  /** The event's earlier name, which old logs hold. It is read, and never written. */
  readonly formerly?: string;
  readonly upcast?: EventType["upcast"];
}): DefinedEvent<F, T> {
  const { type, v = 1, level = 1 } = o;
  const decode = decoderOf(
    () =>
      Schema.Struct({ type: typeField(o), v: Schema.Literal(v), id: Schema.String, ...o.fields }) as Schema.Codec<
        DomainEvent,
        unknown
      >,
  );
  let payloadSchema: Schema.Top | undefined;
  return {
    type,
    v,
    level,
    fields: summariseFields(o.fields),
    payload: () => (payloadSchema ??= Schema.Struct(o.fields)),
    formerly: o.formerly,
    Type: undefined as never,
    upcast: o.upcast ?? {},
    parse: (input) => {
      const result = decode(input);
      if (Result.isSuccess(result)) return result.success;
      throw new Error(`not a ${type} v${v}: ${formatIssues(result.failure.issue).join("; ")}`);
    },
    of: (id, payload) => ({ type, v, id, ...payload }),
  };
}

/** Builds the Schema at the first input: a process declares every command and event, and parses few of them. */
function decoderOf<T>(buildSchema: () => Schema.Codec<T, unknown>): (input: unknown) => Result.Result<T, Schema.SchemaError> {
  let decode: ReturnType<typeof decoderOf<T>> | undefined;
  return (input) => (decode ??= Schema.decodeUnknownResult(buildSchema(), strict))(input);
}

const typeField = ({ type, formerly }: { readonly type: string; readonly formerly?: string }) =>
  formerly === undefined ? Schema.Literal(type) : Schema.Literals([type, formerly]);

const summariseFields = (fields: Fields): readonly FieldSummary[] =>
  Object.entries(fields).map(([name, field]) => ({
    name,
    isOptional: SchemaAST.isOptional(field.ast),
    isTime: field === Timestamp,
  }));
