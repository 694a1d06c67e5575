/** `aether alert receiver …` and `aether alert receiver test`. */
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
import { waitFor } from "../../base/terminal/wait.ts";
import { checked, parseName, parseList } from "../../workloads/tenancy/change.ts";
import { didYouMean, hinted, nearReceiver } from "./near-names.ts";
import { withAlerts } from "./with-alerts.ts";

const help = "see: aether alert receiver set --help";

function targetText(target: Target): string {
  if (target.type === "command") return `${target.program} on ${target.node ?? "the leader"}`;
  if (target.type === "email") return target.to.join(", ");
  if (target.type === "heartbeat") return `${target.url} every ${spanText(target.everyMs)}`;
  return target.type === "matrix" ? target.room : (target.url ?? "events.pagerduty.com");
}

/** For a column that concerns messages about alerts, which a heartbeat does not get. */
const ofMessages = (cell: (receiver: ReceiverShown) => string) => (receiver: ReceiverShown) =>
  receiver.target.type === "heartbeat" ? "-" : cell(receiver);

/** A receiver is "untested" until a message or test has reached it. Heartbeats are exempt: their successful deliveries are not recorded. */
const stateText = ({ state, target, deliveredAt, test }: ReceiverShown): string =>
  state === "ready" && target.type !== "heartbeat" && deliveredAt === null && test?.fault !== "" ? "untested" : state;

const columns: readonly Column<ReceiverShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "TYPE", cell: ({ target }) => target.type },
  { title: "STATE", cell: stateText },
  {
    title: "WANTS",
    cell: ofMessages(({ severity, only }) => [severity === "critical" ? severity : "all", ...only].join(" ")),
    spare: 1,
  },
  { title: "GROUP", cell: ofMessages(({ groupMs }) => spanText(groupMs)), wide: true },
  { title: "REPEAT", cell: ofMessages(({ repeatMs }) => (repeatMs === 0 ? "never" : spanText(repeatMs))), wide: true },
  { title: "LAST MESSAGE", cell: ({ deliveredAt }) => (deliveredAt === null ? "-" : momentText(deliveredAt)), spare: 2 },
  { title: "TO", cell: ({ target }) => printable(targetText(target)), long: "cut" },
];

const readReceivers = async (api: Api): Promise<readonly ReceiverShown[]> => (await clientOf(api).receivers.list()).receivers;

export const list = withAlerts(async (api, call, shell) => {
  const answer = await clientOf(api).receivers.list({ query: readQuery(call) });
  const table = renderTable(columns, answer.receivers, call.output === "wide", shell.columns).trimEnd();
  printResult(
    call,
    shell,
    answer,
    answer.receivers.length === 0 ? `there is no receiver, so nobody is told of alerts; ${help}` : table,
  );
  for (const { name, fault, state } of answer.receivers) {
    if (state === "restored")
      shell.err(`warning: ${name} has come from a backup, and is paused: aether alert receiver resume ${name}\n`);
    else if (fault !== null) shell.err(`warning: ${name} fails since ${momentText(fault.since)}: ${printable(fault.text)}\n`);
  }
  return exit.done;
});

export const set = withAlerts(async (api, call, shell) => {
  const name = parseName(call, RuleName);
  const all = await readReceivers(api);
  const before = all.find((one) => one.name === name);
  if (before === undefined && call.text("type") === undefined)
    throw usage(`there is no receiver ${name}, and a new one needs --type`, didYouMean(name, all) ?? help);
  const target = await parseTarget(call, before?.target);
  const misplacedFlag =
    target.type === "heartbeat" ? ["severity", "only"].find((flag) => call.text(flag) !== undefined) : undefined;
  if (misplacedFlag !== undefined) throw usage(`a heartbeat carries no alerts, and has no --${misplacedFlag}`, help);
  const only = call.text("only");
  const body: ReceiverSpec = {
    target,
    severity: checked(call, "--severity", ReceiverSpec.fields.severity, call.text("severity") ?? before?.severity ?? "warning"),
    only:
      only === undefined
        ? (before?.only ?? [])
        : checked(call, "--only", ReceiverSpec.fields.only, parseList(only).map(asPattern)),
    groupMs: call.duration("group") ?? before?.groupMs ?? 30_000,
    repeatMs: call.duration("repeat") ?? before?.repeatMs ?? 4 * 3_600_000,
  };
  if (body.groupMs > 3_600_000) throw usage("--group is at most 1h", help);
  const { index } = await clientOf(api).receivers.set(name, once({ body }));
  printResult(call, shell, { name, ...body, index }, `receiver ${name} is set; to try it: aether alert receiver test ${name}`);
  if (target.type === "webhook" && target.secret === undefined)
    shell.err("note: its requests are not signed; --secret signs them\n");
  if (before?.state === "paused" || before?.state === "restored")
    shell.err(`note: it is paused; to go on: aether alert receiver resume ${name}\n`);
  return exit.done;
});

