/** A host installs its first role bundle by itself, outside of any rollout, and reports each step that it has finished. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { NodeRoleAnswer } from "@aether/core/internal/bundles/node-role/routes";
import { useWorld } from "../../data/use-read.ts";
import type { Slots } from "../../data/views.ts";
import { withQuery } from "../../text/place.ts";
import { counted, sentenceCase } from "../../text/words.ts";
import { Callout, Card, Facts, Status, ThingLink } from "../basics.tsx";
import { Steps } from "../steps.tsx";
import { Table } from "../table.tsx";

const useRoles = (query: Parameters<typeof withQuery>[1] = {}): readonly NodeRoleAnswer[] =>
  useWorld<{ readonly nodes: readonly NodeRoleAnswer[] }>(withQuery(apiPaths.nodeRoles.list, query), ["node-role"]).value
    ?.nodes ?? [];

const RoleStatus = ({ state }: Pick<NodeRoleAnswer, "state">) =>
  state === "installed" ? <Status of={state} tone="good" /> : <Status of={state} />;

export function RoleInstallations() {
  const open = useRoles().filter(({ state }) => state !== "installed");
  return open.length === 0 ? null : (
    <Card title="Installations of role bundles">
      <Table
        label="Nodes that have yet to install their role"
        rows={open}
        keyOf={({ node }) => node}
        columns={{
          Node: ({ node }) => <ThingLink thing={`node/${node}`} />,
          State: ({ state }) => <RoleStatus state={state} />,
          Role: ({ role }) => role,
          "Last step": ({ steps }) => steps.at(-1)?.text,
          Status: ({ why }) => why,
        }}
      />
    </Card>
  );
}

export function NodeRole({ node: { name } }: Slots["node.cards"]) {
  const found = useRoles({ prefix: name, limit: 1 }).find(({ node }) => node === name);
  if (found === undefined) return null;
  const { role, state, why, installed, steps, drift, driftCount } = found;
  return (
    <Card title="Role bundle" tools={<RoleStatus state={state} />}>
      {why !== "" && <Callout tone={state === "failed" ? "bad" : "busy"} text={sentenceCase(why)} />}
      <Facts of={{ Role: role, Version: installed?.version, "Last step": steps.at(-1)?.text }} />
      {steps.length > 0 && (
        <Steps titles={[...steps.map(({ step }) => step), ...(state === "installing" ? ["…"] : [])]} current={steps.length} />
      )}
      {driftCount > 0 && (
        <Callout tone="warn" text={`${counted(driftCount, "difference")} from the bundle: ${drift.join("; ")}`} />
      )}
    </Card>
  );
}
