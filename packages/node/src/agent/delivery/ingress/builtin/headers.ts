/** Which headers the built-in proxy passes on. */
import type { IncomingMessage } from "node:http";
import { headerLinesMax, type Limits } from "@aether/core/internal/delivery/ingress/limits";
import { forwardingHeaders } from "./visitor.ts";

/** Headers that `Connection` may not remove. Node frames a body by the first two; without them the instance would read it as another request. */
const framing = new Set(["content-length", "transfer-encoding", "host"]);
const hopByHop = new Set(["connection", "keep-alive", "proxy-connection", "upgrade"]);

/** As HAProxy measures it: a request's target, each line as "name: value" with its end, and the empty line. */
export const isTooLarge = ({ url, rawHeaders }: IncomingMessage, { headerBytes }: Limits): boolean =>
  rawHeaders.length > 2 * headerLinesMax ||
  rawHeaders.reduce((sum, part) => sum + part.length + 2, (url ?? "").length + 2) > headerBytes;

/** With `Expect: 100-continue` Node sends the header at once, and the instance decides whether the body is to come (RFC 9110, 10.1.1). */
export const expectsContinue = ({ headers, httpVersion }: IncomingMessage): boolean =>
  httpVersion === "1.1" && headers.expect?.toLowerCase() === "100-continue";

export function requestHeaders(
  request: IncomingMessage,
  forwarding: readonly string[] = [],
  hidesAuthorization = false,
): string[] {
  const { headers } = request;
  // Without a length Node would send an empty body in chunks.
  const isBare = headers["content-length"] === undefined && headers["transfer-encoding"] === undefined;
  const length = isBare && ["POST", "PUT", "PATCH"].includes(request.method ?? "") ? ["content-length", "0"] : [];
  const passed = endToEnd(
    request,
    (name) =>
      forwardingHeaders.has(name) ||
      (hidesAuthorization && name === "authorization") ||
      (name === "expect" && !expectsContinue(request)),
  );
  return [...(headers.host === undefined ? ["host", ""] : []), ...passed, ...length, ...forwarding];
}

/** The headers that are not hop-by-hop, as a flat list of names and values. */
export function endToEnd({ rawHeaders, headers }: IncomingMessage, isLeftOut: (name: string) => boolean): string[] {
  const named =
    headers.connection
      ?.toLowerCase()
      .split(",")
      .map((name) => name.trim()) ?? [];
  const passed: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    const lower = name.toLowerCase();
    if (isLeftOut(lower) || hopByHop.has(lower) || (named.includes(lower) && !framing.has(lower))) continue;
    passed.push(name, rawHeaders[at + 1] ?? "");
  }
  return passed;
}
