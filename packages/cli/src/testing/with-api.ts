import type { Api } from "../base/context/api.ts";
import { connectContext } from "../base/context/connection.ts";
import { chooseContext, readContexts } from "../base/context/contexts.ts";

/** Asks as the current context of this home, without the cost of a command: for what a test polls. */
export async function withApi<A>(home: string, use: (api: Api) => Promise<A>): Promise<A> {
  const connection = await connectContext(chooseContext(await readContexts(home), undefined, undefined));
  return use(connection.api).finally(() => connection.close());
}
