/** Refusals on the wire: `{reason, message, hint, index?}` as application/problem+json with the reason's HTTP status. */
import { STATUS_CODES, type ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { problemContentType, problemOf } from "@aether/core/internal/api/problem";
import { reasons, type Rejection } from "@aether/core/internal/kernel/command";

/** Answers with the problem and ends the response. `index` is the applied index, where there is a world to have one. */
export function sendProblem(res: ServerResponse, r: Rejection, index?: number, headers: Record<string, string> = {}): void {
  if (res.headersSent) {
    res.destroy();
    return;
  }
  const body = Buffer.from(`${JSON.stringify(problemOf(r, index))}\n`);
  res.writeHead(reasons[r.reason].status, { "content-type": problemContentType, "content-length": body.length, ...headers });
  res.end(body);
}

/** The same on a socket that no HTTP response owns. */
export function refuseUpgrade(socket: Duplex, r: Rejection, moreHeaders: Record<string, string> = {}): void {
  const body = JSON.stringify(problemOf(r));
  const { status } = reasons[r.reason];
  const headers = ["connection: close", `content-type: ${problemContentType}`, `content-length: ${Buffer.byteLength(body)}`];
  for (const [name, value] of Object.entries(moreHeaders)) headers.push(`${name}: ${value}`);
  socket.end([`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, ...headers, "", body].join("\r\n"));
}
