/** `aether health` and `aether alert …`, as data. */
import { measureNames, ruleMeasureNames } from "@aether/core/internal/monitoring/telemetry/measures";
import { withSecondPath, type CommandSpec, type Flag, type Group } from "../../base/terminal/command.ts";
import { allOutputs, duration, reason, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

export const alertGroups: readonly Group[] = [
  { path: ["alert"], summary: "What is wrong, and who is told" },
  { path: ["alert", "rule"], summary: "When alerts fire" },
  { path: ["alert", "receiver"], summary: "Where alerts are sent" },
  { path: ["alert", "silence"], summary: "Times in which nobody is told of some alerts" },
  { path: ["alert", "threshold"], summary: "Warning and critical levels of CPU, memory and disk" },
  { path: ["thresholds"], summary: "Set the levels at which CPU, memory and disk raise alerts" },
];

const severity = (name: string, about: string): Flag => ({ ...text(name, "LEVEL", about), completion: ["warning", "critical"] });

/** The flags that limit a rule or a threshold to some nodes. */
export const scopeFlags: readonly Flag[] = [
  { ...text("node", "NODE", "only for this node"), completion: "node" },
  text("label", "KEY=VALUE", "only for nodes with this label"),
  text("class", "CLASS", "only for nodes of this class"),
  text("pool", "POOL", "only for nodes of this pool"),
];

/** Only a full name is resolved: a word without an application is the subject's id, and may be a node. */
const subjectNames = [{ kinds: ["workload", "volume"], within: /(?<=:)[^/]+\/[^*]+$/g, mayBePath: true }] as const;

const pattern = {
  name: "alert",
  about: "RULE:SUBJECT, in which * stands for any text; or RULE for all its alerts",
  completion: "alert",
  names: subjectNames,
} as const;
const ruleName = { name: "name", about: "the rule's name", completion: "alert-rule" } as const;
const receiverName = { name: "name", about: "the receiver's name", completion: "receiver" } as const;

const alerts = (verb: "list" | "show" | "history" | "ack" | "silence" | "unsilence" | "silences") => async () => ({
  run: (await import("./alerts.ts"))[verb],
});
const rules = (verb: "list" | "set" | "remove") => async () => ({ run: (await import("./rules.ts"))[verb] });
const receivers = (verb: "list" | "set" | "remove" | "pause" | "resume" | "test") => async () => ({
  run: (await import("./receivers.ts"))[verb],
});

const note: Flag = { ...reason, about: "a note for the others" };

const ofReceiver = (verb: "remove" | "pause" | "resume", summary: string): CommandSpec => ({
  path: ["alert", "receiver", verb],
  summary,
  examples: [{ line: ["aether", "alert", "receiver", verb, "ops"].join(" "), about: "" }],
  args: [receiverName],
  flags: [],
  outputs: tableAndJson,
  load: receivers(verb),
});

const list: CommandSpec = {
  path: ["alert", "list"],
  summary: "Show the alerts that fire",
  examples: [
    { line: "aether alert list", about: "the critical ones first" },
    { line: "aether alert list -o wide", about: "with the command that helps" },
  ],
  args: [],
  flags: [stale],
  outputs: allOutputs,
  load: alerts("list"),
};

export const alertCommands: readonly CommandSpec[] = [
  {
    path: ["health"],
    summary: "Say in one line how the cluster is, with reasons and next steps",
    about:
      "It works without a quorum too. The exit code is 0 when the cluster is healthy,\n" +
      "1 for a warning or worse, 5 when no quorum is seen, and 3 when no cluster is\nset up here.",
    examples: [
      { line: "aether health", about: "" },
      { line: "aether health --fail-on critical -o json", about: "for scripts; warnings end with 0" },
    ],
    args: [],
    flags: [severity("fail-on", "the least that ends with exit code 1 (default warning)")],
    outputs: tableAndJson,
    load: () => import("./health.ts"),
  },
  list,
  withSecondPath(["alerts"], list),
  {
    path: ["alert", "show"],
    summary: "Show one alert, what helps, and when it fired before",
    examples: [{ line: "aether alert show node-lost:box7", about: "" }],
    args: [{ ...pattern, about: "RULE:SUBJECT; or a rule or pattern that has one alert" }],
    flags: [stale],
    outputs: tableAndJson,
    load: alerts("show"),
  },
  {
    path: ["alert", "ack"],
    summary: "Say that you take care of an alert; its reminders stop",
    about: "It is told again when it gets worse, and when it is resolved.",
    examples: [
      { line: "aether alert ack disk:box7 --reason 'cleaning up'", about: "" },
      { line: "aether alert ack node-lost", about: "all of a rule" },
    ],
    args: [pattern],
    flags: [note],
    outputs: tableAndJson,
    load: alerts("ack"),
  },
  {
    path: ["alert", "silence", "add"],
    summary: "Tell nobody of some alerts for a time, also of those that fire later",
    examples: [
      { line: "aether alert silence add '*:box7' --for 2h --reason 'new disks'", about: "all about one node" },
      { line: "aether alert silence add cpu --for 3d", about: "one rule" },
    ],
    args: [pattern],
    flags: [text("for", "TIME", "how long: 30m, 2h, 7d; at most 30d (default 1h)"), note],
    outputs: tableAndJson,
    load: alerts("silence"),
  },
  {
    path: ["alert", "silence", "remove"],
    summary: "End a silence now",
    examples: [{ line: "aether alert silence remove '*:box7'", about: "" }],
    args: [{ name: "alert", about: "as it was silenced", names: subjectNames }],
    flags: [],
    outputs: tableAndJson,
    load: alerts("unsilence"),
  },
  {
    path: ["alert", "silence", "list"],
    summary: "Show the silences",
    examples: [{ line: "aether alert silence list", about: "" }],
    args: [],
    flags: [stale],
    outputs: tableAndJson,
    load: alerts("silences"),
  },
  {
    path: ["alert", "history"],
    summary: "Show when alerts fired, the newest first",
    about: "An alert is kept for a week after it was resolved, with the last 11 times that it fired.",
    examples: [
      { line: "aether alert history", about: "" },
      { line: "aether alert history '*:box7'", about: "all about one node" },
    ],
    args: [{ ...pattern, optional: true }],
    flags: [{ name: "limit", kind: "integer", placeholder: "N", about: "at most so many (default 100)" }, stale],
    outputs: allOutputs,
    load: alerts("history"),
  },
  {
    path: ["alert", "receiver", "test"],
    summary: "Have the leader send a test message, and say whether it arrived",
    examples: [
      { line: "aether alert receiver test ops", about: "" },
      { line: "aether alert receiver test", about: "to all receivers that are not paused" },
    ],
    args: [{ ...receiverName, optional: true }],
    flags: [timeout("how long to wait (default 90s)")],
    outputs: tableAndJson,
    load: receivers("test"),
  },
  {
    path: ["alert", "rule", "list"],
    summary: "Show all rules, the built-in ones too",
    examples: [{ line: "aether alert rule list", about: "" }],
    args: [],
    flags: [stale],
    outputs: allOutputs,
    load: rules("list"),
  },
  {
    path: ["alert", "rule", "set"],
    summary: "Add a rule, or change one",
    about:
      "What you do not name stays as it is. Levels are in the measure's unit: percent\n" +
      "(80 or 80%), °C or a count. `none` removes a level, a group or --subjects.\n" +
      "`errors` (percent) and `latency` (milliseconds) are measures of services.",
    examples: [
      { line: "aether alert rule set cpu --off", about: "switch a built-in rule off" },
      { line: "aether alert rule set node-lost --for 5m --severity critical", about: "change one" },
      { line: "aether alert rule set hot --above temperature --warning 75 --critical 90 --band 5", about: "" },
      { line: "aether alert rule set errors --above errors --warning 5% --subjects 'shop/*'", about: "" },
      { line: "aether alert rule set slow --above latency --warning 500 --subjects shop/web", about: "" },
      { line: "aether alert rule set leak --rises memory --warning 30 --over 1h --pool web", about: "" },
      { line: "aether alert rule set shop --condition workload-failing --subjects 'shop-*' --for 1m", about: "" },
    ],
    args: [ruleName],
    flags: [
      { ...text("above", "MEASURE", "fire when it reaches a level"), completion: ruleMeasureNames },
      { ...text("below", "MEASURE", "fire when it falls to a level"), completion: measureNames },
      { ...text("rises", "MEASURE", "fire when it rises by so much within --over"), completion: measureNames },
      { ...text("falls", "MEASURE", "fire when it falls by so much within --over"), completion: measureNames },
      { ...text("absent", "MEASURE", "fire when a node answers and does not report it"), completion: [...measureNames, "all"] },
      { ...text("condition", "RULE", "fire on the condition of this built-in rule"), completion: "alert-rule" },
      text("warning", "NUMBER", "the level of a warning"),
      text("critical", "NUMBER", "the level of a critical alert"),
      text("band", "NUMBER", "how far it must come back to be well again"),
      duration("over", "the time over which a change is taken"),
      severity("severity", "of an absence or a condition"),
      duration("for", "how long it must be so before it fires"),
      duration("clear", "how long it must be well before it is resolved"),
      ...scopeFlags,
      text("subjects", "PATTERN", "only for these names; * stands for any text"),
      { name: "on", kind: "switch", about: "switch it on again" },
      { name: "off", kind: "switch", about: "switch it off; its alerts are resolved" },
    ],
    outputs: tableAndJson,
    load: rules("set"),
  },
  {
    path: ["alert", "rule", "remove"],
    summary: "Remove a rule, or give a built-in one its defaults again",
    examples: [{ line: "aether alert rule remove hot", about: "" }],
    args: [ruleName],
    flags: [],
    outputs: tableAndJson,
    load: rules("remove"),
  },
  {
    path: ["alert", "receiver", "list"],
    summary: "Show the receivers, and whether messages reach them",
    examples: [{ line: "aether alert receiver list", about: "" }],
    args: [],
    flags: [stale],
    outputs: allOutputs,
    load: receivers("list"),
  },
  {
    path: ["alert", "receiver", "set"],
    summary: "Add a receiver, or change one",
    about:
      "What you do not name stays as it is, and `none` removes it. REF is a secret under\n" +
      "alerts/, written in single quotes: '${secrets:alerts/NAME}'.",
    examples: [
      { line: "aether alert receiver set ops --type slack --url '${secrets:alerts/slack}'", about: "" },
      { line: "aether alert receiver set night --type pagerduty --token '${secrets:alerts/pd}' --severity critical", about: "" },
      {
        line: "aether alert receiver set mail --type email --url smtp://mx:25 --from-address a@example.org --to-address b@example.org",
        about: "",
      },
      { line: "aether alert receiver set alive --type heartbeat --url '${secrets:alerts/ping}'", about: "" },
    ],
    args: [receiverName],
    flags: [
      {
        ...text("type", "TYPE", "webhook, slack, matrix, pagerduty, email, command or heartbeat"),
        completion: ["webhook", "slack", "matrix", "pagerduty", "email", "command", "heartbeat"],
      },
      text("url", "URL", "where to send; REF for one that holds a key"),
      text("secret", "REF", "webhook: signs each request"),
      text("token", "REF", "webhook, matrix: a bearer token; pagerduty: the integration key"),
      text("room", "ID", "matrix: the room, !abc:example.org"),
      text("from-address", "ADDRESS", "email: the sender"),
      text("to-address", "ADDRESSES", "email: the recipients, with commas"),
      text("user", "NAME", "email: the login"),
      text("password", "REF", "email: its password"),
      { ...text("ca", "FILE", "the authority of the server's certificate, if the system does not know it"), completion: "file" },
      text("program", "NAME", "command: a file in the node's folder alert-commands"),
      { ...text("node", "NODE", "command: the agent that runs it (default: the leader)"), completion: "node" },
      duration("every", "heartbeat: how often (default 1m)"),
      severity("severity", "the least that it is told (default warning)"),
      text("only", "ALERTS", "only these rules or RULE:SUBJECT patterns, with commas"),
      duration("group", "how long news waits for more (default 30s)"),
      duration("repeat", "between reminders (default 4h); 0 for none"),
    ],
    outputs: tableAndJson,
    load: receivers("set"),
  },
  ofReceiver("pause", "Send a receiver nothing for now"),
  ofReceiver("resume", "Tell a receiver what it has missed, and go on"),
  ofReceiver("remove", "Remove a receiver"),
];
