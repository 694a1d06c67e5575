/**
 * `aether alert receiver list`, `set`, `remove`, `pause`, `resume` and `test`. A receiver says who is told of alerts. Its target is the
 * place to which messages go, such as a webhook or a mailbox. A target of the type "heartbeat" gets a sign of life at intervals, and no alerts.
 *
 * `set` decides most. It reads the receiver, changes only what flags name, and writes the whole receiver back. Each of its checks is a usage
 * error, and they run in this order before anything is written:
 * 1. The name is valid, and a new receiver has --type.
 * 2. The type exists, and each flag of a target belongs to that type and has a valid value.
 * 3. The target has all fields that its type requires.
 * 4. No stored token or password would go to another server.
 * 5. A heartbeat has neither --severity nor --only; their values are valid; --group is at most an hour.
 */
import type * as Schema from "effect/Schema";
import { RuleName } from "@aether/core/internal/monitoring/alert/events";
import { asPattern } from "@aether/core/internal/monitoring/alert/names";
import type { ReceiverShown } from "@aether/core/internal/monitoring/receiver/routes";
import { ReceiverSpec, Target } from "@aether/core/internal/monitoring/receiver/target";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { readAuthorities } from "../../base/terminal/authorities.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { checked, parseName, parseList } from "../../workloads/tenancy/change.ts";
import { didYouMean, hinted, nearReceiver } from "./near-names.ts";
import { withAlerts } from "./with-alerts.ts";
import { referencesIn } from "@aether/core/internal/workloads/spec/secrets";
import { orNull } from "../../base/placement/read.ts";
import { provideSecrets } from "../../workloads/secret/provide.ts";

/** What the command line does to one field of a target. */
type FieldChange = { readonly kind: "keep" } | { readonly kind: "remove" } | { readonly kind: "set"; readonly value: unknown };

/** The schemas of the fields that one type of target has. A field of another type is undefined. */
type FieldSchemas = Readonly<Record<string, Schema.Codec<unknown, unknown> | undefined>>;

type TestState =
  | { readonly kind: "pending" }
  | { readonly kind: "arrived" }
  | { readonly kind: "failed"; readonly fault: string };

/** A test that has ended, as `-o json` prints it. */
interface TestResult {
  readonly name: string;
  readonly arrived: boolean;
  readonly fault: string | null;
}

const setHelp = "see: aether alert receiver set --help";
const listHint = "see: aether alert receiver list";

const hourMs = 3_600_000;
const groupMsDefault = 30_000;
const repeatMsDefault = 4 * hourMs;
const heartbeatMsDefault = 60_000;
const testWaitMsDefault = 90_000;

const readReceivers = async (api: Api): Promise<readonly ReceiverShown[]> => (await clientOf(api).receivers.list()).receivers;

/** A receiver that came from a backup is "restored". It gets no messages until an operator resumes it, like a paused one. */
const isPaused = ({ state }: ReceiverShown): boolean => state === "paused" || state === "restored";

/** The API's `test.fault` is null while the newest test runs, "" when it has arrived, and otherwise the reason of its failure. */
function testStateOf({ fault }: NonNullable<ReceiverShown["test"]>): TestState {
  if (fault === null) return { kind: "pending" };
  return fault === "" ? { kind: "arrived" } : { kind: "failed", fault };
}

// aether alert receiver list

/** Warnings about receivers go to stderr, also with `-o json`, and do not change the exit code. */
export const list = withAlerts(async (api, call, shell) => {
  const answer = await clientOf(api).receivers.list({ query: readQuery(call) });
  const { receivers } = answer;
  const table = renderTable(columns, receivers, call.output === "wide", shell.columns).trimEnd();
  const words = receivers.length === 0 ? `there is no receiver, so nobody is told of alerts; ${setHelp}` : table;
  printResult(call, shell, answer, words);
  for (const { name, fault, state } of receivers) {
    if (state === "restored")
      shell.err(`warning: ${name} has come from a backup, and is paused: aether alert receiver resume ${name}\n`);
    else if (fault !== null) shell.err(`warning: ${name} fails since ${momentText(fault.since)}: ${printable(fault.text)}\n`);
  }
  return exit.done;
});

