/** Asks the cluster for the plan of some files, commits it, and follows what it starts. */
import * as Schema from "effect/Schema";
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import { objectsMax, type ApplyRequest } from "@aether/core/internal/sources/apply/commands";
import type { PlanRequest } from "@aether/core/internal/sources/apply/plan";
import { planBytesMax } from "@aether/core/internal/sources/apply/routes";
import { withChangedSpecs, type Change, type PlanAnswer } from "@aether/core/internal/sources/apply/shapes";
import { findMention, hasWellKnownName } from "@aether/core/internal/sources/file/foreign";
import { placeAt } from "@aether/core/internal/sources/file/read";
import type { FileChange } from "@aether/core/internal/sources/file/routes";
import { fleetKindOf } from "@aether/core/internal/sources/object/kinds";
import { idOf, objectText, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import { artifactsIn } from "@aether/core/internal/sources/object/artifacts";
import { OnDrift, OwnerName } from "@aether/core/internal/sources/ownership/events";
import type { Consent } from "@aether/core/internal/cluster/consent/commands";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, once, type Written } from "../base/context/api.ts";
import type { Connection } from "../base/context/connection.ts";
import type { Invocation } from "../base/terminal/command.ts";
import { exit, Failure, usage } from "../base/terminal/failure.ts";
import { printable } from "../base/terminal/printable.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { checkRoutePasswords, followRoutes, warnOfUnconfirmedProtection } from "../delivery/deploy/follow-routes.ts";
import { followToConclusion, type Following } from "../delivery/deploy/follow.ts";
import { warnOfImages } from "../maintenance/rollout/image-fault.ts";
import { faultsFailure } from "../metal/fleet-file/files.ts";
import { followStarts } from "../workloads/workload/follow-many.ts";
import { warn, warnOfUnknownNames } from "../workloads/workload/warnings.ts";
import { pageOf, type Files } from "./files.ts";
import { hasUploads, Pinner } from "./pin.ts";
import { secretsOf, withProjects, withReviewHint, type Review } from "./review.ts";
import type { ProjectValues } from "@aether/core/internal/delivery/application/commands";
import { holdsOtherVariables, refuseNewPasswords, toProjectValues, type StoredSecret } from "../delivery/compose/secrets.ts";

export interface MadePlan {
  readonly request: ApplyRequest;
  /** The request with the uploads and secrets that the plan has assumed. */
  readonly asked: PlanRequest;
  readonly plan: PlanAnswer;
  readonly projects: Files["projects"];
  /** The secrets that these Compose projects would create or change. They are stored apart from the plan. */
  readonly changedSecrets: readonly string[];
  /** Those of them that the cluster lacks. */
  readonly newSecrets: readonly string[];
  readonly values: ProjectValues;
  /** Sends the local files of the objects that change. */
  readonly upload: () => Promise<void>;
}

/** The objects as the files declare them, before their images and local files are pinned to digests. */
type ObjectsById = ReadonlyMap<string, Files["objects"][number]>;

const timeoutMs = 60_000;
const foreignHint = "correct its keys; if it is another tool's, name Aether's files instead of their folder";

/** Throws on flags that do not fit each other, or the files. */
export function parsePlanFlags(
  call: Invocation,
  { others, composeFiles, foreign, hasOnlyMachineTables }: Files,
): Omit<ApplyRequest, "objects"> {
  const owner = call.text("owner");
  const onDrift = call.text("drift");
  const prune = call.switched("prune");
  const takeOver = call.switched("take-over");
  if (owner !== undefined && !Schema.is(OwnerName)(owner))
    throw usage("--owner must be 1 to 63 letters, digits and . _ : / -", "for example --owner ci");
  if (onDrift !== undefined && !Schema.is(OnDrift)(onDrift))
    throw usage("--drift must be refuse or record", "see: aether apply --help");
  if (owner === undefined && (onDrift !== undefined || takeOver))
    throw usage("--drift and --take-over need an owner", "add --owner NAME");
  if (owner === undefined && prune && !hasOnlyMachineTables)
    throw usage("beyond pools and the objects for machines, --prune removes only what an owner has", "add --owner NAME");
  // Without an owner, all objects for machines that the files lack are pruned, so no file may be left out by a guess.
  const guessed = foreign.find(({ file }) => !hasWellKnownName(file));
  if (owner === undefined && prune && guessed !== undefined)
    throw usage(`${printable(guessed.file)} has no key of Aether's, so --prune might remove what it was to declare`, foreignHint);
  // The piped output of a command that failed is an empty file too, and must not remove everything.
  if (prune && composeFiles.length === 0 && others.every(({ tree }) => Object.keys(tree).length === 0))
    throw usage(
      "the files are empty, so --prune would remove every object",
      "to do that, apply a file with an empty table: [classes]",
    );
  return {
    ...(owner !== undefined && { owner }),
    ...(onDrift !== undefined && { onDrift }),
    prune,
    takeOver,
    replace: call.switched("replace"),
  };
}

