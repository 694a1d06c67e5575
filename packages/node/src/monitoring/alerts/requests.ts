/** The HTTP requests that carry a message to each kind of receiver. Nothing in a message becomes markup or a mention. */
import { createHmac } from "node:crypto";
import { incidentsOf, opensIncident } from "@aether/core/internal/monitoring/receiver/incidents";
import type { Target } from "@aether/core/internal/monitoring/receiver/target";
import {
  cut,
  groupText,
  groupTitle,
  toJsonPayload,
  formatBody,
  formatTitle,
  type Notification,
} from "@aether/core/internal/monitoring/receiver/text";

export type HttpTarget = Exclude<Target, { readonly type: "email" | "command" }>;

export interface OutgoingRequest {
  readonly method: "GET" | "POST" | "PUT";
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

const json = (url: string, body: unknown, headers = {}, method: "POST" | "PUT" = "POST"): OutgoingRequest => ({
  method,
  url,
  headers: { "content-type": "application/json", ...headers },
  body: JSON.stringify(body),
});

/** `target` has values in place of its references. `now`: Unix milliseconds. */
export function requestsFor(target: HttpTarget, notification: Notification, now: number): readonly OutgoingRequest[] {
  switch (target.type) {
    case "webhook":
      return [webhook(target, notification, now)];
    case "slack":
      return [json(target.url, slack(notification))];
    case "matrix": {
      // The server drops a second request with the same transaction id. An empty `m.mentions` turns off mentions by the body's words
      // (spec.matrix.org, Client-Server API: "Transaction identifiers", "User and room mentions").
      const path = `/_matrix/client/v3/rooms/${encodeURIComponent(target.room)}/send/m.room.message/${notification.key}`;
      const content = {
        msgtype: "m.text",
        body: `${formatTitle(notification.message)}\n\n${formatBody(notification)}`,
        "m.mentions": {},
      };
      return [json(target.url.replace(/\/+$/, "") + path, content, { authorization: `Bearer ${target.token}` }, "PUT")];
    }
    case "pagerduty":
      return pagerDuty(notification).map((event) =>
        json(target.url ?? "https://events.pagerduty.com/v2/enqueue", { routing_key: target.token, ...event }),
      );
    case "heartbeat":
      return [{ method: "GET", url: target.url, headers: {}, body: "" }];
  }
}

/** Signs as standardwebhooks.com specifies. A secret without the prefix `whsec_` is used as it is. */
export function signWebhook(secret: string, id: string, seconds: number, body: string): string {
  const key = secret.startsWith("whsec_") ? Buffer.from(secret.slice("whsec_".length), "base64") : secret;
  return `v1,${createHmac("sha256", key).update(`${id}.${seconds}.${body}`).digest("base64")}`;
}

function webhook(
  { url, secret, token }: HttpTarget & { type: "webhook" },
  notification: Notification,
  now: number,
): OutgoingRequest {
  const request = json(url, toJsonPayload(notification));
  const { key } = notification;
  const seconds = Math.floor(now / 1_000);
  const headers = {
    ...request.headers,
    "idempotency-key": key,
    "webhook-id": key,
    "webhook-timestamp": String(seconds),
    ...(secret !== undefined && { "webhook-signature": signWebhook(secret, key, seconds, request.body) }),
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
  };
  return { ...request, headers };
}

/** Slack may split a longer text into several messages (api.slack.com/changelog/2018-04-truncating-really-long-messages). */
const slackCharsMax = 4_000;

/** In `text` only these three characters begin a link or a mention, once `mrkdwn` is off (docs.slack.dev, "Formatting message text"). */
function slack(notification: Notification) {
  const text = cut(`${formatTitle(notification.message)}\n\n${formatBody(notification)}`, slackCharsMax)
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;");
  return { text, mrkdwn: false, link_names: false, unfurl_links: false, unfurl_media: false };
}

/**
 * Events for PagerDuty's Events API v2. A rule's new incident is triggered before its earlier ones are resolved. A test message, which has
 * no groups, opens an incident that a person must close. An incident is known by its rule and its `opener`, the key of the message that
 * opened it.
 */
function pagerDuty(notification: Notification): readonly object[] {
  const { key, message, incidents } = notification;
  const source = message.cluster.name;
  const trigger = (opener: string, rule: string, summary: string, severity: string, text: string) => ({
    event_action: "trigger",
    dedup_key: `${opener}/${rule}`,
    client: "Aether",
    payload: { summary, source, severity, class: rule, custom_details: { text } },
  });
  if (message.groups.length === 0) return [trigger(key, "test", formatTitle(message), "info", formatBody(notification))];
  return message.groups.flatMap((group): readonly object[] => {
    const earlier = incidentsOf(incidents, group.rule);
    const resolves = earlier.map((opener) => ({ event_action: "resolve", dedup_key: `${opener}/${group.rule}` }));
    const triggerUnder = (opener = key) =>
      trigger(opener, group.rule, groupTitle(message, group), group.severity, groupText(message, group));
    if (opensIncident(group, earlier)) return [triggerUnder(), ...resolves];
    if (group.open === 0) return resolves;
    // Alerts are still open, and none is new. A reminder of unanswered ones goes under the newest incident, and opens no other.
    return group.unanswered.count === 0 ? [] : [triggerUnder(earlier.at(-1))];
  });
}
