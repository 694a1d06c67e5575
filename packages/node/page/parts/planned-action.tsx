/** An action whose dialog first reads a plan. What is carried out is the plan that the person has seen. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { failure } from "../data/api.ts";
import { useOnce } from "../data/use-once.ts";
import { Action, type ActionProps, type Running } from "./action.tsx";
import { Loaded } from "./basics.tsx";

interface Planning<Plan> {
  readonly read: () => Promise<Plan>;
  readonly children: (plan: Plan) => ComponentChildren;
}

interface Props<Plan>
  extends Planning<Plan>, Pick<ActionProps, "label" | "question" | "command" | "path" | "method" | "kind" | "done"> {
  readonly apply: (plan: Plan, running: Running) => Promise<unknown>;
}

export function PlannedAction<Plan>({ read, apply, children, ...action }: Props<Plan>) {
  const seen = useRef<Plan | undefined>(undefined);
  const run = async (_answers: unknown, running: Running): Promise<void> => {
    if (seen.current === undefined) throw failure("there is no plan to agree to", "wait until the dialog shows one");
    await apply(seen.current, running);
  };
  return (
    <Action kind="danger" {...action} wide run={run}>
      <ShownPlan read={read} seen={seen}>
        {children}
      </ShownPlan>
    </Action>
  );
}

function ShownPlan<Plan>({ read, seen, children }: Planning<Plan> & { readonly seen: { current: Plan | undefined } }) {
  const plan = useOnce(read);
  useLayoutEffect(() => void (seen.current = plan.value));
  return <Loaded read={plan}>{children}</Loaded>;
}

export const PlanLines = ({ lines }: { readonly lines: readonly string[] }) => (
  <ul aria-label="Plan">{lines.map((line) => line !== "" && <li>{line}</li>)}</ul>
);
