/** The button for a remedy or an undo. It is derived from the command, so a new finding gets one without a change here. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { kindOfNextWord, type NameKind, type NameMatch } from "@aether/core/internal/workloads/names/words";
import type { ComponentChildren } from "preact";
import { href } from "../../data/navigation.ts";
import { state } from "../../data/state.ts";
import { useWorld } from "../../data/use-read.ts";
import { isOffered } from "../../data/views.ts";
import { withQuery, type Place } from "../../text/place.ts";
import {
  findIn,
  findTerminalReason,
  pages,
  plainRequests,
  plannedCommands,
  type Call,
  type OfferedRemedy,
  type PlainRequest,
} from "../../text/remedies.ts";
import { RemedyAction } from "./line.tsx";
import { dialogs } from "./dialogs.tsx";

export function RemedyButton(remedy: OfferedRemedy) {
  const { command } = remedy;
  const dialog = findIn(plannedCommands, command);
  const plain = findIn(plainRequests, command);
  const page = findIn(pages, command);
  const found = dialog ?? plain ?? page;
  if (found === undefined) return <TerminalNote command={command} />;
  const Dialog = dialog && dialogs[dialog.path];
  const kind = found.call.name === "" ? undefined : kindOfNextWord(`aether ${found.path} `);
  return (
    <WithId key={command} kind={kind} call={found.call}>
      {(call) => [
        Dialog && <Dialog {...call} />,
        plain && <Plain request={plain.entry} call={call} remedy={remedy} />,
        page && <PageLink place={page.entry.place(call)} />,
      ]}
    </WithId>
  );
}

function TerminalNote({ command }: { readonly command: string }) {
  const reason = findTerminalReason(command);
  return reason === undefined ? null : <span class="quiet">Use a terminal: {reason}.</span>;
}

interface WithIdProps {
  readonly kind: NameKind | undefined;
  readonly call: Call;
  readonly children: (call: Call) => ComponentChildren;
}

/** Resolves a name such as `shop/db` as the command line does. An ambiguous one gets no button. */
function WithId({ kind, call, children }: WithIdProps) {
  const path = kind === undefined ? null : withQuery(apiPaths.names.resolve, { names: call.name, kind });
  const { value } = useWorld<{ readonly names: readonly { readonly matches: readonly NameMatch[] }[] }>(path, []);
  if (kind === undefined) return <>{children(call)}</>;
  const [match, other] = value?.names[0]?.matches ?? [];
  return match === undefined || other !== undefined ? null : <>{children({ ...call, id: match.id, name: match.fullName })}</>;
}

function Plain({
  request,
  call,
  remedy,
}: {
  readonly request: PlainRequest;
  readonly call: Call;
  readonly remedy: OfferedRemedy;
}) {
  const { label, method = "POST", path, body } = request;
  const asks = call.flags.has("reason") ? "because" : null;
  return <RemedyAction remedy={remedy} action={{ label, method, path: path(call), asks }} body={() => body?.(call)} />;
}

function PageLink({ place }: { readonly place: Partial<Place> }) {
  const { view = "", id = "" } = place;
  if (!isOffered(view) || (view === state.place.view && id === state.place.id)) return null;
  return (
    <a class="button" href={href(place)}>
      Open<span class="unseen"> {id || view}</span>
    </a>
  );
}
