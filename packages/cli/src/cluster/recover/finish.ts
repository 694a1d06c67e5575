/**
 * The steps of `aether cluster recover` after its decision is in the journal. Each step is idempotent: the command can be killed at any
 * point, and the next run resumes from the first step.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { FinishedRecovery } from "@aether/node/internal/cluster/recovery/recover-folder";
import { clientOf, type Api } from "../../base/context/api.ts";
import { withContext, type Connection } from "../../base/context/connection.ts";
import { saveContext, type Context } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { writeJournal } from "../../base/home/journal.ts";
import { removeRecoverJournal, type RecoverJournal } from "../../base/home/recover-journal.ts";
import { ownName } from "../../base/pki/person.ts";
import { issuePeople, type Authority } from "../../base/pki/pki.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { stepProgress } from "../../base/terminal/progress.ts";
import { printResult, type Shown } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { contextFor } from "../provision/identity.ts";
import type { Did } from "../provision/steps.ts";
import { summariseRecovery } from "./report-text.ts";

export interface DecidedRecovery {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly decided: RecoverJournal;
}

export interface Recovering extends DecidedRecovery {
  readonly withinMs: number;
  readonly inform: (text: string) => void;
  /** Runs the next of the survivor's `stepNames`. */
  readonly step: <A>(run: () => Promise<Did<A>>) => Promise<A>;
}

/** The member whose disk goes on: a process on this computer, or a daemon on its machine. */
export interface Survivor {
  readonly stepNames: readonly string[];
  /** Where its log is, for a hint. */
  readonly log: string;
  readonly recoverDisk: () => Promise<Did<FinishedRecovery>>;
  readonly openAuthority: () => Promise<Authority>;
  /** Sets the other members aside. Afterwards the survivor runs. */
  readonly takeOver: (r: Recovering, authority: Authority) => Promise<void>;
  /** The steps once it leads. */
  readonly settle: (r: Recovering, connection: Connection, recovered: FinishedRecovery) => Promise<void>;
  /** What follows when the recovery's journal is gone, so that its failure does not keep other commands locked out. */
  readonly conclude: (r: Recovering, connection: Connection, recovered: FinishedRecovery) => Promise<Shown>;
}

const waitMs = 120_000;

export async function completeRecovery(recovery: DecidedRecovery, survivor: Survivor): Promise<void> {
  const { call, shell, folder } = recovery;
  const r = { ...recovery, ...numberSteps(survivor.stepNames, shell), withinMs: call.duration("timeout") ?? waitMs };
  const recovered = await r.step(survivor.recoverDisk);
  const { authority, context } = await r.step(() => issueCertificates(r, survivor));
  await survivor.takeOver(r, authority);
  await withContext(context, async (connection) => {
    const index = await r.step(() => awaitLeadership(r, connection.api, survivor.log));
    await survivor.settle(r, connection, recovered);
    await removeRecoverJournal(folder);
    const { fields, text } = await survivor.conclude(r, connection, recovered);
    printResult(call, shell, { ...summariseRecovery(recovered.report), index, retired: recovered.retired, ...fields }, text);
  });
}

function numberSteps(names: readonly string[], shell: Shell): Pick<Recovering, "inform" | "step"> {
  const progress = stepProgress(names, { ...shell, now: () => performance.now() });
  let begun = 0;
  const step: Recovering["step"] = async (run) => {
    progress.begin(begun);
    begun += 1;
    try {
      const { result, detail } = await run();
      progress.done(detail);
      return result;
    } catch (error) {
      progress.failed(errorText(error));
      throw error;
    }
  };
  return { step, inform: progress.inform };
}

/** From here on this computer's journal and context are those of the new cluster. */
async function issueCertificates(
  { shell, folder, decided: { next } }: Recovering,
  survivor: Survivor,
): Promise<Did<{ readonly authority: Authority; readonly context: Context }>> {
  const authority = await survivor.openAuthority();
  await issuePeople(authority, ownName(shell.env));
  await writeJournal(folder.journal, next);
  const context = contextFor(next, authority);
  // A disk from elsewhere gives this computer a cluster that it had no context of.
  await saveContext(shell.home, context, next.provider === "local");
  return { result: { authority, context }, detail: "for the new cluster id" };
}

/** A read that is not stale proves that the member leads and commits. */
async function awaitLeadership({ decided, withinMs, inform }: Recovering, api: Api, log: string): Promise<Did<number>> {
  const hint = `run this again; its log tells more: ${log}`;
  const wait = { what: `${decided.node} leads`, withinMs, everyMs: 250, inform, hint, waitsOut: () => true };
  const { index } = await waitFor(wait, async () => ({ ready: await clientOf(api).cluster.get({ timeoutMs: 5_000 }) }));
  return { result: index, detail: `entry ${index} is applied` };
}
