/** Which nodes a list shows. It loads nothing at run time, because the CLI applies it to changes too. */
import type { NodeAnswer } from "./node.ts";

export const roleChoices = ["all", "agent", "member"] as const;

export interface NodeFilter {
  readonly role: string;
  readonly class?: string | undefined;
  readonly pool?: string | undefined;
  /** Of the member or of the agent. */
  readonly contact?: string | undefined;
  /** Each is `KEY=VALUE`, or `KEY` for any value. */
  readonly labels: readonly string[];
}

export function isListed(node: NodeAnswer, filter: NodeFilter): boolean {
  const { roles, contact, agent } = node;
  return (
    agent?.left !== true &&
    (filter.role === "all" || roles.some((role) => role === filter.role)) &&
    (filter.class === undefined || filter.class === agent?.class) &&
    (filter.pool === undefined || filter.pool === agent?.pool) &&
    (filter.contact === undefined || filter.contact === contact || filter.contact === agent?.contact) &&
    filter.labels.every((wanted) =>
      Object.entries(allLabelsOf(node)).some(([key, value]) => wanted === key || wanted === `${key}=${value}`),
    )
  );
}

export const allLabelsOf = ({ machineLabels, agent }: NodeAnswer) => ({ ...machineLabels, ...agent?.labels });
