/** What the API says of copies. */
import * as Schema from "effect/Schema";
import { Count } from "../../kernel/route-shapes.ts";

const Text = Schema.String;
const Texts = Schema.Array(Text);

const Question = Schema.Struct({ key: Text, text: Text, hint: Text });
export type Question = typeof Question.Type;

export const CopyPlan = Schema.Struct({
  /** The deployment is refused unless its `confirm` has each `key`. Those that it names are left out. Absent if there are none. */
  questions: Schema.optionalKey(Schema.Array(Question)),
  /** When the preview ends, and what is deleted then. `volumes` are SERVICE/VOLUME, or the name of an application's volume. */
  lifetime: Schema.optionalKey(Schema.Struct({ spanMs: Count, until: Count, volumes: Texts, secrets: Texts })),
});
export type CopyPlan = typeof CopyPlan.Type;

export const copyShownFields = {
  /** The blueprint's own name, where the application has another. */
  copyOf: Schema.optionalKey(Text),
  /** When the application is removed with its volumes, unless it is deployed again. */
  expiresAt: Schema.optionalKey(Count),
};
