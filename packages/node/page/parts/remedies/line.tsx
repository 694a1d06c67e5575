/** One remedy: when it is right, its command, its button and its cost. */
import type { ApiAction } from "@aether/core/internal/kernel/remedy";
import type { OfferedRemedy } from "../../text/remedies.ts";
import { sentenceCase, shellWord } from "../../text/words.ts";
import { Action, Field } from "../action.tsx";
import { Command, type Children } from "../basics.tsx";
import { Slot } from "../slot.tsx";

/** Without `children`, the button is derived from the command. Its code comes with the views, after the first screen. */
export const RemedyLine = ({ of, children }: { readonly of: OfferedRemedy } & Children) => (
  <div class="next">
    {of.when !== "" && <span class="quiet">{sentenceCase(of.when)}:</span>} <Command text={of.command} />
    {children ?? <Slot name="remedy.tools" of={of} />}
    {of.cost && <span class="quiet">It costs {of.cost.text}.</span>}
  </div>
);

interface ActionProps extends Children {
  readonly remedy: OfferedRemedy;
  readonly action: Omit<ApiAction, "method" | "body"> & { readonly method: string };
  readonly body: () => object | null | undefined;
}

/** A remedy that is one request. */
export function RemedyAction({ remedy: { when, command, cost }, action, body, children }: ActionProps) {
  const { method, path, asks } = action;
  const label = sentenceCase(action.label);
  return (
    <Action
      label={label}
      command={({ reason }) => (reason ? command.replace("--reason TEXT", () => `--reason=${shellWord(reason)}`) : command)}
      method={method}
      path={path}
      body={({ reason }) => ({ ...body(), ...(asks !== null && { [asks]: reason }) })}
      kind={asks === null && !cost ? "primary" : "danger"}
      question={`${label}?`}
      done={`${label}: the cluster has accepted it.`}
    >
      {/^(if|when|once) /.test(when) && <p>Do this only {when}.</p>}
      {cost && <p>It costs {cost.text}.</p>}
      {children}
      {asks !== null && <Field label="Reason, for the log" name="reason" required />}
    </Action>
  );
}
