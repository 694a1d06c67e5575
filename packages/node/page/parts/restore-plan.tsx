/** What a restore of the cluster's state would change. */
import type { RestorePlan } from "@aether/core/internal/cluster/backup-job/shapes";
import { cut, valueText } from "../text/words.ts";
import { Empty, Status } from "./basics.tsx";
import { Table } from "./table.tsx";

export type Plan = Omit<typeof RestorePlan.Type, "source">;

export const listEffects = (plan: Plan): readonly string[] => [
  ...(plan.disrupted ?? []).map(({ name, effect }) => `${name} would be ${effect}`),
  ...(plan.deployments ?? []).flatMap(({ service, rolledBack, returnsTo }) => [
    ...(rolledBack === null ? [] : [`${rolledBack} would be rolled back`]),
    ...(returnsTo === null ? [] : [`${service} would return to ${returnsTo}`]),
  ]),
  ...(plan.closedEntrances ?? []).map((node) => `the entrance ${node} would close`),
  ...(plan.revertedSecrets ?? []).map(
    ({ name, removed, usedBy }) =>
      `the secret ${name} of ${usedBy.join(", ")} would ${removed ? "be removed" : "get its earlier value"}`,
  ),
  ...(plan.missingVolumes ?? []).map((volume) => `the volume ${volume} is gone`),
  ...(plan.missingArtifacts ?? []).map(({ file }) => `the artifact ${file} is gone`),
];

const outcomes = { created: ["good", "comes back"], changed: ["busy", "changes"], removed: ["bad", "is removed"] } as const;

/** `command` shows all of the plan. */
export const Changes = ({ plan: { things, kept, truncated }, command }: { readonly plan: Plan; readonly command: string }) => (
  <>
    <Table
      label="Changes"
      rows={things}
      empty={
        <Empty>{kept.length === 0 ? "Nothing: the cluster is as this backup has it." : "Nothing, although these differ:"}</Empty>
      }
      columns={{
        Thing: (thing) => `${thing.noun} ${thing.id}`,
        Outcome: ({ kind }) => <Status of={outcomes[kind][1]} tone={outcomes[kind][0]} />,
        "Now → after the restore": ({ kind, fields }) =>
          kind === "changed" &&
          fields.slice(0, 20).map(({ field, from, to }) => (
            <div>
              {field}: <del>{cut(valueText(from), 120)}</del> → <ins>{cut(valueText(to), 120)}</ins>
            </div>
          )),
      }}
    />
    {kept.slice(0, 20).map((thing) => (
      <p class="more">{`${thing.noun} ${thing.id} stays as it is: ${thing.why}`}</p>
    ))}
    {truncated && <Empty command={command}>There is more than this page shows:</Empty>}
  </>
);
