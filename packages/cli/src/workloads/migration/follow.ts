/** Starts a live migration, and follows it to its end. */
import { randomBytes } from "node:crypto";
import type { MigrationShown } from "@aether/core/internal/migration/vm/routes";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { MigrateInstance } from "@aether/core/internal/migration/vm/commands";
import { workloadOf } from "@aether/core/internal/workloads/placement/state";
import { unrecorded } from "@aether/core/internal/workloads/placement/machine-record";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { poll } from "../../base/context/poll.ts";
import { orNull } from "../../base/placement/read.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { momentText } from "../../base/terminal/moment.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const pollMs = 100;

/** Resolves with the id of its operation. */
export async function startMigration(
  api: Api,
  body: Omit<typeof MigrateInstance.Type, "type" | "id" | "cause" | "keepMs">,
): Promise<string> {
  const id = randomBytes(4).toString("hex");
  const waiting = { what: "the machine can migrate", withinMs: unrecorded.patienceMs, everyMs: 200 };
  return waitFor<string>(waiting, async () => {
    try {
      await clientOf(api).migrations.start(id, once({ body }));
      return { ready: id };
    } catch (error) {
      if (error instanceof Failure && error.message.endsWith(unrecorded.why)) return { waiting: error.message };
      throw error;
    }
  });
}

/** Tells its progress on stderr. Throws unless the machine has moved. */
export async function followMigration(api: Api, id: string, instance: string, shell: Shell): Promise<MigrationShown> {
  const ended = await watchProgress(api, id, shell);
  const migration = await orNull(clientOf(api).migrations.get(id));
  if (migration?.phase === "committed") return migration;
  const why = migration?.why || ended.targets[0]?.why || ended.why;
  throw new Failure(exit.failed, `${instance} has not migrated: ${why}`, `see: aether workload show ${workloadOf(instance)}`);
}

/** Tells the status of an operation's only target on stderr, until the operation ends. */
export function watchProgress(api: Api, id: string, shell: Shell): Promise<OperationAnswer> {
  const hint = `it goes on; follow it: aether operation show ${id} --watch; or: aether operation cancel ${id}`;
  return untilInterrupted(shell, () => watch(api, id, shell), hint);
}

async function watch(api: Api, id: string, shell: Shell): Promise<OperationAnswer> {
  let told = "";
  for await (const { now } of poll(shell, () => clientOf(api).operations.get(id), pollMs)) {
    if (now.endedAt !== null) return now;
    const status = now.targets[0]?.status || (now.blocker?.why ?? "");
    if (status === "" || status === told) continue;
    // On a terminal, a line of progress replaces the one of the same stage.
    const isRedrawn = shell.errIsTerminal && status.split(":", 1)[0] === told.split(":", 1)[0];
    const line = `${momentText(Date.now())}  ${status}`;
    shell.err(shell.errIsTerminal ? `${isRedrawn ? "\u001B[1A\u001B[J" : ""}${line.slice(0, shell.columns - 1)}\n` : `${line}\n`);
    told = status;
  }
  throw new Error("a poll does not end");
}
