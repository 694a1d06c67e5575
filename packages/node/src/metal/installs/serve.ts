/** The install protocol over HTTP, on the port for agents. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { installArtifactsPath, installPath } from "@aether/core/internal/metal/install-protocol/calls";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { machines } from "@aether/core/internal/metal/machine/state";
import { readAtMost } from "@aether/system/internal/read-at-most";
import { plainAddress } from "../../base/http/plain-address.ts";
import { sendProblem } from "../../base/http/problem.ts";
import type { SessionPorts } from "../../cluster/agent-sessions/ports.ts";
import type { InstallHandler } from "./install-handler.ts";

export type ServeInstall = (request: IncomingMessage, response: ServerResponse) => Promise<void>;
export type SendArtifact = (digest: string, request: IncomingMessage, response: ServerResponse) => Promise<void>;

const bodyBytesMax = { large: 512 * 1024, other: 16 * 1024 };
/** These grow with the number of disks and NICs. Their bodies are read only for a boot that has announced itself. */
const largeCalls = new Set(["facts", "test-results"]);
/** How long a connection may take to send a body, or its next request. */
const idleMs = 15_000;
const downloadsMax = 2;

export function serveInstalls(
  handler: InstallHandler,
  { store, log }: Pick<SessionPorts, "store" | "log">,
  sendArtifact: SendArtifact,
): ServeInstall {
  const idle = new WeakMap<Socket, NodeJS.Timeout>();
  /** The open downloads of each machine. Only machines that hold an install slot may download, which bounds the map. */
  const downloads = new Map<string, ServerResponse[]>();

  async function download(id: string, request: IncomingMessage, response: ServerResponse): Promise<Rejection | null> {
    const digest = request.url?.slice(installArtifactsPath.length) ?? "";
    const row = store.world.get(machines, id)?.row;
    const system = row?.plan?.action === "install" && row.grant !== null ? row.plan.system : undefined;
    if (system?.driver !== "image" || system.digest !== digest)
      return reject("forbidden", `machine ${id} is not installing that artifact`);
    const open = [...(downloads.get(id) ?? []), response];
    // The oldest download belongs to an earlier boot of the machine.
    if (open.length > downloadsMax) open.shift()?.destroy();
    downloads.set(id, open);
    await sendArtifact(digest, request, response);
    const left = (downloads.get(id) ?? []).filter((each) => each !== response);
    if (left.length === 0) downloads.delete(id);
    else downloads.set(id, left);
    return null;
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<Rejection | object | null> {
    const { socket, method, url = "" } = request;
    const key = /^Bearer ([0-9a-f]{64})$/i.exec(request.headers.authorization ?? "")?.[1];
    if (key === undefined)
      return reject("unauthenticated", "the boot's key is missing", "send it as a bearer token of 64 hex digits");
    if (method === "GET" && url.startsWith(installArtifactsPath)) {
      clearTimeout(idle.get(socket));
      const id = await handler.machineOf(key, true);
      return typeof id === "string" ? download(id, request, response) : id;
    }
    if (method !== "POST") return reject("invalid", "a call is a POST");
    const call = url.slice(installPath.length);
    const isLarge = largeCalls.has(call);
    const known = isLarge ? await handler.machineOf(key) : "";
    const body = typeof known === "string" ? await readBody(request, isLarge ? bodyBytesMax.large : bodyBytesMax.other) : known;
    if (!("fields" in body)) return body;
    clearTimeout(idle.get(socket));
    const address = plainAddress(socket.remoteAddress);
    return handler.answer(call, { key, address, isOpen: () => !socket.destroyed }, body.fields);
  }

  const awaitMore = (socket: Socket): void => {
    clearTimeout(idle.get(socket));
    idle.set(socket, setTimeout(() => socket.destroy(), idleMs).unref());
  };

  return async (request, response) => {
    const { socket } = request;
    awaitMore(socket);
    response.once("finish", () => awaitMore(socket));
    const result = await answer(request, response).catch((error: Error) => {
      if (!socket.destroyed) log.warn("install-call-failed", { why: error.message });
      return reject("not_ready", "this member cannot answer now", "ask another");
    });
    if (result === null) return;
    if ("rejected" in result) return sendProblem(response, result, undefined, { connection: "close" });
    const text = JSON.stringify(result);
    response.writeHead(200, { "content-type": "application/json", "content-length": Buffer.byteLength(text) }).end(text);
  };
}

async function readBody(
  request: IncomingMessage,
  bytesMax: number,
): Promise<{ readonly fields: Record<string, unknown> } | Rejection> {
  const tooLarge = reject("too_large", `this call has at most ${bytesMax} bytes`);
  if (Number(request.headers["content-length"]) > bytesMax) return tooLarge;
  const body = await readAtMost(request.iterator({ destroyOnReturn: false }), bytesMax);
  if (body === null) return tooLarge;
  try {
    const fields: unknown = JSON.parse(body.toString());
    if (typeof fields === "object" && fields !== null) return { fields: fields as Record<string, unknown> };
  } catch {
    // Refused below.
  }
  return reject("invalid", "the body is no JSON object");
}