/**
 * Changes nothing: the cluster plans as if the local files were uploaded and the Compose projects' secrets were set.
 * Throws a Failure with all faults that the cluster finds, each at its file and line. With `review`, the plan will only be shown.
 */
export async function makePlan(named: Files, session: Following, review?: Review): Promise<MadePlan> {
  const { connection, call, shell } = session;
  const files = await withProjects(named, session, secretsOf(review));
  const objectsById: ObjectsById = new Map(files.objects.map((object) => [idOf(object), object]));
  const pinner = new Pinner(connection, shell, files.isCommit);
  const request = { ...parsePlanFlags(call, files), objects: await pinner.pin(files.objects) };
  const uploads = listUploads(request.objects, objectsById);

  const compared = await compareProjectSecrets(files, session);
  if (review === undefined) await refuseNewPasswords(connection.api, compared);
  const values = toProjectValues(compared);
  const changedSecrets = compared.filter(isChangedSecret).map(({ name }) => name);
  const newSecrets = compared.filter(({ outcome }) => outcome === "created").map(({ name }) => name);
  const secrets = [...secretsOf(review), ...changedSecrets];

  const asked = { ...request, ...values, uploads, ...(secrets.length > 0 && { secrets }) };
  refuseOversizedPlan(asked);
  const plan = await clientOf(connection.api).plans.make({ body: asked, timeoutMs });
  refuseFaults(review === undefined ? plan.faults : plan.faults.map(withReviewHint), files, objectsById);

  const doubts = listDoubtfulRemovals(files, plan.changes);
  if (doubts[0] !== undefined && review === undefined) throw new Failure(exit.rejected, printable(doubts[0]), foreignHint);
  warn(shell, doubts);
  await warnOfChanges(request, plan.changes, connection, shell, secrets);

  const changedObjects = plan.changes
    .filter(({ after }) => after !== null)
    .flatMap((change) => objectsById.get(idOf(change)) ?? []);
  const upload = () => pinner.upload(changedObjects);
  return { request, asked, plan, projects: files.projects, changedSecrets, newSecrets, values, upload };
}

/** The digests of the artifacts of those objects that name files on this computer. */
function listUploads(pinned: readonly DeclaredObject[], objectsById: ObjectsById): readonly string[] {
  const withLocalFiles = pinned.filter((object) => {
    const inFile = objectsById.get(idOf(object));
    return inFile !== undefined && hasUploads(inFile);
  });
  const digests = withLocalFiles.flatMap((object) => artifactsIn(object)).map(({ digest }) => digest);
  return [...new Set(digests)];
}

const isChangedSecret = ({ name, outcome }: StoredSecret): boolean =>
  (outcome === "created" || outcome === "changed") && !holdsOtherVariables(name);

function refuseOversizedPlan(asked: PlanRequest): void {
  if (asked.objects.length <= objectsMax && Buffer.byteLength(JSON.stringify(asked)) <= planBytesMax) return;
  throw usage(
    `one plan has at most ${objectsMax} objects, of ${planBytesMax / 2 ** 20} MiB in all`,
    "split the files among several owners",
  );
}

/** The cluster names the object of each fault. Only this computer knows its file and line. */
function refuseFaults(faults: PlanAnswer["faults"], files: Files, objectsById: ObjectsById): void {
  const placed = faults.map((fault) => {
    const object = objectsById.get(fault.object ?? "");
    return object === undefined ? fault : placeAt(object, fault);
  });
  if (placed[0] !== undefined) throw faultsFailure(placed, exit.rejected, pageOf(files.others, placed[0]));
}

