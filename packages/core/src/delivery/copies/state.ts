/** The fields of a service's row that concern copies. Every service of an application has the same. */
import type { Lifetime, Origin } from "./events.ts";

export interface CopyFields extends Origin {
  readonly application: string;
  readonly lifetime?: Lifetime;
}

/** Only these fields, and only those that say something. */
export const originOf = ({ copyOf, generatedSecrets = [] }: { [Key in keyof Origin]?: Origin[Key] | undefined }): Origin => ({
  ...(copyOf !== undefined && { copyOf }),
  ...(generatedSecrets.length > 0 && { generatedSecrets }),
});

export const lifetimeOf = ({ application, lifetime }: CopyFields): Lifetime | undefined =>
  lifetime?.application === application ? lifetime : undefined;

export const isExpired = (row: CopyFields): boolean => lifetimeOf(row)?.isOver === true;

export const nextLifetimeCheck = (row: CopyFields): number | null => (isExpired(row) ? null : (lifetimeOf(row)?.dueAt ?? null));

export function withOrigin<Row extends CopyFields>(row: Row, origin: Origin): Row {
  const { copyOf: _copyOf, generatedSecrets: _generatedSecrets, ...rest } = row;
  return { ...rest, ...originOf(origin) } as Row;
}

export function withLifetime<Row extends CopyFields>(row: Row, lifetime: Lifetime | null): Row {
  const { lifetime: _lifetime, ...rest } = row;
  return (lifetime === null ? rest : { ...rest, lifetime }) as Row;
}
