/** What the writer of a secret must know if routes take their passwords from it. Entrances read a new value at once. */
import { formatPlainHashes } from "@aether/core/internal/delivery/routing/closure";
import { passwordPathsOf } from "@aether/core/internal/delivery/routing/guards";
import { listPlainHashes, parseCredentials } from "@aether/node/internal/agent/delivery/ingress/passwords";
import type { Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { Failure } from "../../base/terminal/failure.ts";

const servicesRoute = listRoute("applications", "list", "services", ({ name }) => name);

/** No warning quotes the secret. */
export async function listPasswordWarnings(api: Api, path: string, text: string): Promise<readonly string[]> {
  const problem = findProblem(path, text);
  if (problem === undefined) return [];
  const users = await listUsers(api, path);
  return users.length === 0 ? [] : [`the routes of ${users.join(", ")} ${problem}`];
}

function findProblem(path: string, text: string): string | undefined {
  const remedy = "set it again, with lines USER:PASSWORD or those of: htpasswd -nB USER";
  const parsed = parseCredentials(text);
  if ("fault" in parsed) return `answer 503 with this secret: ${parsed.fault}; ${remedy}`;
  const lines = listPlainHashes(text);
  return lines.length === 0 ? undefined : `are open to whoever knows a hash: ${formatPlainHashes(path, lines)}; ${remedy}`;
}

async function listUsers(api: Api, path: string): Promise<readonly string[]> {
  try {
    const { items } = await allItems(api, servicesRoute, {});
    const users = items.filter((service) => passwordPathsOf(service).includes(path));
    return users.map(({ name, fullName = name }) => fullName);
  } catch (error) {
    // The secret is set, so a caller who cannot list the services must not get a failure. The routes' findings say the same.
    if (error instanceof Failure) return [];
    throw error;
  }
}
