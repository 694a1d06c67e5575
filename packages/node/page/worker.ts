/**
 * A service worker that gets the page's files from another member when the one at the page's address does not answer. It stores nothing, so
 * it never serves an old page, and it leaves the API's requests alone.
 */

interface FetchEvent extends Event {
  readonly request: Request;
  respondWith(answer: Promise<Response>): void;
}
declare const skipWaiting: () => Promise<void>;
declare const clients: { claim(): Promise<void> };

/** A member that is silent for so long is not waited for, but may still win. */
const patienceMs = 1_500;
const answerMs = 30_000;
const policyHeader = "content-security-policy";

const others = new URLSearchParams(location.search).get("others")?.split(" ") ?? [];
/** Asked first for the files that follow a page. */
let pageFrom = location.origin;

addEventListener("install", () => void skipWaiting());
addEventListener("activate", () => void clients.claim());
addEventListener("fetch", (event) => {
  const { request } = event as FetchEvent;
  const { origin, pathname } = new URL(request.url);
  const isPage = request.mode === "navigate" && ["/", "/callback"].includes(pathname);
  if (origin === location.origin && request.method === "GET" && (isPage || /^\/[\w.-]+\.(js|css|svg)$/.test(pathname)))
    (event as FetchEvent).respondWith(fetchFromAny(request, isPage ? "/" : pathname));
});

async function fetchFromAny(request: Request, path: string): Promise<Response> {
  const order = [...new Set([path === "/" ? location.origin : pageFrom, location.origin, ...others])];
  const attempts: Promise<readonly [string, Response]>[] = [];
  for (const origin of order) {
    const attempt = fetchFrom(origin, request, path).then((answer) => [origin, answer] as const);
    attempts.push(attempt);
    const impatience = new Promise<void>((resolve) => setTimeout(resolve, patienceMs));
    if ((await Promise.race([Promise.any(attempts), attempt, impatience]).catch(() => undefined)) !== undefined) break;
  }
  const [origin, answer] = await Promise.any(attempts).catch(() => [pageFrom, null] as const);
  if (path === "/") pageFrom = origin;
  return answer ?? new Response("No member of the cluster answers. Load this page again when one does.", { status: 503 });
}

async function fetchFrom(origin: string, request: Request, path: string): Promise<Response> {
  if (origin === location.origin) {
    const own = await fetch(request);
    // During an upgrade another member may have the file. A page is taken as it is, since the address may serve another program by now.
    if (own.ok || path === "/") return own;
    throw new Error(`status ${own.status}`);
  }
  const answer = await fetch(origin + path, { signal: AbortSignal.timeout(answerMs) });
  const type = answer.headers.get("content-type");
  const policy = answer.headers.get(policyHeader);
  if (!answer.ok || type === null || policy === null) throw new Error(`status ${answer.status}`);
  // A new response, so that the file has the page's origin. Other origins' headers are hidden, so those that guard a page are set here.
  const guards = {
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
    "cross-origin-opener-policy": "same-origin",
  };
  return new Response(await answer.blob(), { headers: { "content-type": type, [policyHeader]: policy, ...guards } });
}
