/** The restore of the cluster's state: its plan, its button, and how the last one went. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { RestorationSummary } from "@aether/core/internal/cluster/backup-job/shapes";
import { call, request } from "../data/api.ts";
import { shown } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import { describeRestoration } from "../text/acts.ts";
import { aether } from "../text/command.ts";
import { describeChange, listEffects, type Plan } from "../text/restore-plan.ts";
import { cut, valueText } from "../text/words.ts";
import { ActLine, Acts } from "./act.tsx";
import { Callout, Empty, Status } from "./basics.tsx";
import { PlannedAction } from "./planned-action.tsx";
import { consentToAll, StakesList } from "./stakes.tsx";

interface Source {
  readonly commit?: string;
  readonly atIndex?: number;
  readonly only?: readonly string[];
}

const clusterState = "backup/cluster";

export function RestoreCluster({
  source,
  ...words
}: {
  readonly source: Source;
  readonly label: string;
  readonly question: string;
}) {
  const command = aether`backup restore ${source.commit} --at-index ${source.atIndex} --only ${source.only}`;
  const path = apiPaths.backups.restore;
  return (
    <PlannedAction
      {...words}
      command={command}
      path={path}
      read={() => call<Plan>(apiPaths.backups.plan, { method: "POST", body: source })}
      terms={({ digest, stakes }) => [digest, consentToAll(stakes)]}
      apply={({ digest, stakes }) =>
        request(path, { method: "POST", body: { ...source, plan: digest, ...consentToAll(stakes) } })
      }
      follow={clusterState}
    >
      {(plan) => (
        <>
          <Changes plan={plan} command={`${command} --dry-run`} />
          <StakesList stakes={plan.stakes} />
        </>
      )}
    </PlannedAction>
  );
}

export function LastRestoration() {
  const read = useWorld<{ readonly restorations: readonly RestorationSummary[] }>(apiPaths.backups.restorations, ["restoration"]);
  const last = read.value?.restorations[0];
  return (
    <Acts of={clusterState}>
      {last && (
        <ActLine key={last.id} of={describeRestoration(last, shown().now)} serves={{}}>
          {last.before !== null && (
            <RestoreCluster
              label="Undo the restore"
              question="Go back to before the restore?"
              source={{ atIndex: last.before }}
            />
          )}
        </ActLine>
      )}
    </Acts>
  );
}

const tones = { created: "good", changed: "busy", removed: "bad" } as const;
const thingsMax = 50;
const fieldsMax = 20;

const fieldText = (value: unknown): string => (value === undefined ? "none" : cut(valueText(value), 120));

/** `command` shows all of the plan. */
export function Changes({ plan, command }: { readonly plan: Plan; readonly command: string }) {
  const { things, kept, truncated } = plan;
  const effects = listEffects(plan);
  const changing = new Set(things.map(({ noun, id }) => `${noun}/${id}`));
  return (
    <>
      {effects.length > 0 && <Callout tone="warn" text={cut(effects.join("; "), 1_000)} />}
      {things.length === 0 && (
        <Empty>{kept.length === 0 ? "Nothing: the cluster is as it was then." : "Nothing, although these differ:"}</Empty>
      )}
      <ul class="lines changes" aria-label="Changes">
        {things.slice(0, thingsMax).map((thing) => {
          const { kind, outcome, fields } = describeChange(thing);
          return (
            <li key={`${thing.noun}/${thing.id}`}>
              <Status of={kind} tone={tones[kind]}>
                <span>
                  <b>{`${thing.noun} ${thing.name ?? thing.id}`}</b> {outcome}
                </span>
              </Status>
              {fields.slice(0, fieldsMax).map(({ field, from, to }) => (
                <p>
                  <span class="quiet">{field}:</span> <del>{fieldText(from)}</del> → <ins>{fieldText(to)}</ins>
                </p>
              ))}
            </li>
          );
        })}
        {kept.slice(0, thingsMax).map(({ noun, id, name = id, why }) => (
          <li>
            <Status of="kept" tone="idle">
              <span>
                <b>{`${noun} ${name}`}</b> {changing.has(`${noun}/${id}`) ? "stays in part" : "stays as it is"}: {why}
              </span>
            </Status>
          </li>
        ))}
      </ul>
      {(truncated || Math.max(things.length, kept.length) > thingsMax) && (
        <Empty command={command}>There is more than this page shows:</Empty>
      )}
    </>
  );
}
