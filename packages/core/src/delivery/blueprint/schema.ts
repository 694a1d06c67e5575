/**
 * The keys that a blueprint adds to those of a workload file. The parser, its errors and docs/reference/blueprint-toml.md all come from
 * here. Each is declared as `key(value, example, otherwise, doc)`. `otherwise` tells people what holds if it is left out; null makes it
 * required.
 */
import * as Schema from "effect/Schema";
import { answersMax, sharedKinds } from "../copies/commands.ts";
import { generatedSecretsMax } from "../copies/events.ts";
import { servicesMax } from "../deployment/events.ts";
import { listOf, matching } from "../../kernel/fields.ts";
import { ServiceName, totalMax, Version } from "../release/release.ts";
import { Match, Strategy } from "../release/rollout.ts";
import { key } from "../../config/toml/keys.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import type { Decoded } from "../../workloads/file/schema.ts";
import * as is from "../../workloads/spec/keys/values.ts";
import {
  Host,
  HostName,
  Networks,
  networksMax,
  Page,
  pageBytesMax,
  Path,
  Origins,
  originsMax,
  PasswordSecret,
  PortName,
} from "../routing/spec.ts";
import { topKeys } from "../../workloads/file/schema.ts";

const weekMs = 7 * 86_400_000;
const time = (minMs: number) => is.duration(minMs, weekMs);
const number = (minimum: number, maximum: number) =>
  is.value(Schema.Number.check(Schema.isBetween({ minimum, maximum })), `a number from ${minimum} to ${maximum}`);
const nameAndValue = is.value(
  matching(/^[^=]+=.+$/, "NAME=VALUE").check(Schema.makeFilter((text) => Schema.is(Match)(matchOf("header", text)))),
  "NAME=VALUE, without spaces, commas and quotes",
);

/** Splits "NAME=VALUE" at its first `=`, into the rule that sends requests with this header or cookie to the candidate. */
export const matchOf = (by: Match["by"], text: string): Match => ({
  by,
  name: text.slice(0, text.indexOf("=")),
  value: text.slice(text.indexOf("=") + 1),
});

export const applicationKeys = {
  name: key(is.name, '"shop"', null, "A blueprint with the name of an existing application updates it."),
  version: key(
    is.value(Version, "one line of at most 64 characters"),
    '"1.4.0"',
    "the artifact's name",
    "Shown with each release. Changing only this releases nothing.",
  ),
  renamed_from: key(
    is.name,
    '"old-shop"',
    "none",
    "The application of that name, if there is one, becomes this one, with its data.",
  ),
  data_name: key(
    is.name,
    '"old-shop"',
    "the `name` beside it",
    "What `${env:app.name}` stands for in the paths of secrets, backup repositories, nodes' folders and standalone volumes.",
  ),
  tenant: key(is.name, '"shop"', "none", "Whose application it is."),
  failover: key(
    topKeys.failover,
    '"5m"',
    "none",
    "The loss accepted for an [automatic failover](../guides/fencing/failover.md). A service or job may have its own, or `false`.",
  ),
  stage: key(is.name, '"production"', "none", "The stage that is deployed without `--stage`."),
  generated_secrets: key(
    is.value(listOf(SecretPath, generatedSecretsMax), `a list of at most ${generatedSecretsMax} paths of secrets`),
    '["${env:app.name}/db"]',
    "none",
    "The cluster fills each that is missing with 32 random letters and digits.",
  ),
  shared: key(
    is.value(
      listOf(matching(new RegExp(`^(?:${sharedKinds.join("|")}):\\P{Cc}{1,1024}$`, "u"), "KIND:NAME"), answersMax / 2),
      `a list of KIND:NAME, where KIND is one of ${sharedKinds.join(", ")}`,
    ),
    '["secret:mail/token"]',
    "a deployment asks",
    "What it may have in common with other copies of this blueprint.",
  ),
  copy_of: key(is.name, '"shop"', "the `name` at the top", "For a copy with a file of its own: the application that it copies."),
};

