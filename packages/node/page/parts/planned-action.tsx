/**
 * An action whose dialog shows a plan. The plan follows the cluster, and what is carried out is the plan that the person has seen: if its
 * terms change while the dialog is open, they must say that they have read the new one.
 */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { failure, problemOf, refusal } from "../data/api.ts";
import { usePlan } from "../data/use-read.ts";
import { Action, type Ending, type Offer, type Running } from "./action.tsx";
import { Loaded } from "./basics.tsx";
import type { Answers } from "./form.tsx";

interface Planning<Plan> {
  readonly read: (answers: Answers) => Promise<Plan>;
  /** What the person agrees to, without ages and sizes that move by themselves. Default: the whole plan. */
  readonly terms?: (plan: Plan) => unknown;
  readonly children: (plan: Plan) => ComponentChildren;
}

interface Props<Plan> extends Planning<Plan>, Pick<Offer, "label" | "question" | "command" | "path" | "method" | "kind"> {
  /** Fields above the plan, and the names of those on which it depends. */
  readonly choices?: { readonly fields: ComponentChildren; readonly names: readonly string[] };
  readonly apply: (plan: Plan, running: Running, answers: Answers) => Promise<unknown>;
}

export function PlannedAction<Plan>({ read, terms = (plan) => plan, apply, choices, children, ...action }: Props<Plan> & Ending) {
  const seen = useRef<Plan | undefined>(undefined);
  /** The act itself changes the cluster, so its plan stands still meanwhile. */
  const applying = useRef<Plan | undefined>(undefined);
  const run = async (answers: Answers, running: Running): Promise<void> => {
    if (seen.current === undefined) throw failure("there is no plan to agree to", "wait until the dialog shows one");
    applying.current = seen.current;
    try {
      await apply(seen.current, running, answers);
    } catch (error) {
      const problem = problemOf(error);
      throw problem.reason === "stale" ? refusal({ ...problem, hint: "read the new plan above, and try again" }) : error;
    } finally {
      applying.current = undefined;
    }
  };
  return (
    <Action kind="danger" {...action} wide run={run}>
      {(answers: Answers) => (
        <>
          {choices?.fields}
          <ShownPlan
            key={JSON.stringify(choices?.names.map((name) => answers[name]))}
            read={async () => applying.current ?? read(answers)}
            terms={terms}
            seen={seen}
            children={children}
          />
        </>
      )}
    </Action>
  );
}

interface ShownPlanProps<Plan> extends Required<Pick<Planning<Plan>, "terms" | "children">> {
  readonly read: () => Promise<Plan>;
  readonly seen: { current: Plan | undefined };
}

function ShownPlan<Plan>({ read, terms, seen, children }: ShownPlanProps<Plan>) {
  const plan = usePlan(read);
  useLayoutEffect(() => void (seen.current = plan.value));
  const presentTerms = plan.value === undefined ? undefined : JSON.stringify(terms(plan.value));
  const firstTerms = useRef(presentTerms);
  firstTerms.current ??= presentTerms;
  return (
    <>
      <Loaded read={plan}>{children}</Loaded>
      {presentTerms !== undefined && presentTerms !== firstTerms.current && (
        // With the key, each further change clears the box.
        <label class="check" key={presentTerms}>
          <input type="checkbox" required /> The plan has changed since this dialog opened. I have read the new one
        </label>
      )}
    </>
  );
}

export const PlanLines = ({ lines }: { readonly lines: readonly string[] }) => (
  <ul aria-label="Plan">{lines.map((line) => line !== "" && <li>{line}</li>)}</ul>
);
