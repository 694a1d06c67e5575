/** From a context to an open connection: flags, environment and files in their order of precedence. */
import { parseAddress } from "@aether/core/internal/kernel/address";
import { exit, Failure } from "../terminal/failure.ts";
import type { Invocation } from "../terminal/command.ts";
import type { Shell } from "../terminal/shell.ts";
import type { Api } from "./api.ts";
import { chooseContext, contextOfCluster, readContexts, type Context } from "./contexts.ts";
import { readCredentials } from "./credentials.ts";
import { openHttpsApi } from "./https-api.ts";
import { withoutWritesToOldCluster } from "./old-cluster-writes.ts";
import { recordResolvedContext } from "./resolved-context.ts";
import { renewCertificates } from "./certificate-renewal.ts";
import { followPublicEndpoints } from "./public-endpoints.ts";

export interface Connection {
  readonly context: Context;
  /** Over the endpoints, the first that answers. */
  readonly api: Api;
  /** This member and no other. */
  member(address: string): Api;
  close(): void;
}

/** The connections of each run that {@link withKeptConnections} watches. Each run of a command has a shell of its own. */
const keptConnections = new WeakMap<Shell, Connection[]>();

/** Opens what the command line means. A missing, unreadable or expired certificate is found here. */
export async function connect(call: Invocation, shell: Shell): Promise<Connection> {
  const opened = await connectContext(await resolveContext(call, shell));
  const connection = { ...opened, api: withoutWritesToOldCluster(opened.api, call.command.path) };
  const kept = keptConnections.get(shell);
  if (kept === undefined) return connection;
  kept.push(connection);
  return { ...connection, close: () => undefined };
}

/** Connects, and closes the connection when `use` has ended. */
export async function withConnection<A>(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<A>): Promise<A> {
  const connection = await connect(call, shell);
  try {
    return await use(connection);
  } finally {
    connection.close();
  }
}

/** Runs a command that needs only the cluster's API, and fails only by throwing. */
export async function runWithApi(call: Invocation, shell: Shell, use: (api: Api) => Promise<void>): Promise<number> {
  await withConnection(call, shell, ({ api }) => use(api));
  return exit.done;
}

/** What {@link connect} opens for this shell is added to `kept`, and stays open until `use` has ended. */
export async function withKeptConnections<A>(shell: Shell, use: (kept: readonly Connection[]) => Promise<A>): Promise<A> {
  const kept: Connection[] = [];
  keptConnections.set(shell, kept);
  try {
    return await use(kept);
  } finally {
    keptConnections.delete(shell);
    for (const connection of kept) connection.close();
  }
}

/** The context that the command line means, with --endpoint in place of its own endpoints, and its certificate renewed if that is due. */
export async function resolveContext(call: Invocation, shell: Shell): Promise<Context> {
  const saved = chooseContext(await readContexts(shell.home), call.text("context"), shell.env["AETHER_CONTEXT"]);
  const endpoint = givenEndpoint(call);
  let context = endpoint === undefined ? saved : { ...saved, endpoints: [endpoint] };
  // Completion runs on a TAB: it must neither wait nor print.
  if (call.command.path[0] !== "__complete") {
    if (endpoint === undefined) context = await followPublicEndpoints(shell.home, saved);
    await renewCertificates(context, shell);
  }
  recordResolvedContext(shell, context);
  return shell.onlyReads ? { ...context, onlyReads: true } : context;
}

export function givenEndpoint(call: Invocation): string | undefined {
  const endpoint = call.text("endpoint");
  if (endpoint !== undefined && parseAddress(endpoint) === null) {
    const hint = "for example --endpoint 127.0.0.1:7401, or --endpoint '[::1]:7401'";
    throw new Failure(exit.usage, `--endpoint ${endpoint} is not HOST:PORT`, hint);
  }
  return endpoint;
}

export async function connectContext(context: Context): Promise<Connection> {
  const credentials = await readCredentials(context);
  const opened: Api[] = [];
  const open = (endpoints: readonly string[]): Api => {
    const api = openHttpsApi(endpoints, credentials, context.endpoints.length === 1);
    opened.push(api);
    return context.onlyReads ? withoutWrites(api) : api;
  };
  return {
    context,
    api: open(context.endpoints),
    member: (address) => open([address]),
    close: () => {
      for (const api of opened) api.close();
    },
  };
}

/** Connects, and closes the connection when `use` has ended. */
export async function withContext<A>(context: Context, use: (connection: Connection) => Promise<A>): Promise<A> {
  const connection = await connectContext(context);
  try {
    return await use(connection);
  } finally {
    connection.close();
  }
}

/** The same for the cluster of this name. Null if no saved context has an address of it. */
export async function withClusterNamed<A>(
  home: string,
  name: string,
  use: (connection: Connection) => Promise<A>,
): Promise<A | null> {
  const context = contextOfCluster(await readContexts(home), (cluster) => cluster.name === name);
  return context === undefined || context.endpoints.length === 0 ? null : withContext(context, use);
}

/** A flag can turn a command that reads into one that writes, as `--refresh` does. */
const withoutWrites = (api: Api): Api => ({
  ...api,
  call: (method, path, options) =>
    method === "GET"
      ? api.call(method, path, options)
      : Promise.reject(new Failure(exit.usage, "this would change something, which many contexts refuse", "name one context")),
});
