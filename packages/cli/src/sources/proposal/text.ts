/** A proposal for people. The cluster's plan stands above the author's reason, which nothing has checked. */
import type { FileChange } from "@aether/core/internal/sources/file/routes";
import { objectText } from "@aether/core/internal/sources/object/object";
import type { ProposedChange } from "@aether/core/internal/sources/proposal/events";
import type { ProposalShown, ProposedPlan } from "@aether/core/internal/sources/proposal/routes";
import { stakesText } from "../../base/terminal/confirm-stakes.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { fitLines } from "../plan-text.ts";
import { formatReleases } from "@aether/core/internal/workloads/names/words";

const signs: Readonly<Record<string, string>> = { add: "+", remove: "-" };

export function formatProposal(proposal: ProposalShown): string {
  const { id, author, reason, createdAt, changes, plan } = proposal;
  return [
    `proposal ${id} of ${author}, made ${momentText(createdAt)}, ${formatState(proposal)}`,
    plan === null ? changes.map(formatTitle).join("\n") : formatPlan(plan),
    // The reason stays on one line, so that it cannot pass for a part of the plan.
    `The author's reason: ${printable(reason)}`,
  ].join("\n\n");
}

export const formatSubmission = (proposal: ProposalShown): string =>
  `${formatProposal(proposal)}\n\n` +
  `Nothing is applied until a person approves it in the dashboard, or with: aether proposal approve ${proposal.id}`;

export function formatPlan({ changes, fit, stakes, notes, warnings }: ProposedPlan): string {
  const lines = [
    ...changes.flatMap(formatChange),
    ...fitLines(fit),
    ...notes.map((note) => `note: ${note}`),
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
  return [...lines.map(printable), stakesText(stakes)].join("\n").trimEnd();
}

function formatState({ state, ended, expires, refusal }: ProposalShown): string {
  if (ended === null) return refusal?.reason === "stale" ? "stale" : `open until ${momentText(expires)}`;
  const by = ended.by === null ? "" : ` by ${ended.by}`;
  return `${state}${by} ${momentText(ended.at)}${ended.reason === "" ? "" : `: ${printable(ended.reason)}`}`;
}

const formatTitle = (change: ProposedChange): string => `${signs[change.action] ?? "~"} ${objectText(change)}`;

/** Unlike `aether apply`, it shortens no value: the reader has not written the file, and the end of a command matters as much as its start. */
function formatChange(change: FileChange): readonly string[] {
  const { action, keys, deployments } = change;
  const lines = keys.map(({ key, before, after }) =>
    action === "add" ? `    ${key} = ${after}` : `    ${key}: ${before ?? "(none)"} -> ${after ?? "(none)"}`,
  );
  return [formatTitle(change) + (deployments.length === 0 ? "" : `: deploys ${formatReleases(change, deployments)}`), ...lines];
}
