/**
 * Sends a commit status.
 * https://docs.github.com/en/rest/commits/statuses, https://docs.gitlab.com/api/commits/#set-commit-pipeline-status,
 * https://codeberg.org/api/swagger#/repository/repoCreateStatus
 */
import { exchange } from "@aether/cloud/internal/http/outbound";
import type { StatusState } from "@aether/core/internal/sources/git-source/events";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { awaitsApprovalText, type DueStatus } from "@aether/core/internal/sources/git-source/state";
import { version } from "../../base/process/version.ts";

type Forge = NonNullable<SourceSpec["forge"]>;

/** `isDone`: sending it again would not help. `fault` is empty if it has arrived, and never repeats the forge's words. */
export interface Reported {
  readonly isDone: boolean;
  readonly fault: string;
}

const states: Readonly<Record<Forge["type"], Readonly<Record<StatusState, string>>>> = {
  github: { pending: "pending", success: "success", failure: "failure", superseded: "error" },
  gitlab: { pending: "running", success: "success", failure: "failed", superseded: "canceled" },
  forgejo: { pending: "pending", success: "success", failure: "failure", superseded: "warning" },
};

/** `depth`: how many parts of the path belong to GitLab's own address, and not to the project's name. */
export function statusUrl({ type, url }: Pick<Forge, "type" | "url">, commit: string, depth = 0): string {
  const { origin, host, pathname } = new URL(url);
  const parts = pathname
    .replace(/(?:\.git)?\/*$/, "")
    .split("/")
    .slice(1);
  if (type === "gitlab")
    return `${[origin, ...parts.slice(0, depth)].join("/")}/api/v4/projects/${parts.slice(depth).join("%2F")}/statuses/${commit}`;
  // Forgejo may be served below a path.
  const api = type === "forgejo" ? [origin, ...parts.slice(0, -2), "api/v1"].join("/") : githubApi(origin, host);
  return `${api}/repos/${parts.slice(-2).join("/")}/statuses/${commit}`;
}

const githubApi = (origin: string, host: string): string =>
  host === "github.com" || host.endsWith(".ghe.com") ? `https://api.${host}` : `${origin}/api/v3`;

/**
 * GitLab drops the description of a state that the status has already, so the wait for approval needs a state of its own. Without `ref` the
 * status joins the commit's newest pipeline, which may be another branch's (create_commit_status_service.rb in gitlabhq/gitlabhq).
 */
function gitlabFields(name: string, description: string, ref = "HEAD") {
  const isNamed = !/^(?:HEAD|[0-9a-f]{40})$/.test(ref);
  return {
    name,
    ...(description === awaitsApprovalText && { state: "pending" }),
    ...(isNamed && { ref: ref.replace(/^refs\/(?:heads|tags)\//, "") }),
  };
}

/**
 * A project's address does not show where GitLab's own path ends and the groups begin, and a shorter path may be another program's. So the
 * search sends no token, and begins with the longest path, which is GitLab's in any case. Returns the `depth` of {@link statusUrl}, or
 * undefined if no API answers.
 * https://docs.gitlab.com/api/rest/authentication/
 */
async function findGitlabDepth(
  url: string,
  request: Omit<Parameters<typeof exchange>[1], "method">,
): Promise<number | undefined> {
  const { origin, pathname } = new URL(url);
  const parts = pathname.split("/").filter((part) => part !== "");
  // A project's name has at least two parts.
  if (parts.length <= 2) return 0;
  for (let depth = parts.length - 2; depth >= 0; depth--) {
    const root = [origin, ...parts.slice(0, depth)].join("/");
    const { status, body } = await exchange(`${root}/api/v4/user`, { ...request, method: "GET" });
    if (status === 401 && body.includes('"401 Unauthorized"')) return depth;
    // GitLab may be here and only down, so the search must not go on to another program's path.
    if (status >= 500) return undefined;
  }
  return undefined;
}

/** Never rejects. `context` names the status on the commit; a later one of that name replaces it. */
export async function reportStatus(
  { forge, ca, ref }: { readonly forge: Forge; readonly ca?: string | undefined; readonly ref?: string },
  { commit, state, description }: DueStatus,
  context: string,
  { lookUp, signal }: { readonly lookUp: (reference: string) => Promise<string>; readonly signal: AbortSignal },
): Promise<Reported> {
  const token = await lookUp(forge.token).catch((error: Error) => error);
  if (typeof token !== "string") return { isDone: false, fault: token.message };
  const anonymous = { "user-agent": `aether/${version}` };
  const headers = {
    ...anonymous,
    authorization: `${forge.type === "forgejo" ? "token" : "Bearer"} ${token.trim()}`,
    "content-type": "application/json",
  };
  const body = JSON.stringify({
    state: states[forge.type][state],
    description,
    ...(forge.type === "gitlab" ? gitlabFields(context, description, ref) : { context }),
  });
  try {
    const limits = { ca, signal, withinMs: 15_000, bytesMax: 2 ** 20 };
    const depth = forge.type === "gitlab" ? await findGitlabDepth(forge.url, { ...limits, headers: anonymous }) : 0;
    if (depth === undefined) return { isDone: false, fault: "GitLab's API does not answer; check --forge-url" };
    const { status, body: answer } = await exchange(statusUrl(forge, commit, depth), {
      ...limits,
      method: "POST",
      headers,
      body,
    });
    // GitLab refuses the state that the status has already, as after a change of the leader.
    if (status < 300 || (status === 400 && answer.includes("Cannot transition status"))) return { isDone: true, fault: "" };
    const hint = [401, 403, 404].includes(status) ? "; check --forge-url, and that the token may write statuses" : "";
    // A commit that a forced push has removed must not hold up the statuses of later ones.
    return { isDone: [400, 404, 422].includes(status), fault: `the forge answers with status ${status}${hint}` };
  } catch (error) {
    return { isDone: false, fault: `the forge cannot be reached (${(error as NodeJS.ErrnoException).code ?? "no code"})` };
  }
}
