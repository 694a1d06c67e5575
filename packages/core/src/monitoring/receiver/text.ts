/** A message in plain words, and as the JSON of webhooks and commands. */
import { overflowSubject, subjectOf } from "../../kernel/alert-id.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import type { Group, Message } from "./events.ts";
import type { Incidents } from "./incidents.ts";
import { someOf } from "../../kernel/text/some-of.ts";

/** One attempt to tell a receiver. A test has no groups. */
export interface Notification {
  /** The same in every attempt, whichever member makes it. */
  readonly key: string;
  readonly receiver: string;
  readonly message: Message;
  /** The incidents that were open before this message. */
  readonly incidents: Incidents;
}

export const keyOf = ({ cluster }: Message, index: number): string => `aether-${cluster.id.slice(0, 12)}-${index}`;

const titleCharsMax = 200;
const textCharsMax = 12_000;

export const cut = (text: string, max: number): string =>
  text.length > max ? `${text.slice(0, max - 1).toWellFormed()}…` : text;

type Part = Pick<Group["firing" | "resolved"], "count" | "alerts">;

export function messageStatus({ groups }: Message): "firing" | "reminder" | "resolved" | "test" {
  if (groups.length === 0) return "test";
  if (groups.some(({ firing }) => firing.count > 0)) return "firing";
  return groups.some(({ resolved }) => resolved.count > 0) ? "resolved" : "reminder";
}

const partOf = { firing: "firing", reminder: "unanswered", resolved: "resolved", test: "firing" } as const;

/** The groups that the title speaks of. */
const leading = (message: Message): readonly Group[] =>
  message.groups.filter((group) => group[partOf[messageStatus(message)]].count > 0);

export const severityOf = (message: Message) =>
  leading(message).some(({ severity }) => severity === "critical") ? "critical" : "warning";

const formatFirstAlert = (parts: readonly Part[]): string => {
  // An overflow's summary counts its own subjects.
  const isSummaryComplete = parts.length === 1 && subjectOf(parts[0]?.alerts[0]?.id ?? "") === overflowSubject;
  const more = isSummaryComplete ? 0 : parts.reduce((sum, { count }) => sum + count, 0) - 1;
  return `${cut(parts[0]?.alerts[0]?.summary ?? "", titleCharsMax)}${more > 0 ? ` (and ${more} more)` : ""}`;
};

/** One line. */
export function formatTitle(message: Message): string {
  const status = messageStatus(message);
  if (status === "test") return `[${message.cluster.name}] TEST: alerts reach you`;
  const word = status === "firing" ? severityOf(message) : status;
  return `[${message.cluster.name}] ${word.toUpperCase()}: ${formatFirstAlert(leading(message).map((group) => group[partOf[status]]))}`;
}

export const groupTitle = ({ cluster }: Message, { firing, unanswered }: Group): string =>
  `[${cluster.name}] ${formatFirstAlert([firing, unanswered].filter(({ count }) => count > 0))}`;

export function groupText({ at }: Message, { rule, severity, firing, unanswered, resolved }: Group): string {
  const head = (word: string, { count, subjects }: Pick<Group["firing"], "count" | "subjects">) =>
    count === 0 ? [] : `${word} ${rule}${count === 1 ? "" : `, ${count}: ${someOf(subjects, subjects.length, count)}`}`;
  const formatLines = (word: string, part: Group["firing"]) => [
    head(word, part),
    ...part.alerts.map(({ summary, since, next, alternatives = [] }) => [
      `- ${summary}${part === firing ? "" : ` (for ${spanText(Math.max(0, at - since))})`}`,
      ...[next, ...alternatives].map(({ when, command }) => `  ${when}: ${command}`),
    ]),
  ];
  const ack = firing.count + unanswered.count === 1 ? [...firing.alerts, ...unanswered.alerts][0]?.id : rule;
  return [
    ...formatLines(severity.toUpperCase(), firing),
    ...formatLines("STILL", unanswered),
    firing.count + unanswered.count === 0
      ? []
      : `  to stop reminders: aether alert ack ${/^[\w.:@-]+$/.test(ack ?? "") ? ack : rule}`,
    head("RESOLVED", resolved),
    resolved.alerts.map(({ summary, since, until }) => `- ${summary} (lasted ${spanText(Math.max(0, until - since))})`),
  ]
    .flat()
    .join("\n");
}

export function formatBody({ receiver, message }: Notification): string {
  if (message.groups.length === 0) return `This is a test of the receiver ${receiver}. Nothing is wrong.`;
  return cut(message.groups.map((group) => groupText(message, group)).join("\n\n"), textCharsMax);
}

export function toJsonPayload(notification: Notification) {
  const { key, receiver, message } = notification;
  const status = messageStatus(message);
  const severity = status === "test" ? null : severityOf(message);
  return { version: 1, key, receiver, status, severity, title: formatTitle(message), text: formatBody(notification), ...message };
}
export type NotificationJson = ReturnType<typeof toJsonPayload>;