export const serviceKeys = {
  name: key(
    is.value(ServiceName, "1 to 32 lower-case letters, digits and inner hyphens, a letter first"),
    '"web"',
    "the application's, if there is one service",
    "Unique in the application.",
  ),
  renamed_from: key(
    is.name,
    '"site"',
    "none",
    "The service of that name, if there is one, becomes this one. No instance restarts.",
  ),
  version: key(applicationKeys.version, '"2.1.0"', "the application's", "For this service alone."),
  instances: key(
    is.whole(0, totalMax),
    "3",
    "`1`",
    "How many run. A number from `aether app scale` stays until this key changes.",
  ),
  replicas: key(is.whole(0, totalMax), "3", "`1`", "Another spelling of `instances`."),
  per_node: key(
    is.truth,
    "true",
    "`false`",
    "In place of `instances`: one runs on each node that matches, also on nodes that join later.",
  ),
  min_available: key(
    is.whole(1, totalMax),
    "2",
    "all but `max_unavailable`",
    "So many stay ready in an update, a drain, a rolling reboot or a host rollout, and scaling never goes below it. " +
      "Instances with volumes are still updated one at a time.",
  ),
  in_place: key(
    is.truth,
    "true",
    "only with volumes, writable mounts, a fixed port, `singleton` or `stay`",
    "New instances replace the old ones, and need no room beside them.",
  ),
  concurrency: key(
    is.whole(0, 100_000),
    "32",
    "`0`: no limit",
    "The most requests that an entrance sends to one instance at a time.",
  ),
};

export const jobKeys = {
  name: key(is.name, '"migrate"', null, "Unique in the application, among services and jobs."),
  renamed_from: key(is.name, '"setup"', "none", "The job of that name, if there is one, becomes this one."),
  before: key(
    is.names(ServiceName, servicesMax),
    '["api"]',
    "it has a `schedule`",
    "It runs once before each new release of these services starts. Its failure stops the release.",
  ),
};

/** Keys of a workload file that a service does not have, with what to do instead. */
export const foreignKeys: Readonly<Record<string, string>> = {
  type: "a service keeps running; write jobs below [[jobs]], and for a daemon per_node = true",
  schedule: "write a scheduled job below [[jobs]]",
  time_zone: "for the program's own time zone, set TZ in its environment",
  tenant: "move it to the top of the file",
};

const html = is.value(Page, `HTML of at most ${pageBytesMax / 1024} KiB`);

export const routeKeys = {
  host: key(
    is.value(Host, 'a DNS name, "*.DOMAIN" or "*"'),
    '"shop.example.com"',
    '`"*"`: every name that no other route has',
    "The request's host. `*.example.com` takes the names with one label in place of the star.",
  ),
  path: key(
    is.value(Path, '"/", or a percent-encoded path such as /api'),
    '"/api"',
    '`"/"`',
    "With all that lies below it. The longest match wins.",
  ),
  tls: key(
    is.oneOf(Schema.Literals(["cluster", "acme", "cloud"])),
    '"acme"',
    "plain HTTP",
    "Who signs the host's certificate. With `cloud`, the cloud's load balancer shows it.",
  ),
  tls_secret: key(
    is.value(matching(/^[^\s${}]{1,200}$/, "a path"), "the path of a secret, without ${…}"),
    '"shop/certificate"',
    "none",
    'Instead: the secret that holds chain and key as PEM. With `tls = "cloud"`, it is uploaded.',
  ),
  redirect_https: key(is.truth, "false", "true with a certificate, unless it is a cloud's", "Plain HTTP is redirected to https."),
  redirect_host: key(
    is.value(HostName, "a DNS name, without scheme, port and path"),
    '"shop.example.com"',
    "none",
    "Requests for another name are redirected to this one.",
  ),
  strip_prefix: key(is.truth, "true", "`false`", "The instance gets the request's path without `path`."),
  protocol: key(
    is.oneOf(Schema.Literals(["http", "http2", "grpc"])),
    '"grpc"',
    '`"http"`',
    "The instances' protocol. `http2` and `grpc` both mean HTTP/2, and need HAProxy.",
  ),
  port: key(
    is.whole(1, 65_535),
    "5432",
    "none",
    "Makes it a TCP route, on this port of the entrances. That takes only `to` and `allow`.",
  ),
  to: key(
    is.value(PortName, "the name of one of the service's ports"),
    '"ssh"',
    "the first port; required if only others speak the route's protocol",
    'The port that it leads to. A port with `protocol = "https"` is reached by TLS.',
  ),
  allow: key(
    is.value(Networks, `a list of 1 to ${networksMax} IP addresses or networks`),
    '["192.0.2.0/24", "2001:db8::/32"]',
    "everybody",
    "Only visitors from these addresses are served.",
  ),
  password_secret: key(
    is.value(PasswordSecret, "the path of a secret, without ${…}"),
    '"shop/visitors"',
    "no password",
    "Visitors must log in as one of this secret's lines `USER:PASSWORD`.",
  ),
  preflight_origins: key(
    is.value(Origins, `1 to ${originsMax} origins in lower case, without a path or a default port`),
    '["https://app.example.com"]',
    "none",
    "With `password_secret`: the entrance answers the CORS preflights of these sites without the password.",
  ),
  error_page: key(is.location, '"./error.html"', "a line of text", "An HTML file that is shown when no instance answers."),
  error_html: key(html, '"<h1>Sorry</h1>"', "none", "Instead: that page itself."),
  maintenance_page: key(
    is.location,
    '"./maintenance.html"',
    "a line of text",
    "An HTML file that is shown after `aether ingress maintenance on`.",
  ),
  maintenance_html: key(html, '"<h1>Back soon</h1>"', "none", "Instead: that page itself."),
};

