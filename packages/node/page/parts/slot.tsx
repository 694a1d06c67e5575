/** A place in one view where the others draw. */
import { h, type FunctionComponent } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { availableViews, type Slots } from "../data/views.ts";
import type { Children } from "./basics.tsx";

export const Slot = <Name extends keyof Slots>({ name, of }: { readonly name: Name; readonly of: Slots[Name] }) => (
  <>
    {availableViews().map(([owner, { slots }]) => {
      const Part = slots?.[name] as FunctionComponent<object> | undefined;
      return Part && <Isolated key={owner}>{h(Part, of)}</Isolated>;
    })}
  </>
);

/** A part that fails must not take its host's view with it. */
function Isolated({ children }: Children) {
  const [error] = useErrorBoundary(reportError) as [unknown, unknown];
  return error === undefined ? <>{children}</> : null;
}
