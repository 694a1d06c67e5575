/** The routes for commit statuses of GitHub Enterprise, GitLab and Forgejo, as their documentation has them (see ../forge.ts). */
import type { IncomingMessage, ServerResponse } from "node:http";
import { json } from "node:stream/consumers";

const forges = [
  {
    path: /^\/api\/v3\/repos\/ops\/fleet\/statuses\/(\w+)$/,
    scheme: "Bearer",
    key: "context",
    states: "error failure pending success",
  },
  {
    path: /^(?:\/tools\/gitlab)?\/api\/v4\/projects\/ops%2Ffleet\/statuses\/(\w+)$/,
    scheme: "Bearer",
    key: "name",
    states: "pending running success failed canceled skipped",
  },
  {
    path: /^\/api\/v1\/repos\/ops\/fleet\/statuses\/(\w+)$/,
    scheme: "token",
    key: "context",
    states: "pending success error failure warning",
  },
];

export class FakeForge {
  readonly received: { readonly commit: string; readonly state: string; readonly context: string }[] = [];
  /** The newest of each commit. */
  readonly descriptions = new Map<string, string>();
  readonly refs = new Map<string, string | undefined>();
  /** The paths of the requests that came with a token. */
  readonly pathsWithToken: string[] = [];
  isDown = false;
  readonly #token: string;

  constructor(token: string) {
    this.#token = token;
  }

  statesOf = (commit: string): readonly string[] => this.received.flatMap((each) => (each.commit === commit ? each.state : []));

  /** False for a request that is not for the API. */
  take = (request: IncomingMessage, response: ServerResponse): boolean => {
    if (request.url?.includes("/api/") !== true) return false;
    void this.#answer(request).then(([status, message]) => response.writeHead(status).end(JSON.stringify({ message })));
    return true;
  };

  async #answer(request: IncomingMessage): Promise<readonly [number, string]> {
    const { url = "", headers, method } = request;
    if (headers.authorization !== undefined) this.pathsWithToken.push(url);
    const body = (method === "POST" ? await json(request) : {}) as Record<string, string>;
    const forge = forges.find(({ path }) => path.test(url));
    if (this.isDown) return [502, ""];
    if (url === "/tools/gitlab/api/v4/user") return [401, "401 Unauthorized"];
    if (url === "/wiki/api/v4/user") return [401, "Please log in"];
    if (forge === undefined || method !== "POST") return [404, "Not Found"];
    if (headers["user-agent"] === undefined) return [403, "a User-Agent header is required"];
    if (headers.authorization !== `${forge.scheme} ${this.#token}`) return [401, `Bad credentials: ${headers.authorization}`];
    const commit = forge.path.exec(url)?.[1] ?? "";
    const { state = "", description = "" } = body;
    if (!forge.states.split(" ").includes(state) || description.length > 140) return [422, "Validation Failed"];
    if (state === "running" && this.statesOf(commit).at(-1) === state)
      return [400, "Cannot transition status via :run from :running"];
    this.received.push({ commit, state, context: body[forge.key] ?? "default" });
    this.descriptions.set(commit, description);
    this.refs.set(commit, body["ref"]);
    return [201, ""];
  }
}
