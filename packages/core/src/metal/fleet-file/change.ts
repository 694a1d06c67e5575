/** What a fleet's plan does to one object. */
import type { Kind } from "./kinds.ts";

export interface Change {
  readonly kind: Kind;
  readonly name: string;
  /** Null: it is new, or is removed. When both are the same, only the consent is recorded again. */
  readonly before: object | null;
  readonly after: object | null;
}
