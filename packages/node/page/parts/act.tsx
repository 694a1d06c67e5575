/** How an act goes and how it has ended, with the buttons that cancel or undo it. `text/acts.ts` reads each kind from the cluster's rows. */
import { isPast, shown } from "../data/state.ts";
import { useServing, type ServingScope } from "../data/use-serving.ts";
import { describeOutcome, describeServing, isRecent, type Act } from "../text/acts.ts";
import { Bar, Mark, Time, type Children } from "./basics.tsx";

/** The acts of "noun/id". A button with `follow` leads here. */
export const Acts = ({ of, children }: { readonly of?: string } & Children) => (
  <div class="acts" role="status" data-acts-of={of}>
    {children}
  </div>
);

interface Props extends Children {
  readonly of: Act;
  /** What should serve afterwards. */
  readonly serves?: ServingScope | undefined;
  /** It is shown also when it is no longer recent, as while it can be undone. */
  readonly stays?: boolean;
}

const detailsMax = 5;

/** `children` are its buttons. */
export function ActLine({ of: act, serves, stays = false, children }: Props) {
  const isCurrent = isRecent(act, shown().now);
  const scope = isCurrent && act.state === "succeeded" && !isPast() ? serves : undefined;
  const serving = useServing(scope);
  if (!isCurrent && !stays) return null;
  const { ending, tone, lines } = scope === undefined ? describeOutcome(act) : describeServing(serving.value, scope.application);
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
