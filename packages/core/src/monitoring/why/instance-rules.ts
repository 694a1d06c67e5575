/**
 * Why one instance fails. The rules are tried in this order:
 *
 * 1. Causes that the failure itself names: a lost node, a missing secret, an awaited service or disk, one of its limits, a full disk, an
 *    end that nobody saw.
 * 2. The general rule (suspects.ts). Its evidence is the instance's course (runs.ts): a definition or a secret with which it has had no
 *    steady run. A needed service that fails is evidence too, and so is a full disk or volume.
 * 3. Otherwise the cause is unknown.
 */
import { statusText } from "../../delivery/application/candidate-health.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import { targets } from "../../maintenance/operation/state.ts";
import { activePlacementsOf, isOwn } from "../../network/status/refusals.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { showLastLines } from "../../workloads/placement/failure.ts";
import type { PlacementReport } from "../../workloads/placement/report.ts";
import { isUnseen } from "../../workloads/placement/unseen-exit.ts";
import { isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import { volumesOfWorkload } from "../../workloads/placement/volume-users.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { isReady, type Workload } from "../../workloads/placement/instances.ts";
import { secretStoreOutages } from "../../workloads/secret-store-outage/state.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import { newestPathsIn, newestPathsOf, referencesIn, secretPathsOf } from "../../workloads/spec/secrets.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { templateAt, workloads } from "../../workloads/workload/state.ts";
import {
  askOperator,
  because,
  fault,
  firstOf,
  isMild,
  isTenant,
  likely,
  link,
  notBefore,
  unknown,
  type Explanation,
  type Inquiry,
  type Rule,
} from "./chain.ts";
import { findTemplateChange } from "./definitions.ts";
import { asEvidence, circumstantial, type Evidence } from "./evidence.ts";
import {
  describeOutside,
  afterStopOfNeed,
  explainOutside,
  listFailingNeeds,
  explainRefusal,
  explainSecretChange,
  hasFirstValue,
  listSecretChanges,
  listUnmetNeeds,
  secretName,
  withOutsideRival,
} from "./needs.ts";
import { absenceRules, explainNode, failedOperation, fullDisk, fullDiskAround } from "./node-rules.ts";
import { isFailure, readCourse, steadyMs, type Course } from "./runs.ts";
import { findCause } from "./suspects.ts";
import { explainArrivingDisk, fullVolume } from "./volume-rules.ts";
import { isPlainFolder } from "../../workloads/spec/drivers.ts";
import { explainAwaitedDisk } from "../../storage/cloud-disk/show.ts";
import { answerOf } from "../../storage/cloud-disk/state.ts";
import { disksOfPlacement } from "../../storage/cloud-disk/users.ts";
import { awaitedServiceOf, causeOf } from "../../workloads/placement/causes.ts";

interface Failure {
  readonly workload: Workload;
  readonly placement: Placement;
  readonly template: Template;
  readonly course: Course;
  /** What its node says of the failure, and the same for readers. */
  readonly report: PlacementReport;
  readonly message: string;
}

export const instanceName = ({ world }: Inquiry, { row }: Placement): string =>
  fullNameOfPart(world, `${row.workload}.${row.slot}`) ?? `${row.workload}.${row.slot}`;

/** Whether the rows alone suggest a failure. A crash of a minute ago still counts, since a crash loop is ready in between. */
export function mayFail({ world, now }: Inquiry, { row: workload }: Workload, { row }: Placement): boolean {
  const report = row.report?.state;
  if (row.ended === "failed" || row.ended === "refused") return row.stop === null && row.run === workload.run;
  if (!isActive(row)) return false;
  if (placementPresence(world, row) !== "present") return true;
  return report !== undefined && (isFailure(report) || (report.restarts > 0 && now - row.since < steadyMs));
}

export function explainInstance(workload: Workload, placement: Placement, inquiry: Inquiry): Explanation | undefined {
  const { world } = inquiry;
  const { id, row } = placement;
  if (!mayFail(inquiry, workload, placement)) return undefined;
  const thing = `placement/${id}`;
  const title = `${instanceName(inquiry, placement)} on ${row.node}`;
  if (row.ended === null && placementPresence(world, row) !== "present") {
    const silence = link(thing, `nothing is heard of ${title}`);
    const node = explainNode(row.node, inquiry, absenceRules.toReversed());
    return node === undefined ? unknown(silence) : because(silence, node);
  }
  const course = readCourse(inquiry, workload, placement);
  const state = row.report?.state;
  const lastFailure = course.failures.findLast(({ event }) => event.id === id && event.state.run === state?.run)?.event.state;
  const failed = state !== undefined && isFailure(state) ? state : lastFailure;
  if (failed === undefined || row.report === null) return undefined;

  const message = statusText(inquiry.world, { ...placement, row: { ...row, report: { ...row.report, state: failed } } });
  const template = templateAt(workload.row, row.revision) ?? workload.row.spec.template;
  const { text, gravity, isCrashLoop = false } = describeState(inquiry, placement, course);
  const symptom = link(
    thing,
    `${title} ${message.startsWith("it waits ") && gravity !== "mild" ? "is not ready" : text}: ${message}`,
    course.failures[0] ?? { at: row.since },
  );
  const cause = firstOf(instanceRules, { workload, placement, template, course, report: failed, message }, inquiry);
  const lastLines = cause?.lastLines ?? showLastLines([placement]);
  const crashLoop = isCrashLoop ? placement : undefined;
  if (cause !== undefined)
    return { ...because(notBefore(symptom, cause), withOutsideRival(cause, template), gravity), lastLines, crashLoop };
  return {
    ...unknown(symptom, `aether logs ${instanceName(inquiry, placement)}`),
    gravity,
    lastLines,
    crashLoop,
    note: describeOutside(template),
  };
}

/** The failure began with an end that nobody saw, and the program has not ended by itself since. */
const wasInterrupted = ({ failures }: Course): boolean =>
  failures[0]?.event.state.phase === "restarting" && failures.every(({ event }) => isUnseen(event.state.exit));

/** An instance that has been ready for so long since its last crash has recovered, for now. */
const recoveredMs = 5_000;

function describeState(
  { world, now }: Inquiry,
  placement: Placement,
  course: Course,
): Pick<Explanation, "gravity"> & { text: string; isCrashLoop?: true } {
  const { ended, report, since } = placement.row;
  if (ended !== null) return { text: ended === "refused" ? "cannot start" : "has failed" };
  if (report !== null && causeOf(report.state) === "no-room") return { text: "is stopped" };
  if (isReady(world, placement) && wasInterrupted(course)) return { text: "runs again, but was interrupted", gravity: "mild" };
  const crashes = new Set(
    course.failures.flatMap(({ event: { state } }) => (state.phase === "restarting" ? state.restarts : [])),
  );
  if (isReady(world, placement) && (crashes.size < 2 || now - since >= recoveredMs))
    return { text: "runs again, but has crashed", gravity: "mild" };
  if (crashes.size >= 2) return { text: "keeps crashing", isCrashLoop: true };
  return { text: report?.state.phase === "restarting" ? "has crashed" : "is not ready" };
}

/** Goes on from a fact to the change of such keys that has brought it about, if there is one. */
function withDefinition(fact: Explanation, keys: RegExp, failure: Failure, inquiry: Inquiry): Explanation {
  const [last] = fact.links;
  const found = findTemplateChange(inquiry, failure.workload, failure.template);
  if (last === undefined || found === undefined || found.keys.length === 0 || (found.index ?? 0) <= failure.course.steadyStart)
    return fact;
  const isProven = found.keys.some(({ key }) => keys.test(key));
  return { ...because(last, isProven ? found.explanation : likely(found.explanation)), next: fact.next };
}

const wordsOf = ({ message, placement }: Failure): string => [message, ...(placement.row.lastLines?.lines ?? [])].join("\n");

const listFullVolumes = ({ workload, placement }: Failure, inquiry: Inquiry, withFolders: boolean): readonly Explanation[] =>
  volumesOfWorkload(inquiry.world, workload.id)
    .filter(({ row }) => row.node === placement.row.node && (withFolders || !isPlainFolder(row.driver)))
    .flatMap((volume) => fullVolume(volume, inquiry) ?? [])
    .filter((explanation) => !isMild(explanation));

const missingSecret: Rule<Failure> = (failure, inquiry) => {
  const { world } = inquiry;
  if (!/\bsecrets?\b/.test(failure.message)) return undefined;
  const [outage] = isTenant(inquiry) ? [] : world.all(secretStoreOutages);
  const paths = secretPathsOf(failure.template, failure.workload.row.spec.tenant);
  const path = paths.find(
    (each) => world.get(secrets, each)?.row.sealed == null && failure.message.includes(secretName(inquiry, each)),
  );
  const [removal] = path === undefined ? [] : listSecretChanges(inquiry, path);
  if (removal !== undefined) return explainSecretChange(inquiry, removal);
  if (outage !== undefined) {
    const text = `the secret store ${outage.id} cannot be read: ${outage.row.why}`;
    return fault(link(`secret-store-outage/${outage.id}`, text, outage), `aether secret store check ${outage.id}`);
  }
  if (path === undefined) return undefined;
  const name = secretName(inquiry, path);
  const lack = fault(link(`secret/${path}`, `there is no secret ${name}`), `aether secret set ${shellWord(name)} -`);
  return withDefinition(lack, /^/, failure, inquiry);
};

const awaitedService: Rule<Failure> = ({ report, template, placement }, inquiry) =>
  awaitedServiceOf(report) === undefined ? undefined : listUnmetNeeds(template, [placement.row.node], inquiry)[0];

const awaitedDisk: Rule<Failure> = ({ placement: { id, row }, report }, inquiry) => {
  const wait = explainAwaitedDisk(inquiry.world, row);
  if (wait !== undefined) return fault(link(`placement/${id}`, wait), isTenant(inquiry) ? askOperator : "aether health");
  if (causeOf(report) !== "cloud-disk" || !isActive(row)) return undefined;
  const disks = disksOfPlacement(inquiry.world, row);
  const unmounted = disks.find(
    ({ row: { attachment } }) => attachment?.node !== row.node || answerOf(attachment)?.state !== "mounted",
  );
  const disk = unmounted ?? disks[0];
  return disk && explainArrivingDisk(disk, row.node, inquiry);
};

const limits = [
  { key: "memory", valueOf: ({ resources }: Template) => bytesText(resources.memoryBytes) },
  { key: "disk", valueOf: ({ resources }: Template) => bytesText(resources.diskBytes) },
  { key: "timeout", valueOf: ({ timeoutMs = 0 }: Template) => `${timeoutMs / 1_000} s` },
];

/** A changed limit is the cause also if the instance has worked with it for a while: memory and disks fill slowly. */
const reachedLimit: Rule<Failure> = (failure, inquiry) => {
  const { workload, template, report, course } = failure;
  // The exit stays in the reports of the next run.
  const isOutOfMemory = report.exit?.oom === true && report.phase !== "running";
  const reached = causeOf(report) ?? (isOutOfMemory ? "memory" : undefined);
  const limit = limits.find(({ key }) => key === reached);
  if (limit === undefined) return undefined;
  const text = `it needs more ${limit.key === "timeout" ? "time" : limit.key} than it may use (${limit.key} = ${limit.valueOf(template)})`;
  const fact = link(`workload/${workload.id}`, text);
  const next = `raise \`${limit.key}\` in its file`;
  const found = findTemplateChange(inquiry, workload, template);
  const precedes = (found?.index ?? 0) <= (course.failures[0]?.index ?? Infinity);
  if (precedes && found?.keys.some(({ key }) => key.startsWith(limit.key)) === true) return because(fact, found.explanation);
  const cause = found?.isFirst === true && course.steadyStart === 0 ? undefined : changedBeforeOnset(failure, inquiry);
  return cause === undefined ? fault(fact, next) : because(fact, { next, ...cause });
};

/** A folder takes writes beyond its size, so being full proves something only if the program says that it has no room. */
const noSpace: Rule<Failure> = (failure, inquiry) => {
  const complains = /ENOSPC|EDQUOT|no space left|quota exceeded|disk (?:is )?full|is full/i.test(wordsOf(failure));
  const saysSo = complains || causeOf(failure.report) === "no-room";
  return (
    (saysSo ? explainNode(failure.placement.row.node, inquiry, [fullDisk]) : undefined) ??
    listFullVolumes(failure, inquiry, saysSo)[0]
  );
};

/** The operation itself has recorded that this instance did not come back. */
const failedHostUpdate: Rule<Failure> = ({ placement: { row } }, inquiry) => {
  const isNamed = inquiry.world
    .by(targets, "node", `${row.node}/held`)
    .some((each) => each.row.why.includes(`${row.workload}.${row.slot}`));
  return isNamed ? explainNode(row.node, inquiry, [failedOperation]) : undefined;
};

const networkKeys = /^(?:uses|internet|networks|own_network)/;

const refusedConnection: Rule<Failure> = (failure, inquiry) => {
  const { id, row } = failure.workload;
  const refusal = explainRefusal(row.spec.service ?? id, inquiry);
  // A refusal has no time, and may be a harmless one of long ago. It counts only together with a change of who may talk to whom.
  const keys = refusal && findTemplateChange(inquiry, failure.workload, failure.template)?.keys;
  const isNew = keys?.some(({ key }) => networkKeys.test(key)) === true;
  return refusal !== undefined && isNew ? withDefinition(refusal, networkKeys, failure, inquiry) : undefined;
};

/** The instance has the new value and fails with it; or it has the old one, and a service that it uses has been given the new one. */
function listSecretCauses(failure: Failure, inquiry: Inquiry): readonly Evidence[] {
  const { workload, placement, template, course } = failure;
  const { world } = inquiry;
  return newestPathsOf(template, workload.row.spec.tenant).flatMap((path) => {
    const [newest] = listSecretChanges(inquiry, path);
    if (newest === undefined || course.steadyStart === 0 || newest.index < course.steadyStart) return [];
    if (hasFirstValue(inquiry, path)) return [];
    const wasSignalled = (placement.row.secretsChanged?.at ?? 0) >= newest.at;
    const hasNewValue = course.newestStart > newest.index || course.failures.some(({ event }) => event.state.phase !== "running");
    const sharing = listNeededServices(template).flatMap((id) => {
      const [other] = isOwn(world, inquiry.caller, id) ? activePlacementsOf(world, id) : [];
      const owner = other && world.get(workloads, other.row.workload);
      if (
        other === undefined ||
        owner === undefined ||
        !secretPathsOf(owner.row.spec.template, owner.row.spec.tenant).includes(path)
      )
        return [];
      return { name: fullNameOf(world, id), hasNewValue: readCourse(inquiry, owner, other).newestStart > newest.index };
    });
    const blame = (effect?: string) => asSecretEvidence(explainSecretChange(inquiry, newest, effect), path, failure);
    const behind = sharing.find((other) => !other.hasNewValue);
    if (hasNewValue || wasSignalled) return blame(behind && `, and ${behind.name} was not restarted`);
    const ahead = sharing.find((other) => other.hasNewValue);
    return ahead === undefined ? [] : blame(`, and ${ahead.name} was restarted while this instance was not`);
  });
}

/** A program knows a secret by the variables that hold it, so a failure that names one of them names the secret. */
function asSecretEvidence(explanation: Explanation, path: string, { workload, template }: Failure): Evidence {
  const keys = Object.entries(template.environment)
    .filter(([, value]) => newestPathsIn(referencesIn([value], workload.row.spec.tenant)).includes(path))
    .map(([variable]) => ({ key: `environment.${variable}`, before: null, after: null }));
  return { explanation, strength: "conclusive", keys };
}

/** The reports of about the last two crashes. */
const newestFailures = 4;

const changedBeforeOnset: Rule<Failure> = (failure, inquiry) => {
  const { workload, template, placement, course } = failure;
  const { node, since } = placement.row;
  const { at = since, index } = course.failures[0] ?? {};
  const { workedUntil, steadyStart, recurs } = course;
  const onset = { at, index, workedUntil, steadyStart, recurs, words: wordsOf(failure) };
  const definition = findTemplateChange(inquiry, workload, template);
  const definitions = definition !== undefined && (definition.index ?? 0) > course.steadyStart ? [asEvidence(definition)] : [];
  const changes = [...definitions, ...listSecretCauses(failure, inquiry)];
  // Its folder and its log are on the node's disk, so it may be unable to say that it has no room.
  const disk = explainNode(node, inquiry, [fullDiskAround(course.failures.slice(-newestFailures))]);
  const changedKeys = definitions.flatMap(({ keys = [] }) => keys.map(({ key }) => key));
  const outside = explainOutside(`workload/${workload.id}`, template, onset.words, changedKeys);
  const evidence = [
    ...changes.filter(({ explanation }) => (explanation.links[0]?.index ?? 0) <= (index ?? Infinity)),
    ...listFailingNeeds(template, [node], onset, inquiry),
    ...(disk === undefined ? [] : [{ explanation: disk, strength: "outage" } as const]),
    ...[listFullVolumes(failure, inquiry, true), outside ?? []].flat().map(circumstantial),
  ];
  return findCause([`workload/${workload.id}`], afterStopOfNeed(onset, template, inquiry), evidence, inquiry);
};

/** The node has said which port is taken, and another instance has it. */
const takenPort: Rule<Failure> = (failure, inquiry) => {
  const { placement, template } = failure;
  const words = wordsOf(failure);
  if (!/EADDRINUSE|(?:address|port \S+) (?:is )?(?:already )?in use/i.test(words)) return undefined;
  const isFixed = template.ports.some(({ host }) => host !== undefined);
  const holders = isFixed
    ? []
    : inquiry.world
        .by(placements, "node", placement.row.node)
        .filter(({ row }) => row.ports?.some((port) => words.includes(port.replace(/\/.*/, ""))));
  const holder = holders.find(({ row }) => isOwn(inquiry.world, inquiry.caller, row.workload));
  const text = `${holder === undefined ? "another program" : instanceName(inquiry, holder)} has its port on ${placement.row.node}`;
  return withDefinition(
    fault(link(`placement/${placement.id}`, text), "end that program, or choose another port"),
    /^ports/,
    failure,
    inquiry,
  );
};

/** No change of a workload, a secret or data takes a program away without an exit code. */
const interruptedByNode: Rule<Failure> = ({ placement: { id, row }, course }) =>
  wasInterrupted(course) ? likely(fault(link(`placement/${id}`, `node ${row.node} was down or cut off`))) : undefined;

const instanceRules: readonly Rule<Failure>[] = [
  missingSecret,
  awaitedService,
  awaitedDisk,
  reachedLimit,
  noSpace,
  takenPort,
  failedHostUpdate,
  refusedConnection,
  interruptedByNode,
  changedBeforeOnset,
];
