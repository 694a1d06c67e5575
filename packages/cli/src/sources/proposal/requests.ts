/** What the commands of proposals and the assistants' tools both ask of the cluster. */
import type { ApplyRequest } from "@aether/core/internal/sources/apply/commands";
import type { ProposalShown } from "@aether/core/internal/sources/proposal/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";

/** A plan waits for the nodes' bids, and for registries. */
export const planTimeoutMs = 60_000;

export const readProposal = (api: Api, id: string): Promise<ProposalShown> =>
  clientOf(api).proposals.get(id, { timeoutMs: planTimeoutMs });

export async function submitProposal(api: Api, request: ApplyRequest, reason: string): Promise<ProposalShown> {
  const { answer } = await clientOf(api).proposals.submit(once({ body: { request, reason }, timeoutMs: planTimeoutMs }));
  return readProposal(api, (answer as { readonly id: string }).id);
}
