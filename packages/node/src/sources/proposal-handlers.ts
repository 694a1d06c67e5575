/** The routes of proposals that make a plan. The readers and writers of files are loaded at the first request. */
import { proposalRoutes } from "@aether/core/internal/sources/proposal/routes";
import { proposerRefusal } from "@aether/core/internal/sources/proposal/submit";
import { readPoint } from "../cluster/gateway/operations.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";
import type { Past } from "../monitoring/history/past.ts";
import { planWithinShare } from "./file-handlers.ts";
import type { FilePlanParts } from "./plan-file.ts";

const { routes } = proposalRoutes;

export const proposalHandlers: readonly Handler<FilePlanParts>[] = [
  handle(routes.get, async (parts, { params, caller }) => {
    const { showProposal } = await import("./show-proposal.ts");
    const indexOrRefusal = await readPoint(parts, "linearizable");
    return typeof indexOrRefusal === "number" ? showProposal(parts, params.id, caller) : indexOrRefusal;
  }),
  handle(routes.plan, async (parts, { payload, caller }) => {
    // Reading a file takes the member's time, so a plain viewer may not ask for it.
    return proposerRefusal(parts.store.world, caller) ?? planWithinShare(parts, payload, caller);
  }),
];

export const submittedChangesHandler: Handler<FilePlanParts & { readonly past: Pick<Past, "worldAt"> }> = handle(
  routes.submitted,
  async (parts, { params, caller, res }) => {
    const { showSubmittedChanges } = await import("./show-proposal.ts");
    const indexOrRefusal = await readPoint(parts, "linearizable");
    if (typeof indexOrRefusal !== "number") return indexOrRefusal;
    return showSubmittedChanges(parts, (index) => parts.past.worldAt(index, () => !res.destroyed), params.id, caller);
  },
);