async function compareProjectSecrets({ projects }: Files, { connection, shell }: Following): Promise<readonly StoredSecret[]> {
  const compared: StoredSecret[] = [];
  for (const project of projects) {
    const offers = await project.storeSecrets(connection.api, { dryRun: true }).catch((error: unknown) => {
      // A viewer could guess a password by comparing it.
      if (!(error instanceof Failure) || error.reason !== "forbidden") throw error;
      shell.err(`note: the values of ${project.name} are not compared, which only an operator may do\n`);
      return [];
    });
    compared.push(...offers);
  }
  return compared;
}

const listDoubtfulRemovals = ({ foreign }: Files, changes: readonly Change[]): readonly string[] =>
  changes.flatMap((change) => {
    const file = change.action === "remove" ? findMention(foreign, change) : undefined;
    return file === undefined ? [] : `this would remove ${objectText(change)}, whose name is in ${file}, which is left out`;
  });

async function warnOfChanges(
  { objects }: ApplyRequest,
  changes: readonly Change[],
  connection: Connection,
  shell: Shell,
  secrets: readonly string[],
): Promise<void> {
  const ofFleet = changes.flatMap((change) => {
    const kind = fleetKindOf(change.kind);
    return kind === undefined ? [] : { kind, name: change.name, before: null, after: change.after as object | null };
  });
  await warnOfImages(connection.api, ofFleet, shell);
  if (changes.length === 0) return;
  const specs = objects.flatMap(({ kind, name, spec }) => {
    if (kind === "workload") return { name, spec: spec as WorkloadSpec };
    const { services = [], jobs = [] } = kind === "application" ? (spec as DeclaredApplication) : {};
    return [...services.map((service) => ({ name: service.name, spec: service.content.spec })), ...jobs];
  });
  const generated = applicationsIn(objects).flatMap(({ generatedSecrets = [] }) => generatedSecrets);
  for (const [tenant, all] of Map.groupBy(specs, ({ spec }) => spec.tenant))
    await warnOfUnknownNames(connection, shell, all, tenant, [...secrets, ...generated]);
}

const applicationsIn = (objects: readonly DeclaredObject[]): readonly DeclaredApplication[] =>
  objects.flatMap(({ kind, spec }) => (kind === "application" ? (spec as DeclaredApplication) : []));

export function commitPlan({ request, plan, values }: MadePlan, { api }: Connection, consent: Consent): Promise<Written> {
  const body = {
    ...withChangedSpecs(request, plan.changes),
    ...values,
    revision: plan.revision,
    rollOut: plan.rollouts !== undefined,
  };
  return clientOf(api).plans.apply(once({ body: { ...body, ...consent }, timeoutMs }));
}

/** As `aether run` and `aether deploy` do. It throws at the first that fails; the others go on without it. */
export async function followChanges(
  changes: readonly (Change | FileChange)[],
  written: Written,
  { connection, call, shell }: Following,
): Promise<void> {
  // The one result of -o json is printed already.
  const quiet = call.output === "json" ? { ...shell, out: () => undefined } : shell;
  const declared = changes.filter(({ action }) => action === "add" || action === "change");
  const applications = declared.flatMap(({ kind, name }) => (kind === "application" ? name : []));
  if (applications.length > 0)
    await followRoutes({ connection, call, shell }, ({ application }) => applications.includes(application));
  const workloads = declared.flatMap(({ kind, name }) => (kind === "workload" ? name : []));
  await followStarts(connection, workloads, written, call, quiet);
  const ids = changes.flatMap(({ deployments = [] }) => deployments);
  try {
    if (ids.length > 0) await followToConclusion({ connection, call, shell: quiet }, ids, "rest");
  } finally {
    // One application may fail while another gets its protection.
    await warnOfUnconfirmedProtection({ connection, call, shell }, ids);
  }
  if (applications.length > 0)
    await checkRoutePasswords({ connection, call, shell }, ({ application }) => applications.includes(application));
}
