/** Image tokens. The secret is drawn here, and only its hash goes to the cluster. */
import { joinAddressesOf } from "@aether/core/internal/cluster/agent-protocol/join-addresses";
import type { ImageTokenShown } from "@aether/core/internal/metal/image-token/routes";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

/** Fails before anything is downloaded if the caller lacks the permission for image tokens. */
export const requireImageTokens = (api: Api): Promise<unknown> => clientOf(api).imageTokens.list({ query: { limit: 1 } });

export async function createToken({ api, context }: Connection, uses: number, ttlMs: number) {
  const { text, hash } = makeToken(context.cluster.id, (await readCredentials(context)).ca);
  const options = once({ body: { hash, uses, ttlMs } });
  const { answer } = await clientOf(api).imageTokens.create(options);
  return { text, ...answer };
}

export const revokeToken = (api: Api, id: string): Promise<unknown> => clientOf(api).imageTokens.revoke(id, once());

/** The addresses at which the members listen for agents. */
export async function memberAddresses(api: Api): Promise<readonly string[]> {
  const { nodes } = await clientOf(api).nodes.list();
  return nodes.flatMap(joinAddressesOf);
}

const route = listRoute("imageTokens", "list", "tokens", ({ id }) => id);

const columns: readonly Column<ImageTokenShown>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "STATE", cell: ({ state }) => state },
  { title: "MACHINES", cell: ({ used, uses }) => `${used} of ${uses}` },
  { title: "EXPIRES (UTC)", cell: ({ expires }) => momentText(expires) },
  { title: "BY", cell: ({ createdBy }) => printable(createdBy), spare: 1 },
];

export const list: Run = async (call, shell) => {
  const { index, items: tokens } = await withConnection(call, shell, ({ api }) => allItems(api, route));
  if (call.output === "json") shell.out(`${JSON.stringify({ index, tokens })}\n`);
  else if (tokens.length > 0) shell.out(renderTable(columns, tokens, call.output === "wide", shell.columns));
  else shell.err("no image has a token; to make one: aether image build\n");
  return exit.done;
};

export const revoke: Run = async (call, shell) => {
  const id = call.arg("id").toLowerCase();
  // The error does not quote the argument, which may be a whole token with its secret.
  if (!/^[0-9a-f]{12}$/.test(id)) throw usage("a token's id is 12 hex digits", "see: aether image token list");
  await withConnection(call, shell, ({ api }) => revokeToken(api, id));
  printResult(
    call,
    shell,
    { id, state: "revoked" },
    `token ${id} is revoked: its image enrolls and installs no machine any more`,
  );
  return exit.done;
};
