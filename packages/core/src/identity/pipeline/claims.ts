/** What the claims of GitHub Actions, GitLab and Forgejo mean for a trust rule. Forgejo uses GitHub's names. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { PipelineJob } from "../login/events.ts";
import type { TrustRule } from "./state.ts";

type Claims = Readonly<Record<string, unknown>>;

/** A repository's name can pass to a stranger, and its id cannot. `sub` is for issuers without such an id. */
const repositoryClaims = ["repository_id", "project_id", "sub"];

/**
 * The triggers that only a repository's own people have. Others, such as `pull_request_target`, can run a fork's code with the id and the
 * branch of the repository itself. So a rule admits another trigger only by naming it.
 */
const ownTriggers = {
  event_name: ["push", "workflow_dispatch", "schedule", "release"],
  pipeline_source: ["push", "web", "schedule", "api", "trigger"],
};

/** Refuses claims that would admit strangers, or nobody. */
export function validateClaims({ claims }: TrustRule): Rejection | null {
  const names = new Set(claims.map(({ name }) => name));
  if (names.size < claims.length) return reject("invalid", "a claim is named twice", "make one rule for each value");
  if (claims.some(({ value }) => value.includes("*")))
    return reject("invalid", "claims are compared exactly, so a * matches nothing", "leave that claim out, or name one value");
  if (!repositoryClaims.some((name) => names.has(name)))
    return reject(
      "invalid",
      "the rule names no repository by its id, so the jobs of strangers could log in",
      "add --claim repository_id=NUMBER, or for GitLab --claim project_id=NUMBER",
    );
  if (names.has("project_id") && names.has("ref") && !names.has("ref_type"))
    return reject("invalid", "GitLab's claim ref also matches a tag of that name", "use --claim ref_path=refs/heads/BRANCH");
  return null;
}

/** Why the rule does not admit a verified token, or null. The caller may be a stranger, so it quotes only the token. */
export function findMismatch(rule: TrustRule, token: Claims): string | null {
  const describe = (name: string): string =>
    `its ${name} is ${JSON.stringify(readClaim(token, name)?.slice(0, 255)) ?? "missing"}`;
  const differing = rule.claims.find(({ name, value }) => readClaim(token, name) !== value);
  if (differing !== undefined) return describe(differing.name);
  for (const [name, triggers] of Object.entries(ownTriggers)) {
    if (token[name] === undefined || rule.claims.some((claim) => claim.name === name)) continue;
    if (!triggers.includes(readClaim(token, name) ?? "")) return `${describe(name)}, which the rule would have to name`;
  }
  return null;
}

/** What a token says of its job. What it does not say is empty. */
export function describeJob(token: Claims): Omit<PipelineJob, "keyDigest"> {
  const first = (...names: readonly string[]): string =>
    (names.map((name) => readClaim(token, name)).find(Boolean) ?? "").replaceAll(/[^ -~]/g, "?").slice(0, 255);
  return {
    repository: first("repository", "project_path", "sub"),
    ref: first("ref_path", "ref"),
    commit: first("sha"),
    run: first("run_id", "pipeline_id"),
    startedBy: first("actor", "user_login"),
  };
}

function readClaim(token: Claims, name: string): string | undefined {
  const value = token[name];
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean" ? String(value) : undefined;
}
