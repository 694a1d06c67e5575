/** Before a command connects: an imported context follows the members of a cloud cluster, whose new machines have new addresses. */
import { stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { addressScopeOf } from "@aether/core/internal/kernel/address-scope";
import { errnoOf } from "@aether/system/internal/durable-file";
import { Failure } from "../terminal/failure.ts";
import { clientOf } from "./api.ts";
import { isImported, saveContext, type Context } from "./contexts.ts";
import { readCredentials } from "./credentials.ts";
import { openHttpsApi } from "./https-api.ts";

const askEveryMs = 60_000;
const askMs = 1_000;

/** Resolves with the context as it is saved now. */
export async function followPublicEndpoints(home: string, context: Context, ask = askMembers): Promise<Context> {
  // A name or a private address is a person's choice.
  const isPublic = context.endpoints.every((endpoint) => addressScopeOf(endpoint) === "public");
  if (!isPublic || !isImported(home, context)) return context;
  try {
    if (!(await claimTurn(context))) return context;
    const endpoints = await ask(context);
    const kept = context.endpoints.filter((endpoint) => endpoints.includes(endpoint));
    const added = endpoints.filter((endpoint) => !kept.includes(endpoint));
    // Without a common address, the answer came through a proxy, or there was none.
    if (kept.length === 0) return context;
    const followed = { ...context, endpoints: [...kept, ...added] };
    await saveContext(home, followed, false);
    return followed;
  } catch (error) {
    // The command itself reports a certificate that is not valid, and works in a home that cannot be written.
    if (!(error instanceof Failure) && errnoOf(error) === undefined) throw error;
    return context;
  }
}

/** The time of an empty file tells when the members were last asked. */
async function claimTurn(context: Context): Promise<boolean> {
  const path = join(dirname(context.key), "endpoints-asked");
  const asked = await stat(path).catch(() => null);
  if (asked !== null && Math.abs(Date.now() - asked.mtimeMs) < askEveryMs) return false;
  await writeFile(path, "");
  return true;
}

/** Asks all at once, because a deleted machine's address is silent. Empty if none answers, which the command itself reports. */
async function askMembers(context: Context): Promise<readonly string[]> {
  // The command itself takes over new CAs. Here, several answers would do so at once.
  const { follow: _follow, ...credentials } = await readCredentials(context);
  const apis = context.endpoints.map((endpoint) => openHttpsApi([endpoint], credentials));
  const answers = apis.map((api) => clientOf(api).nodes.publicEndpoints({ timeoutMs: askMs }));
  const answer = await Promise.any(answers).catch(() => null);
  for (const api of apis) api.close();
  return answer?.endpoints ?? [];
}
