/** Before a command connects: its context follows the members, whose new machines have new addresses. */
import { appendFile, readFile, stat, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errnoOf } from "@aether/system/internal/durable-file";
import { Failure } from "../terminal/failure.ts";
import { clientOf } from "./api.ts";
import { isImported, saveContext, type Context } from "./contexts.ts";
import { readCredentials } from "./credentials.ts";
import { openHttpsApi } from "./https-api.ts";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { clusterFolder } from "../home/home.ts";

const askEveryMs = 60_000;
const askMs = 1_000;

/** Resolves with the context as it is saved now. */
export async function followPublicEndpoints(home: string, context: Context, ask = askMembers): Promise<Context> {
  // Loopback is a local cluster or a tunnel. A context with files elsewhere was written by a person.
  const isOnLoopback = context.endpoints.every((endpoint) => isLoopback(parseAddress(endpoint)?.host ?? ""));
  const isOurs = isImported(home, context) || dirname(context.key) === clusterFolder(home, context.name).pki;
  if (isOnLoopback || !isOurs) return context;
  try {
    const askedFile = join(dirname(context.key), "endpoints-asked");
    if (!(await claimTurn(askedFile))) return context;
    // There is a list for each network of the members. The context stays in the network that it has an address of.
    const present = (await ask(context)).find((list) => list.some((endpoint) => context.endpoints.includes(endpoint)));
    // Without a common address, the answer came through a proxy, or there was none.
    if (present === undefined) return context;
    const former = (await readFile(askedFile, "utf8")).split("\n");
    const followed = { ...context, endpoints: followEndpoints(context.endpoints, former, present) };
    if (followed.endpoints.join() !== context.endpoints.join()) await saveContext(home, followed, false);
    await writeFile(askedFile, present.join("\n"));
    return followed;
  } catch (error) {
    // The command itself reports a certificate that is not valid, and works in a home that cannot be written.
    if (!(error instanceof Failure) && errnoOf(error) === undefined) throw error;
    return context;
  }
}

/** `former` and `present` are the members' addresses. Any other may be a person's choice, so it stays, and is tried last. */
export function followEndpoints(
  known: readonly string[],
  former: readonly string[],
  present: readonly string[],
): readonly string[] {
  const kept = known.filter((endpoint) => present.includes(endpoint));
  const chosen = known.filter((endpoint) => !former.includes(endpoint));
  return [...new Set([...kept, ...present, ...chosen])];
}

/** The file has the members' last answer, and its time tells when they were last asked. */
async function claimTurn(path: string): Promise<boolean> {
  const asked = await stat(path).catch(() => null);
  if (asked !== null && Math.abs(Date.now() - asked.mtimeMs) < askEveryMs) return false;
  await appendFile(path, "");
  await utimes(path, new Date(), new Date());
  return true;
}

/** Asks all at once, because a deleted machine's address is silent. Empty if none answers, which the command itself reports. */
async function askMembers(context: Context): Promise<readonly (readonly string[])[]> {
  // The command itself takes over new CAs. Here, several answers would do so at once.
  const { follow: _follow, ...credentials } = await readCredentials(context);
  const apis = context.endpoints.map((endpoint) => openHttpsApi([endpoint], credentials));
  const answers = apis.map((api) => clientOf(api).nodes.publicEndpoints({ timeoutMs: askMs }));
  const answer = await Promise.any(answers).catch(() => null);
  for (const api of apis) api.close();
  return answer === null ? [] : [answer.endpoints, answer.peers];
}
