/** How an act goes and how it has ended, with the buttons that cancel or undo it. `text/acts.ts` reads each kind from the cluster's rows. */
import { useRef } from "preact/hooks";
import { isPast, shown, state } from "../data/state.ts";
import { useServing, type ServingScope } from "../data/use-serving.ts";
import {
  describeOutcome,
  describeServed,
  describeServing,
  describeUnwatched,
  isFresh,
  isRecent,
  isUp,
  type Act,
  type Outcome,
} from "../text/acts.ts";
import { Bar, Mark, Time, type Children } from "./basics.tsx";

/** The acts of "noun/id". A button with `follow` leads here. */
export const Acts = ({ of, children }: { readonly of?: string } & Children) => (
  <div class="acts" role="status" data-acts-of={of}>
    {children}
  </div>
);

/** The id of the act that the person has asked for, if the cluster keeps no record of that request. */
export const askedAct = (): string | undefined => (isPast() ? undefined : state.place.query["asked"]);

interface Props extends Children {
  readonly of: Act;
  /** What should serve afterwards. */
  readonly serves?: ServingScope | undefined;
  /** It is shown also when it is no longer recent, as while it can be undone. */
  readonly stays?: boolean;
}

const detailsMax = 5;

/** `children` are its buttons. */
export function ActLine({ of, serves, stays = false, children }: Props) {
  const act = useFinalSuccess(of);
  const isCurrent = isRecent(act, shown().now);
  const { ending, tone, lines } = useOutcome(act, isCurrent && !isPast() ? serves : undefined);
  if (!isCurrent && !stays) return null;
  const details = [...act.details, ...lines];
  return (
    <div class={`callout act ${tone}`}>
      <Mark tone={tone} />
      <div>
        <p>
          <b>{`${act.title} ${ending}`}</b>{" "}
          <span class="quiet" aria-live="off">
            {act.at !== undefined && [act.state === "running" && "· begun ", <Time at={act.at} />]}
          </span>
        </p>
        {/* A screen reader announces the outcome, and not each step. */}
        <div aria-live={act.state === "running" ? "off" : undefined}>
          {details.slice(0, detailsMax).map((detail) => (
            <p>{detail}</p>
          ))}
          {details.length > detailsMax && <p class="quiet">And {details.length - detailsMax} more.</p>}
          {act.state === "running" && act.part !== undefined && <Bar part={act.part} />}
        </div>
      </div>
      <div class="tools">{children}</div>
    </div>
  );
}

/** Some acts are read from the state of instances. What happens to those later does not begin the act again. */
function useFinalSuccess(act: Act): Act {
  const success = useRef<Act>(undefined);
  if (isPast()) return act;
  if (act.state === "succeeded") success.current = act;
  return success.current?.id === act.id ? success.current : act;
}

const verdictAgeMs = 10_000;

/** The verdict on what serves belongs to an act from its end until visitors are served. An outage after that has another cause. */
function useOutcome(act: Act, serves: ServingScope | undefined): Outcome {
  const followed = useRef<string>(undefined);
  const served = useRef<string>(undefined);
  if (!isPast() && (isFresh(act, shown().now) || askedAct() === act.id)) followed.current = act.id;
  const isAwaited = followed.current === act.id && served.current !== act.id;

  const scope = act.state === "succeeded" ? serves : undefined;
  const byRows = useServing(scope, { visit: false, maxAgeMs: verdictAgeMs });
  const visits = isAwaited && isUp(byRows);
  const byVisit = useServing(visits ? scope : undefined, { visit: true, maxAgeMs: verdictAgeMs });
  if (scope === undefined) return describeOutcome(act);
  if (isUp(byVisit)) served.current = act.id;
  if (served.current === act.id) return describeServed(byRows, scope.application);
  if (!isAwaited) return describeUnwatched(byRows, scope.application);
  return describeServing(visits ? byVisit : byRows, scope.application);
}
