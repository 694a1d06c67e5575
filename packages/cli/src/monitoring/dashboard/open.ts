/** `aether dashboard`. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { dashboardOriginOf, linkMs, linkOf, ttlMsMax } from "@aether/core/internal/identity/dashboard-login/protocol";
import type { LinkAnswer, LinkRequest } from "@aether/core/internal/identity/dashboard-login/routes";
import { personRoles } from "@aether/core/internal/kernel/person";
import { clientOf } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import { hasBrowser, openBrowser } from "../../identity/login/browser-flow.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseSpanFlag } from "../../base/terminal/span.ts";

const endMs = 5_000;

export const run: Run = async (call, shell) => {
  const body = parseLinkRequest(call);
  const port = call.integer("port");
  if (port !== undefined && (port < 1 || port > 65_535))
    throw usage(`--port ${port} is not from 1 to 65535`, "for example --port 8400");
  const mustForward = call.switched("forward") || port !== undefined;
  if (mustForward && body.direct === true) throw usage("--direct does not go with --forward or --port", "choose one way");
  const ask = async ({ api, context }: Connection) => ({
    context,
    link: await clientOf(api).dashboard.link({ body, idempotencyKey: randomUUID() }).catch(explainQuorum),
  });
  const { context, link } = await withConnection(call, shell, ask);
  // The member's loopback link works here only if this computer reaches the member at that same address.
  const isHere =
    link.origin?.startsWith("http:") === true && context.endpoints.some((one) => dashboardOriginOf(one) === link.origin);
  if (body.direct === true || (isHere && !mustForward)) {
    if (link.origin === null)
      throw new Failure(exit.failed, printable(link.fault ?? "the member does not listen for browsers"), "leave out --direct");
    show(call, shell, link, link.origin);
    if (link.origin.startsWith("https:")) shell.err(`note: the browser warns unless it trusts the cluster's CA, ${context.ca}\n`);
    return exit.done;
  }
  if (link.fault !== null) shell.err(`note: ${printable(link.fault)}\n`);
  const { forward } = await import("./forward.ts");
  show(call, shell, link, await forward(context, port ?? 0, shell));
  const ended = Promise.race(["SIGINT", "SIGTERM", "SIGHUP"].map((signal) => once(process, signal)));
  shell.err("forwarding to the cluster until Ctrl-C, which ends the session\n");
  await ended;
  await endSession(call, shell, link.id);
  return process.exit(exit.interrupted);
};

/** Revokes the session on exit: the open page keeps sending its token to this port, which any local user could bind next. */
async function endSession(call: Invocation, shell: Shell, id: string): Promise<void> {
  const revoke = ({ api }: Connection) => clientOf(api).dashboard.end(id, { idempotencyKey: randomUUID() });
  const isEnded = withConnection(call, shell, revoke).then(
    () => true,
    (error: unknown) => error instanceof Failure && error.reason === "not_found",
  );
  if (!(await Promise.race([isEnded, sleep(endMs, false)])))
    shell.err(`note: the session goes on. Close its page, or have an operator run: aether dashboard session revoke ${id}\n`);
}

function explainQuorum(error: unknown): never {
  if (!(error instanceof Failure) || (error.reason !== "deadline" && error.reason !== "ambiguous")) throw error;
  const hint = "a page that is signed in goes on without one; to see what helps: aether health";
  throw new Failure(error.code, "a new link needs a quorum, and the cluster has none now", hint, error.reason);
}

function parseLinkRequest(call: Invocation): LinkRequest {
  const role = personRoles.find((one) => one === call.text("role"));
  const ttl = call.text("ttl");
  return {
    direct: call.switched("direct"),
    ...(role !== undefined && { role }),
    ...(ttl !== undefined && { ttlMs: parseSpanFlag("ttl", ttl, ttlMsMax) }),
  };
}

function show(call: Invocation, shell: Shell, { id, name, role, code, expires }: LinkAnswer, origin: string): void {
  const url = linkOf(origin, code);
  printResult(call, shell, { url, id, name, role, expires }, url);
  if (call.output === "json" || call.switched("print")) return;
  const what = hasBrowser(shell.env) ? "opening this link" : "open this link in a browser";
  shell.err(`${what}: it signs in as ${role} ${printable(name)}, once, within ${linkMs / 60_000} minutes\n`);
  openBrowser(url, shell.env);
}
