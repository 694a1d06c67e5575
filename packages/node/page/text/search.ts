/** What the search finds. */
import type { Place } from "./place.ts";

export interface Hit {
  /** "Volume", or "Action" for one that belongs to no object. */
  readonly kind: string;
  readonly name: string;
  readonly to: Partial<Place>;
  /** Also searched, and shown beside the name. */
  readonly detail?: string;
  readonly state?: string;
  /** The labels of the buttons on its page. Each is found as "LABEL NAME", and leads to that button. */
  readonly actions?: readonly string[];
  /** The label of a button at `to`, to which the hit itself leads. */
  readonly button?: string;
}
