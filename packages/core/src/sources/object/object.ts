/** An object is what one file, or one table of a file, declares (docs/internals/sources.md). */
import * as Schema from "effect/Schema";
import { matching } from "../../kernel/fields.ts";
import { privateField } from "../../kernel/private-fields.ts";

export const KindName = matching(/^[a-z][a-z-]{0,31}$/, "a kind of object, such as workload");
export const ObjectName = matching(/^[A-Za-z0-9][\w.-]{0,127}$/, "the name of an object");
export const ObjectId = matching(/^[a-z][a-z-]{0,31}\/[A-Za-z0-9][\w.-]{0,127}$/, "KIND/NAME, such as workload/web");

export interface Named {
  readonly kind: string;
  readonly name: string;
}

/** The spec of an object of any kind. */
export const AnySpec = privateField("objectSpec", Schema.Unknown);

/** `spec` is in the stored form, and the command of its kind parses it. Without one the object is listed, and stays as it is. */
export const DeclaredObject = Schema.Struct({ kind: KindName, name: ObjectName, spec: Schema.optionalKey(AnySpec) });
export type DeclaredObject = typeof DeclaredObject.Type;

export const idOf = ({ kind, name }: Named): string => `${kind}/${name}`;
export const parseId = (id: string): Named => ({ kind: id.slice(0, id.indexOf("/")), name: id.slice(id.indexOf("/") + 1) });
/** "workload web". */
export const objectText = ({ kind, name }: Named): string => `${kind} ${name}`;
