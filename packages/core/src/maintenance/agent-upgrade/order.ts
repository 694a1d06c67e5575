/** What an agent is told in an operation of the kind `agent-upgrade` (docs/internals/cluster.md). Agents load this: no Schema. */

export const agentUpgradeKind = "agent-upgrade";

/** The same for both steps. `stage` is done when the agent holds the release; `trial` when it runs it for good. */
export interface AgentUpgradeOrder {
  readonly release: string;
  /** Its bundles, which are artifacts. An agent that holds the release needs none. */
  readonly bundles: readonly { readonly platform: string; readonly digest: string }[];
  /** The operator has allowed a downgrade. */
  readonly allowOlder: boolean;
  /** The longest time of a trial. */
  readonly withinMs: number;
  /** The operation ends after `stage`, so that a later one finds the release on the nodes. */
  readonly stageOnly?: true;
}
