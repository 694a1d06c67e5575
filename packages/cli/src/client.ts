/** `@aether/cli/client`: the HTTP API for programs. See docs/reference/client.md. */
import { readFile } from "node:fs/promises";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { parseAccess } from "./base/context/access-file.ts";
import type { AetherError, Connect, ConnectOptions, IsAetherError, Pages } from "./base/context/client-types.ts";
import { clientOf, withQuery } from "./base/context/api.ts";
import { chooseContext, readContexts } from "./base/context/contexts.ts";
import { checkDates, readCredentials } from "./base/context/credentials.ts";
import { openHttpsApi, type Credentials } from "./base/context/https-api.ts";
import { Failure, usage } from "./base/terminal/failure.ts";
import { faultText } from "./base/terminal/machine-fault.ts";
import { homeOf } from "./base/terminal/shell.ts";

export type { AetherError, Answer, Client, ConnectOptions, EventsOptions, RequestOptions } from "./base/context/client-types.ts";

export const connect: Connect = async (options = {}) => {
  const found = await findAccess(options);
  const { endpoints = found.endpoints } = options;
  const wrong = endpoints.length === 0 ? "" : endpoints.find((endpoint) => parseAddress(endpoint) === null);
  if (wrong !== undefined) throw usage(`the endpoint "${wrong}" is not HOST:PORT`, 'for example endpoints: ["127.0.0.1:7401"]');
  const api = openHttpsApi(endpoints, found.credentials);
  return {
    ...clientOf(api),
    events: ({ from, follow = false, for: about }, onEntry) =>
      api.lines({
        from,
        endless: follow,
        path: (next) => withQuery(apiPaths.feeds.events, { from: next, for: about, follow: String(follow) }),
        onLine: async (entry) => (await onEntry(entry)) !== false,
      }),
    close: () => api.close(),
  };
};

export const isAetherError: IsAetherError = (error): error is AetherError => error instanceof Failure;

export const pages: Pages = async function* (read) {
  let after: string | undefined;
  do {
    const page = await read(after);
    yield page;
    after = page.next;
  } while (after !== undefined);
};

interface Found {
  readonly endpoints: readonly string[];
  readonly credentials: Credentials;
}

async function findAccess(options: ConnectOptions): Promise<Found> {
  if ("key" in options) return accessIn([options.certificate, options.ca, options.key].join("\n"), "what was given");
  if ("accessFile" in options) return readAccessFile(options.accessFile);
  const context = chooseContext(await readContexts(homeOf(process.env)), options.context, process.env["AETHER_CONTEXT"]);
  return { endpoints: context.endpoints, credentials: await readCredentials(context) };
}

async function readAccessFile(path: string): Promise<Found> {
  const bytes = await readFile(path).catch((error: unknown) => {
    throw usage(`cannot read ${path}: ${faultText(error)}`, "name the file that aether operator add wrote");
  });
  const decoded = decodeText(bytes);
  return accessIn("text" in decoded ? decoded.text : "", path);
}

function accessIn(text: string, source: string): Found {
  const { endpoints, person, ca, cas, key } = parseAccess(text, source);
  const check = (): void => checkDates(person, ca, Date.now());
  check();
  return {
    endpoints,
    credentials: { clusterId: person.clusterId, ca: cas, certificate: person.certificate.toString(), key, check },
  };
}
