/**
 * Events in plain sentences. One that has no sentence here, as of a newer release, is spelled out from its type.
 * A request never reads as its result: "is told to stop", not "was stopped".
 */
import type { BriefEntry } from "@aether/core/internal/monitoring/overview/shapes";
import type { Tone } from "./tones.ts";
import { cut, sentenceCase, valueText } from "./words.ts";
import { nameInPlan, releaseTitle } from "@aether/core/internal/workloads/names/words";

export interface LogEvent {
  readonly type: string;
  readonly id: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- the fields of 300 types, of which a large event has lost some
  readonly [field: string]: any;
}

/** Read as `before name after`; the name links to `thing`, which is "noun/id", or "/id" where the noun is not known. */
export interface Sentence {
  readonly before: string;
  readonly name: string;
  readonly after: string;
  readonly thing: string | null;
  readonly tone: Tone;
}

type Phrase = string | readonly [string, Tone];
const because = (reason: unknown): string => (typeof reason === "string" && reason !== "" ? `: ${cut(reason, 200)}` : "");

function toneOfPhase(phase: string): Tone {
  if (phase === "failed" || phase === "refused") return "bad";
  return phase === "restarting" ? "warn" : "idle";
}

/** By the start of an event's type: what its thing is called, and the noun of the view that shows it. */
const subjects: readonly (readonly [RegExp, string, string])[] = [
  [/^NodeReboot/, "The reboot of", "node"],
  [/^NodeSystem/, "The system of", "agent"],
  [/^NodeTrial/, "The trial of", "agent"],
  [/^Node(?=Pinned|Unpinned)/, "Node", "agent"],
  [/^Target(?!s)/, "Target", "operation-target"],
  [/^Operation/, "Operation", "operation"],
  [/^VolumeJob/, "Job", "volume-job"],
  [/^VolumeMigration/, "Migration", "volume-migration"],
  [/^Volume/, "Volume", "volume"],
  [/^Secret(?!Store|Version)/, "Secret", "secret"],
  [/^(Node(?!Class)|Leader)/, "Member", "node"],
  [/^Agent(?!Token)/, "Node", "agent"],
  [/^Placement/, "Instance", "placement"],
  [/^(Workload|Auction|Access(?!Refused))/, "Workload", "workload"],
  [/^Git(?:Source)?/, "Git source", "git-source"],
  [/^Fence/, "The fence of", "fence"],
  [/^Power/, "The power of", "power"],
  [/^Notification/, "A message to", ""],
  [/^Instance(?!Condition)/, "The machine of", "instance"],
  [/^Service(?!Policy|Address)/, "Service", "app-service"],
  [/^Deployment/, "Deployment", "deployment"],
  [/^(Machine(?!Size)|(?=Install(?!Profile)|Wipe))/, "Machine", "machine"],
  [/^Alert(?!Rule)/, "Alert", "alert"],
];

/** The events whose ids say nothing to a reader, and are left out. */
const nameless =
  /^(Backup|Cluster|Upgrade|Rotation|Generation|Restore|Member|Checkpoint|Feature|LogTime|Access|ArtifactRoot|Targets|Dashboard)/;