const columns: readonly Column<ReceiverShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "TYPE", cell: ({ target }) => target.type },
  { title: "STATE", cell: stateText },
  { title: "WANTS", cell: unlessHeartbeat(wantedAlertsText), spare: 1 },
  { title: "GROUP", cell: unlessHeartbeat(({ groupMs }) => spanText(groupMs)), wide: true },
  { title: "REPEAT", cell: unlessHeartbeat(({ repeatMs }) => (repeatMs === 0 ? "never" : spanText(repeatMs))), wide: true },
  { title: "LAST MESSAGE", cell: ({ deliveredAt }) => (deliveredAt === null ? "-" : momentText(deliveredAt)), spare: 2 },
  { title: "TO", cell: ({ target }) => printable(targetText(target)), long: "cut" },
];

/** A heartbeat gets no messages about alerts, so it has "-" in the columns that concern them. */
function unlessHeartbeat(cell: (receiver: ReceiverShown) => string): (receiver: ReceiverShown) => string {
  return (receiver) => (receiver.target.type === "heartbeat" ? "-" : cell(receiver));
}

/** A ready receiver is shown as "untested" until a message or its newest test has reached it. */
function stateText({ state, target, deliveredAt, test: newestTest }: ReceiverShown): string {
  // The successful deliveries of a heartbeat are not recorded, so it would stay untested for ever.
  if (state !== "ready" || target.type === "heartbeat") return state;
  const hasTestArrived = newestTest !== null && testStateOf(newestTest).kind === "arrived";
  return deliveredAt !== null || hasTestArrived ? state : "untested";
}

/** `severity` is the lowest one that the receiver wants, so "warning" means all. `only` holds patterns of alerts. */
function wantedAlertsText({ severity, only }: ReceiverShown): string {
  return [severity === "critical" ? severity : "all", ...only].join(" ");
}

function targetText(target: Target): string {
  if (target.type === "command") return `${target.program} on ${target.node ?? "the leader"}`;
  if (target.type === "email") return target.to.join(", ");
  if (target.type === "heartbeat") return `${target.url} every ${spanText(target.everyMs)}`;
  if (target.type === "matrix") return target.room;
  // Only a PagerDuty target can lack its URL.
  return target.url ?? "events.pagerduty.com";
}

// aether alert receiver set

export const set = withAlerts(async (api, call, shell) => {
  const name = parseName(call, RuleName);
  const receivers = await readReceivers(api);
  const stored = receivers.find((receiver) => receiver.name === name);
  if (stored === undefined && call.text("type") === undefined)
    throw usage(`there is no receiver ${name}, and a new one needs --type`, didYouMean(name, receivers) ?? setHelp);
  const target = await parseTarget(call, stored?.target);
  const spec = parseSpec(call, target, stored);

  // Only typed references count. Somebody else may have written a stored one, to name a secret of this computer.
  const typedFields = Object.entries(target).filter(([field]) => field !== "everyMs" && call.text(flagOf(field)) !== undefined);
  const typedValues = typedFields.map(([, value]) => String(value));
  const secretPaths = referencesIn(typedValues, null).map(({ path }) => path);
  await orNull(provideSecrets(api, shell, secretPaths));
  const { index } = await clientOf(api).receivers.set(name, once({ body: spec }));
  printResult(call, shell, { name, ...spec, index }, `receiver ${name} is set; to try it: aether alert receiver test ${name}`);
  if (target.type === "webhook" && target.secret === undefined)
    shell.err("note: its requests are not signed; --secret signs them\n");
  // Setting a receiver does not resume it.
  if (stored !== undefined && isPaused(stored)) shell.err(`note: it is paused; to go on: aether alert receiver resume ${name}\n`);
  return exit.done;
});

/**
 * Each setting beside the target comes from its flag, else from the stored receiver, else from the default. So these settings outlast a
 * change of the type. `checked` validates a value by the cluster's own schema, and throws a usage error.
 */