export const deploymentKeys = {
  strategy: key(
    is.oneOf(Strategy),
    '"canary"',
    '`"immediate"`',
    "`--strategy` overrides it, except in a service that is replaced in place.",
  ),
  hold: key(
    time(0),
    '"2m"',
    "5m; rolling 1m; blue-green 10m; immediate 0s",
    "For so long after the last step, failing requests still roll the release back. " +
      "The old instances run on meanwhile, unless they were replaced in place.",
  ),
  gate: key(
    is.truth,
    "true",
    "`false`",
    "A person must approve the last step, which is 100%. With volumes: all instances after the first.",
  ),
  gate_timeout: key(time(1_000), '"1h"', "it waits", "A gate that is not opened in this time rolls back."),
  batch: key(number(1, 100), "50", "`25`", "Rolling: the percentage of instances that each step replaces."),
  observe: key(time(0), '"2m"', '`"30s"`', "Rolling: the time between two batches."),
  header: key(nameAndValue, '"x-beta=yes"', "none", "A/B: requests with this header go to the candidate."),
  cookie: key(nameAndValue, '"beta=yes"', "none", "A/B: the same for a cookie."),
  percent: key(
    number(0, 99),
    "10",
    "50; 0 with `header` or `cookie`",
    "A/B: the share of other visitors that go to the candidate.",
  ),
  max_error_rate: key(
    number(0, 1),
    "0.02",
    "`0.01`",
    "The limit when the old release has no traffic to compare with. 0.01 is 1%.",
  ),
  max_latency: key(
    is.duration(1, 3_600_000),
    '"500ms"',
    "none",
    "The same for latency: at most a tenth of requests may be slower.",
  ),
  min_requests: key(
    is.whole(0, 1_000_000),
    "200",
    "50 for a canary, else 0",
    "A step with fewer requests to the candidate does not pass.",
  ),
  ignore_single_client: key(
    is.truth,
    "true",
    "`false`",
    "A release that is worse for only one client is not suspended. Declare your proxies as trusted first.",
  ),
  evaluate_every: key(is.duration(200, 3_600_000), '"5s"', '`"10s"`', "Between two verdicts."),
  healthy_for: key(
    time(0),
    '"30s"',
    '`"10s"`',
    "A new instance must be ready for so long before it gets a new share. With volumes, and in a restart: before the next instance stops. " +
      "A first release and a rollback serve meanwhile.",
  ),
  healthy_within: key(time(1_000), '"15m"', '`"5m"`', "An instance that is not ready by then fails the release."),
  progress_deadline: key(
    time(1_000),
    '"30m"',
    '`"10m"`, or `healthy_within` if longer',
    "Rolls back when no further instance becomes ready for so long. It also limits a suspension that does harm.",
  ),
  drain_timeout: key(is.duration(0, 3_600_000), '"2m"', '`"30s"`', "For open requests to an instance that leaves."),
  websocket_drain_timeout: key(is.duration(0, 3_600_000), '"30s"', '`"5m"`', "The same for websockets and TCP connections."),
};

export const stepKeys = {
  percent: key(number(0.01, 100), "5", null, "The candidate's share of visitors."),
  observe: key(time(0), '"10m"', '`"5m"`', "How long the candidate is evaluated at this share."),
  gate: key(is.truth, "true", "`false`", "A person must approve this step first."),
};

export type DeploymentTable = Decoded<typeof deploymentKeys> & { readonly steps?: readonly Decoded<typeof stepKeys>[] };
