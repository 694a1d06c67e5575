/** `aether cluster audit sink …`. */
import { SinkName } from "@aether/core/internal/monitoring/sink/fields";
import { SinkFolder, SinkUrl, type SinkTarget } from "@aether/core/internal/sites/audit-sink/events";
import type { SinkAnswer } from "@aether/core/internal/sites/audit-sink/routes";
import { Collector } from "@aether/core/internal/monitoring/metrics-export/events";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { parseHeader } from "../../monitoring/otlp/run.ts";
import { parseMaxLag, parseSyslogTarget, parseTrust, refuseCredentials } from "../../monitoring/sink/target.ts";
import { checked } from "../../workloads/tenancy/change.ts";
import { withConnection } from "../../base/context/connection.ts";

const help = "see: aether cluster audit sink set --help";
const watch = "the leader keeps trying; see: aether cluster audit sink list";

const command =
  (run: (api: Api, call: Invocation, shell: Shell) => Promise<readonly [json: object, text: string]>): Run =>
  async (call, shell) => {
    printResult(call, shell, ...(await withConnection(call, shell, ({ api }) => run(api, call, shell))));
    return exit.done;
  };

export const set = command(async (api, call, shell) => {
  const name = checked(call, "the name", SinkName, call.arg("name"));
  const body = { target: parseTarget(call), maxLagMs: parseMaxLag(call), gate: call.switched("gate") };
  const { index } = await clientOf(api).auditSinks.set(name, once({ body }));
  if (call.switched("detach")) return [{ index }, `the sink ${name} is saved`];
  const progress = follow(shell);
  const waiting = { what: `the sink ${name} has the log`, withinMs: call.duration("timeout") ?? 120_000, hint: watch };
  const sink = await waitFor<SinkAnswer>({ ...waiting, inform: (text) => progress.inform(text) }, async () => {
    const found = (await clientOf(api).auditSinks.list()).sinks.find((one) => one.name === name);
    if (found === undefined) throw new Failure(exit.notFound, `the sink ${name} was removed meanwhile`, help);
    if (found.fault !== null)
      throw new Failure(exit.failed, `the sink ${name} is saved, but fails: ${printable(found.fault)}`, watch);
    return found.state === "current" ? { ready: found } : { waiting: `sent up to entry ${found.cursor} of ${index}` };
  }).finally(() => progress.end());
  return [{ index, sink }, `the sink ${name} has the log up to entry ${sink.cursor}`];
});

export const list = command(async (api, _call, shell) => {
  const answer = await clientOf(api).auditSinks.list();
  const table = renderTable(columns, answer.sinks, false, shell.columns).trimEnd();
  return [answer, answer.sinks.length === 0 ? `there are no audit sinks; ${help}` : table];
});

export const remove = command(async (api, call, shell) => {
  const name = checked(call, "the name", SinkName, call.arg("name"));
  await confirm(shell, `The sink ${name} will get no more of the audit chain`, call.switched("yes"));
  const { index } = await clientOf(api).auditSinks.remove(name, once());
  return [{ index }, `the sink ${name} is removed`];
});

function targetText(target: SinkTarget): string {
  if (target.type === "file") return target.folder;
  return target.type === "syslog" ? `tls://${target.address}` : target.url;
}

function gateText({ gate, state }: SinkAnswer): string {
  if (!gate) return "-";
  return state === "lagging" ? "closed" : "open";
}

const noteText = ({ behindSince, fault, gap }: SinkAnswer): string =>
  [
    behindSince === null ? [] : `behind since ${momentText(behindSince)} UTC`,
    fault ?? [],
    gap === null ? [] : `missed entries ${gap.from} to ${gap.to}`,
  ]
    .flat()
    .join("; ");

const columns: readonly Column<SinkAnswer>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "TARGET", cell: ({ target }) => printable(targetText(target)) },
  { title: "STATE", cell: ({ state }) => state },
  { title: "CURSOR", cell: ({ cursor }) => String(cursor), right: true },
  { title: "MAX LAG", cell: ({ maxLagMs }) => humanDuration(maxLagMs), spare: 1 },
  { title: "GATE", cell: gateText },
  { title: "NOTE", cell: (sink) => printable(noteText(sink)), long: "wrap" },
];

/** Null for a text that names no kind of sink. */
function targetTypeOf(given: string, url: URL | null): SinkTarget["type"] | null {
  if (given.startsWith("/")) return "file";
  if (url?.protocol === "tls:") return "syslog";
  return url?.protocol === "https:" ? "https" : null;
}

/** No message repeats the target: it may hold a password. */
function parseTarget(call: Invocation): SinkTarget {
  const given = call.arg("target");
  const caFile = call.text("ca");
  const url = URL.parse(given);
  const type = targetTypeOf(given, url);
  if (type === null)
    throw usage(
      "the target must be the absolute path of a folder on the members, tls://HOST[:PORT] for syslog, or https://HOST/PATH",
      help,
    );
  const headers = call.texts("header");
  const clientCertificate = call.switched("client-certificate");
  if (headers.length > 0 && type !== "https") throw usage("--header is only for HTTPS", help);
  if (clientCertificate && type !== "syslog") throw usage("--client-certificate is only for syslog", help);
  if (caFile !== undefined && type === "file") throw usage("--ca is only for syslog and HTTPS", help);
  if (type === "file" || url === null) return { type: "file", folder: checked(call, "the folder", SinkFolder, given) };
  refuseCredentials(url, help);
  if (type === "syslog") return parseSyslogTarget(call, url, help);
  return {
    type,
    url: checked(call, "the target", SinkUrl, url.origin + url.pathname),
    headers: checked(call, "--header", Collector.fields.headers, headers.map(parseHeader)),
    ...parseTrust(call, help),
  };
}
