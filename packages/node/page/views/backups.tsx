/** The backups, and what a restore of one would change. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { BackupsAnswer } from "@aether/core/internal/cluster/backup-job/shapes";
import { call } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { isPast, mayChange, shown } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action } from "../parts/action.tsx";
import { Callout, Card, Empty, Facts, Heading, Loaded, Time } from "../parts/basics.tsx";
import { consentToAll, StakesList } from "../parts/stakes.tsx";
import { Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { counted, cut, durationText, sizeText } from "../text/words.ts";
import { Changes, listEffects, type Plan } from "../parts/restore-plan.tsx";

type Answer = typeof BackupsAnswer.Type;

export const view: View = { List: Backups, One: Backup, search };

async function search(): Promise<readonly Hit[]> {
  const { backups } = await call<Answer>(`${apiPaths.backups.list}?limit=100`);
  return [
    { kind: "Action", name: "Back up now", to: { view: "backups" }, button: "Back up now" },
    ...backups.map(({ commit, cause }) => ({
      kind: "Backup",
      name: commit.slice(0, 8),
      to: { view: "backups", id: commit.slice(0, 12) },
      detail: cause,
      actions: ["Restore"],
    })),
  ];
}

function Backups() {
  const read = useRead<Answer>(`${apiPaths.backups.list}?limit=1000`, { nouns: ["backup"] });
  return (
    <>
      <Heading title="Backups">
        <Action
          label="Back up now"
          command={aether`backup create`}
          path={apiPaths.backups.trigger}
          done="The newest backup holds the present state."
        />
      </Heading>
      <Loaded read={read}>
        {(answer) => (
          <>
            {!isPast() && <BackupStatus answer={answer} />}
            <div class="card">
              <Table
                label="Backups, the newest first"
                rows={answer.backups.filter(({ index }) => !isPast() || index <= shown().index)}
                keyOf={({ commit }) => commit}
                empty={<Empty command="aether backup create">There is no backup. An operator makes one with:</Empty>}
                columns={{
                  Backup: ({ commit }) => (
                    <a href={href({ view: "backups", id: commit.slice(0, 12) })}>
                      <code>{commit.slice(0, 8)}</code>
                    </a>
                  ),
                  Made: ({ at }) => <Time at={at} />,
                  Cause: ({ cause }) => cause,
                  Things: ({ things }) => things,
                  Changed: ({ changed }) => changed,
                  Pushed: ({ pushed }) => answer.schedule.remote !== null && (pushed ? "yes" : "no"),
                  Moment: ({ index }) => <a href={href({ at: index })}>entry {index}</a>,
                }}
              />
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

const BackupStatus = ({ answer: { schedule, repository, failed, pushFailed, drill } }: { readonly answer: Answer }) => (
  <>
    {failed !== null && <Callout tone="bad" text={`The last backup failed: ${failed.why}; ${failed.hint}`} />}
    {pushFailed !== null && <Callout tone="warn" text={`The last push failed: ${pushFailed.why}; ${pushFailed.hint}`} />}
    <div class="card">
      <Facts
        of={{
          Schedule: schedule.enabled ? `after changes, and every ${durationText(schedule.intervalMs)}` : "off",
          Remote: schedule.remote ?? "none",
          Size: sizeText(repository.bytes),
          "Last drill": drill === null ? "never" : [drill.sound ? "passed " : "failed ", <Time at={drill.at} />],
        }}
      />
    </div>
  </>
);

/** A restore's plan is read only while the person may change things. Otherwise the backup's differences are read, and reversed. */
function Backup({ id }: { readonly id: string }) {
  const mayPlan = mayChange();
  const read = useRead<Plan>(mayPlan ? apiPaths.backups.plan : apiPaths.backups.diff(id), {
    nouns: ["restoration"],
    body: mayPlan ? { commit: id } : undefined,
  });
  const plan = read.value && (mayPlan ? read.value : reverseDiff(read.value));
  const count = plan === undefined ? 0 : plan.created + plan.changed + plan.removed;
  const effects = plan && listEffects(plan);
  return (
    <>
      <Heading title={`Backup ${id.slice(0, 8)}`}>
        {plan !== undefined && <button onClick={read.again}>Compare again</button>}
        {plan !== undefined && count > 0 && (
          <Action
            label="Restore"
            command={aether`backup restore ${id}`}
            path={apiPaths.backups.restore}
            body={() => ({ commit: id, plan: plan.digest, ...consentToAll(plan.stakes) })}
            kind="danger"
            question={`Restore backup ${id.slice(0, 8)}?`}
            done="The restore has begun."
          >
            <p>
              It brings back {plan.created}, changes {plan.changed} and removes {counted(plan.removed, "thing")}.{" "}
              {cut(effects!.join("; "), 400)}
            </p>
            <StakesList stakes={plan.stakes} />
          </Action>
        )}
      </Heading>
      {effects !== undefined && effects.length > 0 && <Callout tone="warn" text={cut(effects.join("; "), 1_000)} />}
      <Card
        title="What a restore would change now"
        tools={plan && <span class="quiet">{counted(plan.unchanged, "thing")} unchanged</span>}
      >
        <Loaded read={read}>{() => <Changes plan={plan!} command={aether`backup diff ${id}`} />}</Loaded>
      </Card>
    </>
  );
}

const opposites = { created: "removed", changed: "changed", removed: "created" } as const;

/** A diff leads from the backup to now, and a restore goes the other way. */
const reverseDiff = (diff: Plan): Plan => ({
  ...diff,
  created: diff.removed,
  removed: diff.created,
  things: diff.things.map((thing) => ({
    ...thing,
    kind: opposites[thing.kind],
    fields: thing.fields.map(({ field, from, to }) => ({ field, from: to!, to: from! })),
  })),
});
