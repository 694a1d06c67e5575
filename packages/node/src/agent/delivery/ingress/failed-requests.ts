/** What both proxies remember of the requests that instances have answered with a status from 500 on. Only their paths leave the node. */
import { failedPathCharsMax } from "@aether/core/internal/delivery/routing/bounds";
import { joinPaths } from "@aether/core/internal/delivery/routing/counters";

export interface FailedRequest {
  /** "METHOD HOST URL", as the instance got it. It is cut at `requestCharsMax`. */
  readonly request: string;
  /** It starts again once the proxy has forgotten the request. */
  readonly count: number;
}

export const requestCharsMax = 300;
/** A request is forgotten so long after its last failure, or sooner to make room. */
export const rememberedMs = 60_000;

export function parseRequest(request: string): { readonly method: string; readonly host: string; readonly url: string } {
  const [method = "", host = "", url = ""] = request.split(" ");
  return { method, host, url };
}

/** A query may hold a visitor's secret, so it is left out. */
export function listFailedPaths(failures: readonly FailedRequest[]): readonly string[] {
  const paths = failures.map(({ request }) => parseRequest(request).url.replace(/\?.*/s, ""));
  return joinPaths(paths.map((path) => path.slice(0, failedPathCharsMax).replaceAll(/[^!-~]/g, "_")));
}

/** A short word or a small number. Anything else in a URL may be the token of a link that works only once. */
const plainSegment = /^(?:[a-z][a-z._-]{0,15}|v?\d{1,5})?$/;

export function isRepeatable(request: string): boolean {
  const { method, host, url } = parseRequest(request);
  // With a space in the host, `url` would be a path that no gate has seen.
  const isWhole = request.length < requestCharsMax && request === `${method} ${host} ${url}`;
  const isPlain = url.startsWith("/") && url.split("/").every((segment) => plainSegment.test(segment));
  return (method === "GET" || method === "HEAD") && isWhole && isPlain;
}
