/** One check of an instance on any node. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { get as getSecurely } from "node:https";
import { connect } from "node:net";
import type { InstanceCheck } from "@aether/core/routing/spec";

/** Rejects with the reason. */
export async function checkInstance(host: string, { port, timeoutMs, path, isTls, headers }: InstanceCheck): Promise<void> {
  const target = { host, port, signal: AbortSignal.timeout(timeoutMs) };
  if (path === undefined) {
    const socket = connect(target);
    await once(socket, "connect").finally(() => socket.destroy());
    return;
  }
  // The check asks whether it answers, not who it is.
  const options = { ...target, path: path.replaceAll(/[^!-~]+/g, encodeURIComponent), agent: false, rejectUnauthorized: false };
  const request = (isTls === true ? getSecurely : get)({ ...options, headers }).on("error", () => undefined);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const { statusCode = 0 } = response;
  await once(response.resume(), "end");
  if (statusCode < 200 || statusCode >= 400) throw new Error(`GET ${path} was answered with ${statusCode}`);
}