/** The flag of a target's field: `everyMs` is --every, `to` is --to-address. */
const flagOf = (field: string): string => field.replace(/Ms$/, "").replace(/^(?:from|to)$/, "$&-address");

/** The earlier target with the flags applied; another type starts afresh. Its errors never repeat a value, which may be a secret. */
async function parseTarget(call: Invocation, before: Target | undefined): Promise<Target> {
  const type = call.text("type") ?? before?.type;
  const fields = Target.members.find((member) => member.fields.type.literal === type)?.fields;
  if (fields === undefined) throw usage(`there is no receiver of the type ${printable(type ?? "")}`, help);
  const target: Record<string, unknown> =
    before?.type === type ? { ...before } : { type, ...(type === "heartbeat" && { everyMs: 60_000 }) };
  for (const field of new Set(Target.members.flatMap((member) => Object.keys(member.fields)))) {
    const value = field === "type" ? undefined : await readFieldValue(call, field);
    const schema = (fields as Readonly<Record<string, Schema.Codec<unknown, unknown> | undefined>>)[field];
    if (value !== undefined && schema === undefined)
      throw usage(`a receiver of the type ${type} has no --${flagOf(field)}`, help);
    if (value === null) delete target[field];
    else if (value !== undefined && schema !== undefined) target[field] = checked(call, `--${flagOf(field)}`, schema, value);
  }
  const missing = Object.entries(fields).filter(
    ([field, { ast }]) => target[field] === undefined && ast.context?.isOptional !== true,
  );
  if (missing.length > 0)
    throw usage(`a receiver of the type ${type} needs ${missing.map(([field]) => `--${flagOf(field)}`).join(", ")}`, help);
  if (before !== undefined) refuseMovedCredentials(call, before, target as Target);
  return target as Target;
}

/** A token or a password goes to another server only when the same command names it. */
function refuseMovedCredentials(call: Invocation, before: Target, after: Target): void {
  const serverOf = (target: Target) => ("url" in target ? target.url.replace(/^(\w+:\/\/[^/]*).*/, "$1") : "");
  const kept = ["token", "password"].find((field) => field in after && call.text(field) === undefined);
  if (kept !== undefined && serverOf(before) !== serverOf(after))
    throw usage(`--url names another server, which would get the old --${kept}`, `give --${kept} again, another one, or none`);
}

/** Undefined if the flag is not given, and null for `none`, which removes the field. */
async function readFieldValue(call: Invocation, field: string): Promise<unknown> {
  if (field === "everyMs") return call.duration("every");
  const text = call.text(flagOf(field))?.trim();
  if (text === undefined) return undefined;
  if (text === "none") return null;
  if (field === "to") return parseList(text);
  return field === "ca" ? readAuthorities(text) : text;
}

const change = (verb: "remove" | "pause" | "resume", words: string) =>
  withAlerts(async (api, call, shell) => {
    const name = parseName(call, RuleName);
    const { index } = await clientOf(api)
      .receivers[verb](name, once())
      .catch(hinted(() => nearReceiver(api, name)));
    printResult(call, shell, { name, index }, `receiver ${name} ${words}`);
    return exit.done;
  });

export const remove = change("remove", "is removed");
export const pause = change("pause", "is paused");
export const resume = change("resume", "is told of alerts again");

export const test = withAlerts(async (api, call, shell) => {
  const active = async () =>
    (await readReceivers(api)).flatMap(({ name, state }) => (state === "paused" || state === "restored" ? [] : name));
  const names = call.args["name"] === undefined ? await active() : [parseName(call, RuleName)];
  if (names.length === 0) throw new Failure(exit.notFound, "there is no receiver to test", "see: aether alert receiver list");
  for (const name of names)
    await clientOf(api)
      .receivers.test(name, once())
      .catch(hinted(() => nearReceiver(api, name)));
  const waiting = {
    what: "the leader has sent the test",
    withinMs: call.duration("timeout") ?? 90_000,
    everyMs: 100,
    hint: "see: aether alert receiver list",
  };
  const tests = await waitFor(waiting, async () => {
    const all = await readReceivers(api);
    // A test's `fault` is null while it has no outcome, and "" when it has arrived.
    const faults = names.map((name) => ({
      name,
      fault: (all.find((one) => one.name === name)?.test ?? { fault: "it was removed" }).fault,
    }));
    const open = faults.filter(({ fault }) => fault === null).map(({ name }) => name);
    return open.length > 0
      ? { waiting: `no outcome of ${open.join(", ")}` }
      : { ready: faults.map(({ name, fault }) => ({ name, arrived: fault === "", fault: fault || null })) };
  });
  const lines = tests.map(
    ({ name, fault }) =>
      `${name}: ${fault === null ? "the test has arrived" : shell.paint("red", `FAILED: ${printable(fault)}`)}`,
  );
  printResult(call, shell, { tests }, lines.join("\n"));
  return tests.every(({ arrived }) => arrived) ? exit.done : exit.failed;
});
