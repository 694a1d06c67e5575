/** What stands between a person and a change. */
import type { ComponentChildren } from "preact";
import { isPast, state } from "../data/state.ts";
import { Field } from "./form.tsx";

/** For an action that destroys data, as the command asks for the name too. */
export const TypedName = ({ name }: { readonly name: string }) => (
  <Field label={`Type ${name} to confirm`} name="confirmation" pattern={name.replaceAll(".", "\\.")} required />
);

/** The buttons of a table's row. For those who get none it is empty, so the table leaves the column out. */
export const rowTools = (tools: ComponentChildren): ComponentChildren =>
  state.session?.role === "operator" && !isPast() && tools && <div class="tools">{tools}</div>;