/** What follows the name. The key is an event's type or, for members and agents, the type without its subject: `Lost` serves both. */
const phraseBuilders: Readonly<Record<string, (event: LogEvent) => Phrase>> = {
  LeaderElected: () => ["was elected leader", "busy"],
  Suspected: () => ["has stopped answering", "warn"],
  Lost: () => ["is lost", "bad"],
  Returned: () => ["is back", "good"],
  Expected: () => "is expected",
  Joined: () => "joined",
  Admitted: () => ["is on duty", "good"],
  DrainStarted: ({ reason }) => [`is being drained${because(reason)}`, "busy"],
  DrainCancelled: () => ["is back on duty", "good"],
  ShutdownStarted: () => ["is shutting down", "busy"],
  Left: () => "has left",
  ClusterReady: () => ["is ready", "good"],
  ClusterScaled: ({ size }) => `is told to scale to ${size} members`,
  SettingChanged: ({ value }) => (value === undefined ? "was changed" : `was set to ${cut(valueText(value), 80)}`),
  AuctionWon: ({ bids }) => (bids === undefined ? "was placed" : `goes to ${bids[0][0]}, which bid ${bids[0][1]}`),
  GitCommitApplied: ({ commit }) => `applied a commit${because(commit?.subject)}`,
  GitCommitRefused: ({ commit }) => [`refused a commit${because(commit?.subject)}`, "bad"],
  GitCommitGated: ({ commit }) => [`has a commit that waits for approval${because(commit?.subject)}`, "warn"],
  GitVolumesAtStake: () => ["needs consent for volumes", "warn"],
  GitFilesMerged: () => "reads other override files",
  GitCommitApproved: () => "got the approval of its commit",
  GitCommitEvaluated: ({ health, reason }) =>
    health === "failed" ? [`has a commit that failed${because(reason)}`, "bad"] : ["is healthy", "good"],
  GitFetchFailed: ({ fault }) => [`cannot be fetched${because(fault)}`, "warn"],
  GitFetchRecovered: () => ["can be fetched again", "good"],
  AuctionFailed: () => ["found no node that can run it", "warn"],
  PlacementMade: ({ node }) => `was placed on ${node}`,
  PlacementReported: ({ state: { phase = "changed", health, message } = {} }) => {
    if (health === "unhealthy") return [`is unhealthy${because(message)}`, "bad"];
    if (phase === "running") return health === "unknown" ? "has started" : ["is running", "good"];
    if (phase === "restarting" && message === "a restart was ordered") return ["is restarting, as ordered", "busy"];
    return [`${phase.endsWith("ing") ? "is" : "has"} ${phase}${because(message)}`, toneOfPhase(phase)];
  },
  PlacementStopOrdered: () => "is told to stop",
  PlacementLinesKept: () => "left its last log lines",
  PlacementRestartOrdered: () => "is told to restart",
  ServiceScaled: ({ cause }) => `is told to scale${because(cause)}`,
  WorkloadStarted: () => "is told to start",
  WorkloadStopped: () => "is told to stop",
  WorkloadRestarted: () => "is told to restart",
  WorkloadSlotsStopped: () => "is told to stop or start an instance",
  ServiceSlotsStopped: () => "is told to stop or start an instance",
  ServiceOrderBegun: ({ kind }) => `is told to ${kind}`,
  ServiceRenamed: ({ id, application, shortName = id }) => `was renamed to ${application}/${shortName}`,
  WorkloadRenamed: ({ id, application, shortName = id }) => `was renamed to ${application}/${shortName}`,
  DeploymentAdvanced: ({ state, reason }) =>
    state === "completed"
      ? ["is complete", "good"]
      : [`is ${String(state).replace("-", " ")}${because(reason)}`, /^(roll|failed|waiting)/.test(state) ? "warn" : "busy"],
  DeploymentJudged: ({ verdict, why }) => [
    `– ${String(verdict).replace("-", " ")}${because(why)}`,
    /worse|broken/.test(verdict) ? "bad" : "idle",
  ],
  FenceHeld: ({ evidence }) => [`is held${because(evidence)}`, "warn"],
  FenceUnproven: () => ["is unproven", "bad"],
  FenceProven: ({ evidence }) => `is proven${because(evidence)}`,
  FenceLevelStarted: () => "tries its next level",
  FencePowerOffOrdered: () => "has ordered the power off",
  FenceReadOff: () => "has read that the power is off",
  PowerRequested: ({ action }) => [action === "reset" ? "is to be reset" : `is to be switched ${action}`, "busy"],
  PowerFailed: ({ evidence }) => [`could not be switched${because(evidence)}`, "warn"],
  AccessRefused: ({ what, identity, address }) => [`was refused to ${identity || address}${because(what)}`, "warn"],
  MachineActivated: () => ["is active", "good"],
  MachineInstallBegun: () => ["is being installed", "busy"],
  MachineCommissioned: ({ assignment }) => `will be node ${assignment.node}, of class ${assignment.class}`,
  MachineFactsRecorded: () => "has reported its hardware",
  InstallerBooted: ({ address }) => `has booted the installer at ${address}`,
  InstallStepStarted: ({ step }) => [`is at the step ${step}`, "busy"],
  InstallAttemptFailed: ({ step, error }) => [`failed at the step ${step}${because(error)}`, "warn"],
  MachineFailed: ({ evidence }) => [`has failed${because(evidence)}`, "bad"],
  OperationEnded: ({ as }) => [`has ended: ${String(as).replace("-", " ")}`, as === "completed" ? "good" : "warn"],
  TargetStepBegun: ({ step }) => [`is at the step ${step}`, "busy"],
  OperationRequested: ({ kind, title }) => [`was requested: ${kind}, ${title}`, "busy"],
  OperationStopped: ({ why }) => [`has stopped${because(why)}`, "warn"],
  OperationWaveBegun: ({ wave }) => [`begins wave ${wave + 1}`, "busy"],
  TargetEnded: ({ outcome, why }) => [
    `has ended: ${String(outcome).replace("-", " ")}${because(why)}`,
    outcome === "done" ? "good" : "warn",
  ],
  VolumeJobRequested: ({ task }) => `was requested: ${task?.kind}`,
  VolumeJobEnded: ({ state, outcome }) =>
    state === "cancelled" ? "was cancelled" : [`has ${state}${because(outcome?.fault)}`, state === "failed" ? "bad" : "good"],
  AlertRaised: ({ summary, severity }) => [`fires${because(summary)}`, severity === "critical" ? "bad" : "warn"],
  AlertChanged: ({ summary, severity }) => [`has changed${because(summary)}`, severity === "critical" ? "bad" : "warn"],
  AlertResolved: () => ["is resolved", "good"],
  BackupRecorded: ({ commit }) => `${String(commit).slice(0, 8)} was made`,
};