function parseSpec(call: Invocation, target: Target, stored: ReceiverShown | undefined): ReceiverSpec {
  if (target.type === "heartbeat") {
    const misplacedFlag = ["severity", "only"].find((flag) => call.text(flag) !== undefined);
    if (misplacedFlag !== undefined) throw usage(`a heartbeat carries no alerts, and has no --${misplacedFlag}`, setHelp);
  }
  const severityText = call.text("severity") ?? stored?.severity ?? "warning";
  const severity = checked(call, "--severity", ReceiverSpec.fields.severity, severityText);
  const only = parseOnly(call) ?? stored?.only ?? [];
  const groupMs = call.duration("group") ?? stored?.groupMs ?? groupMsDefault;
  const repeatMs = call.duration("repeat") ?? stored?.repeatMs ?? repeatMsDefault;
  if (groupMs > hourMs) throw usage("--group is at most 1h", setHelp);
  return { target, severity, only, groupMs, repeatMs };
}

/** --only is a list with commas, in which a rule's name stands for `RULE:*`. `--only none` gives the empty list, which means all alerts. */
function parseOnly(call: Invocation): ReceiverSpec["only"] | undefined {
  const text = call.text("only");
  if (text === undefined) return undefined;
  return checked(call, "--only", ReceiverSpec.fields.only, parseList(text).map(asPattern));
}

/** The stored target with the flags applied; another type keeps no stored field. Errors never repeat a value, which may be a secret. */
async function parseTarget(call: Invocation, stored: Target | undefined): Promise<Target> {
  const type = call.text("type") ?? stored?.type;
  const fields = Target.members.find((member) => member.fields.type.literal === type)?.fields;
  if (fields === undefined) throw usage(`there is no receiver of the type ${printable(type ?? "")}`, setHelp);
  const target: Record<string, unknown> = stored?.type === type ? { ...stored } : newTarget(type);

  // The loop covers the fields of all types, so that a flag of another type is refused and not ignored.
  for (const field of new Set(Target.members.flatMap((member) => Object.keys(member.fields)))) {
    if (field === "type") continue;
    const change = await readFieldChange(call, field);
    if (change.kind === "keep") continue;
    const schema = (fields as FieldSchemas)[field];
    if (schema === undefined) throw usage(`a receiver of the type ${type} has no ${flagText(field)}`, setHelp);
    if (change.kind === "remove") delete target[field];
    else target[field] = checked(call, flagText(field), schema, change.value);
  }

  // A required field is also missing if `none` has just removed it.
  const missingFlags = Object.entries(fields)
    .filter(([field, { ast }]) => target[field] === undefined && ast.context?.isOptional !== true)
    .map(([field]) => flagText(field));
  if (missingFlags.length > 0) throw usage(`a receiver of the type ${type} needs ${missingFlags.join(", ")}`, setHelp);
  if (stored !== undefined) refuseMovedCredentials(call, stored, target as Target);
  return target as Target;
}

const newTarget = (type: string | undefined): Record<string, unknown> =>
  type === "heartbeat" ? { type, everyMs: heartbeatMsDefault } : { type };

/** A flag has the name of its field, except that `everyMs` is --every, `from` is --from-address, and `to` is --to-address. */
const flagOf = (field: string): string => field.replace(/Ms$/, "").replace(/^(?:from|to)$/, "$&-address");
const flagText = (field: string): string => `--${flagOf(field)}`;

/** A flag that is not given keeps its field, and the word `none` removes the field. */
async function readFieldChange(call: Invocation, field: string): Promise<FieldChange> {
  if (field === "everyMs") {
    const everyMs = call.duration("every");
    return everyMs === undefined ? { kind: "keep" } : { kind: "set", value: everyMs };
  }
  const text = call.text(flagOf(field))?.trim();
  if (text === undefined) return { kind: "keep" };
  if (text === "none") return { kind: "remove" };
  if (field === "to") return { kind: "set", value: parseList(text) };
  // --ca names a file, and the target stores the certificates in it.
  if (field === "ca") return { kind: "set", value: await readAuthorities(text) };
  return { kind: "set", value: text };
}

