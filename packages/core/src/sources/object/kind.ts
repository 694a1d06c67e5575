import type * as Schema from "effect/Schema";
import type { ProjectValues } from "../../delivery/application/commands.ts";
import type { Command } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";

/** How the objects of one kind are read from the rows, and by which ordinary commands they are changed. `S` is the stored form. */
export interface ObjectKind<S = unknown> {
  readonly kind: string;
  /** The command whose roles say who may change such objects. */
  readonly command: string;
  /** The Schema of the stored form. It tells which values are private. */
  readonly spec: Schema.Top;
  /** The tables whose rows make up its objects. */
  readonly tables: readonly Table<never>[];
  /** The object that a row of one of these tables is a part of. Default: that of the row's id. */
  nameOf?(world: World, noun: string, id: string): string | undefined;
  /** May include names for which `read` finds nothing. */
  names(world: World): readonly string[];
  /** The same for one tenant. Only for the kinds that tenants have. */
  namesIn?(world: World, tenant: string): readonly string[];
  /** What a file would have to declare for nothing to change. States such as "stopped" are no part of it. */
  read(world: World, name: string): S | undefined;
  tenantOf?(spec: S): string | undefined;
  /** The commands are not parsed yet: `spec` is from outside. Absent for the kinds of fleet files, which `ApplyFleet` takes together. */
  declare?(name: string, spec: unknown, options: DeclareOptions): readonly Command[];
  /** Whether declaring what `read` has given would change nothing. A plan then need not try the commands. */
  staysAsRead?(world: World, actor: Identity, name: string, spec: S): boolean;
  /** The name of the object that this declaration renames to `name`, if there is one. */
  formerName?(world: World, actor: Identity, name: string, spec: unknown): string | undefined;
  /** Absent: pruning keeps such objects. */
  remove?(world: World, name: string): readonly Command[];
  /** Events that are only tried, and never written: what later objects of the plan must find taken. */
  reserve?(world: World, spec: S, name: string): readonly DomainEvent[];
}

export interface DeclareOptions {
  readonly world: World;
  readonly actor: Identity;
  /** Deployments under way are rolled back. */
  readonly replace: boolean;
  /** Parts that the spec lacks are removed. */
  readonly prune: boolean;
  readonly values: ProjectValues;
}
