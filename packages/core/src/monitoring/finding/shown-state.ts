/** The state that commands and the dashboard show in their lists. The field `state` keeps its released values. It loads no schemas. */
import type { ServiceShown } from "../../delivery/application/shapes.ts";
import type { ListedFindings } from "../../kernel/finding-shapes.ts";

/** Nothing with a critical finding is shown as running. */
export const shownState = <State extends string>(item: {
  readonly state: State;
  readonly findings?: ListedFindings;
}): State | "failing" => (item.state === "running" && item.findings?.[0]?.severity === "critical" ? "failing" : item.state);

export function shownServiceState(
  service: ServiceShown,
): ServiceShown["state"] | "failing" | "down" | "unreachable" | "unknown" | "completed" {
  const { state, failing, ready, findings = [] } = service;
  if (failing !== undefined) return "failing";
  if (service.isUnheard === true && (state === "running" || state === "degraded")) return "unknown";
  if (state === "running" && findings.some(({ rule }) => rule === "route-failing")) return "failing";
  if (state === "degraded" && ready === 0) return "down";
  if (shownState(service) === "running" && service.hasCompleted === true) return "completed";
  return state === "running" && findings.some(({ rule }) => rule === "routes-unserved") ? "unreachable" : shownState(service);
}

/** What the instances show now comes first, because a finding's words may be a minute old. */
export function describeProblem({ name, fullName = name, failing, trouble, findings }: ServiceShown): string | undefined {
  const problem = failing?.reason ?? trouble ?? findings?.[0]?.summary;
  // It is shown beside the service's name.
  const prefix = [`${name}: `, `${fullName}: `].find((each) => problem?.startsWith(each));
  return problem?.slice(prefix?.length);
}