/**
 * A stored token or password would leak to a new server, so the command that changes the server must name or remove it. A change of the
 * URL's path alone is allowed. A webhook's `secret` is not checked, because it only signs requests and is never sent.
 */
function refuseMovedCredentials(call: Invocation, stored: Target, changed: Target): void {
  const keptCredential = ["token", "password"].find((field) => field in changed && call.text(field) === undefined);
  if (keptCredential === undefined || serverOf(stored) === serverOf(changed)) return;
  throw usage(
    `--url names another server, which would get the old --${keptCredential}`,
    `give --${keptCredential} again, another one, or none`,
  );
}

/** The URL's scheme, host and port. A URL that is a reference to a secret counts as a whole, and a target without a URL gives "". */
const serverOf = (target: Target): string => ("url" in target ? target.url.replace(/^(\w+:\/\/[^/]*).*/, "$1") : "");

// aether alert receiver remove, pause and resume

export const remove = verbCommand("remove", "is removed");
export const pause = verbCommand("pause", "is paused");
export const resume = verbCommand("resume", "is told of alerts again");

function verbCommand(verb: "remove" | "pause" | "resume", outcomeText: string) {
  return withAlerts(async (api, call, shell) => {
    const name = parseName(call, RuleName);
    const { index } = await clientOf(api).receivers[verb](name, once()).catch(suggestNearName(api, name));
    printResult(call, shell, { name, index }, `receiver ${name} ${outcomeText}`);
    return exit.done;
  });
}

/** For `catch`: throws the error again, and gives a "not found" the hint "did you mean", if a receiver has a similar name. */
const suggestNearName = (api: Api, name: string) => hinted(() => nearReceiver(api, name));

// aether alert receiver test

/**
 * Asks the leader to send each receiver a test, and waits for all outcomes. Exits with 0 if all tests have arrived, with 1 if one has
 * failed, and with 5 (not ready) if one has no outcome within --timeout; in that last case no outcome is printed.
 */
export const test = withAlerts(async (api, call, shell) => {
  const names = await namesToTest(api, call);
  if (names.length === 0) throw new Failure(exit.notFound, "there is no receiver to test", listHint);
  for (const name of names) await clientOf(api).receivers.test(name, once()).catch(suggestNearName(api, name));

  const withinMs = call.duration("timeout") ?? testWaitMsDefault;
  const waiting = { what: "the leader has sent the test", withinMs, everyMs: 100, hint: listHint };
  const tests = await waitFor(waiting, () => probeTests(api, names));
  const lines = tests.map(({ name, fault }) =>
    fault === null ? `${name}: the test has arrived` : `${name}: ${shell.paint("red", `FAILED: ${printable(fault)}`)}`,
  );
  printResult(call, shell, { tests }, lines.join("\n"));
  return tests.every(({ arrived }) => arrived) ? exit.done : exit.failed;
});

/** The receiver that the command line names, even if it is paused. Without a name, all receivers that are not paused. */
async function namesToTest(api: Api, call: Invocation): Promise<readonly string[]> {
  if (call.args["name"] !== undefined) return [parseName(call, RuleName)];
  const receivers = await readReceivers(api);
  return receivers.filter((receiver) => !isPaused(receiver)).map(({ name }) => name);
}

async function probeTests(api: Api, names: readonly string[]): Promise<Probed<readonly TestResult[]>> {
  const receivers = await readReceivers(api);
  const pendingNames: string[] = [];
  const results: TestResult[] = [];
  for (const name of names) {
    const newestTest = receivers.find((receiver) => receiver.name === name)?.test;
    // The test was requested a moment ago. If it is missing, somebody has removed the receiver since.
    const state: TestState = newestTest ? testStateOf(newestTest) : { kind: "failed", fault: "it was removed" };
    if (state.kind === "pending") pendingNames.push(name);
    else if (state.kind === "arrived") results.push({ name, arrived: true, fault: null });
    else results.push({ name, arrived: false, fault: state.fault });
  }
  return pendingNames.length > 0 ? { waiting: `no outcome of ${pendingNames.join(", ")}` } : { ready: results };
}