/** `entry` has the names that differ from their ids. */
export function describeEvent(event: LogEvent, entry: Pick<BriefEntry, "names"> = {}): Sentence {
  const { type, id } = event;
  if (/^Access(Opened|Closed)$/.test(type) && "by" in event) return accessSentence(event);
  // Up to the verb: "EnrollmentRule" of "EnrollmentRuleDeclared".
  const start = /^.+?(?=(?:[A-Z][a-z]+ed|Set|Forgotten|Begun|Seen|Ready)(?![a-z]))/.exec(type)?.[0] ?? "";
  const [pattern, before, noun] = subjects.find(([each]) => each.test(type)) ?? [start, sentenceCase(wordsOf(start)), ""];
  const rest = type.replace(pattern, "");
  const phraseBuilder = phraseBuilders[type] ?? (before === "Member" || before === "Node" ? phraseBuilders[rest] : undefined);
  // A large event comes without its fields. A saying that takes the event as a parameter (`length` > 0) cannot be used then.
  const isBare = Object.keys(event).every((key) => ["type", "v", "id"].includes(key));
  const phrase =
    phraseBuilder === undefined || (isBare && phraseBuilder.length > 0) ? spelledOut(rest, event) : phraseBuilder(event);
  const after = typeof phrase === "string" ? phrase : phrase[0];
  const tone = typeof phrase === "string" ? "idle" : phrase[1];
  if (noun === "" && nameless.test(type)) return { before, name: "", after, thing: null, tone };
  const subject: string = (type === "LeaderElected" ? event["node"] : null) ?? id;
  const known = nameInPlan(entry, subject);
  if (noun === "deployment") return { before: "", name: sentenceCase(releaseTitle(known)), after, thing: `${noun}/${id}`, tone };
  // A placement is named as its instance, without its random end. A digest is cut to 12 digits.
  const name = noun === "placement" ? known.replace(/\.\w{8}$/, "") : known.replace(/^(sha256:\w{12})\w+$/, "$1");
  return { before, name, after, thing: `${noun}/${subject}`, tone };
}

/** "root ran ls in api.0". */
function accessSentence({ type, id, by, kind, target, placement = id, code }: LogEvent): Sentence {
  const who = String(by).replace(/^\w+:/, "");
  const what = cut(String(target), 80);
  const acts = { exec: `ran ${what} in`, upload: `copied ${what} to`, download: `copied ${what} from` };
  const act = type === "AccessClosed" ? "left" : (acts[kind as keyof typeof acts] ?? "opened a shell in");
  const after = typeof code === "number" && code !== 0 ? `with exit code ${code}` : "";
  return { before: `${who} ${act}`, name: placement.replace(/\.\w{8}$/, ""), after, thing: `workload/${id}`, tone: "idle" };
}

/** An agent reports an instance several times on its way through one state. `lines` are newest first; the oldest of a run stays. */
export function withoutRepeats<Line extends { readonly event: LogEvent }>(lines: readonly Line[]): readonly Line[] {
  const last = new Map<string, string>();
  const isNoteworthy = ({ event }: Line): boolean => {
    if (event.type !== "PlacementReported") return true;
    const before = last.get(event.id);
    const now = describeEvent(event).after;
    last.set(event.id, now);
    return before !== now;
  };
  return lines.toReversed().filter(isNoteworthy).toReversed();
}

const wordsOf = (name: string): string => name.replaceAll(/\B(?=[A-Z])/g, " ").toLowerCase();

/** "Removed" is "was removed"; "PushFailed" is "– push failed". */
function spelledOut(rest: string, { why, reason }: LogEvent): Phrase {
  const words = wordsOf(rest);
  if (words === "begun" || words === "started") return `has begun${because(why ?? reason)}`;
  const isActive = /^(failed|reported|ended)$/.test(words);
  const lead = /^(\w+ed( up| over)?|set|forgotten|seen)$/.test(words) ? "was " : "– ";
  const text = `${isActive ? "" : lead}${words}${because(why ?? reason)}`;
  return /failed|refused/.test(words) ? [text, "warn"] : text;
}

const routine =
  /^(Checkpoint|Dashboard|Endpoint|Routing|MemberMinted|ArtifactRoot|BackupRequested|Generation|AuctionClosed|AccessClosed|CertificateRecorded)/;
const steps =
  /^(NotificationOrdered|Power(Ordered|TrialStarted|Observed|Settled)|Target(Planned|Prepared)|VolumeJob((Swap)?Ordered|Staged)|Volume\w+Listed)$/;

/** Bookkeeping, which the first screen leaves to the log. */
export function isRoutine({ type, state }: LogEvent): boolean {
  if (type === "PlacementReported")
    return state?.phase === "starting" || (state?.phase === "running" && state.health === "unknown");
  return (
    routine.test(type) ||
    steps.test(type) ||
    /(Reported|Forgotten|Noted|Announced|Dropped|Used|Progressed|Expected|Placement(Made|Retired|LinesKept))$/.test(type)
  );
}
