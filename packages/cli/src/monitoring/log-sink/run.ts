/** `aether cluster log-sink …`. */
import { OtlpTarget, type LogSinkTarget } from "@aether/core/internal/monitoring/log-sink/events";
import type { LogSinkAnswer, Nodes } from "@aether/core/internal/monitoring/log-sink/status";
import { SinkName } from "@aether/core/internal/monitoring/sink/fields";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { checked } from "../../workloads/tenancy/change.ts";
import { parseHeaderIn } from "../otlp/run.ts";
import { parseMaxLag, parseSyslogAddress, parseSyslogTarget, parseTrust, refuseCredentials } from "../sink/target.ts";
import { withConnection } from "../../base/context/connection.ts";

const help = "see: aether cluster log-sink set --help";

const command =
  (run: (api: Api, call: Invocation, shell: Shell) => Promise<readonly [json: object, text: string]>): Run =>
  async (call, shell) => {
    const result = await withConnection(call, shell, ({ api }) => run(api, call, shell));
    printResult(call, shell, ...result);
    return exit.done;
  };

const parseName = (call: Invocation): string => checked(call, "the name", SinkName, call.arg("name"));

export const set = command(async (api, call) => {
  const name = parseName(call);
  const body = { target: parseTarget(call), maxLagMs: parseMaxLag(call) };
  const { index } = await clientOf(api).logSinks.set(name, once({ body }));
  if (call.switched("detach")) return [{ index }, `the sink ${name} is saved`];
  const { nodes, text } = await checkFromNodes(api, name, undefined, `the sink ${name} is saved, but `);
  return [{ index, nodes }, text];
});

export const check = command(async (api, call) => {
  const { nodes, text } = await checkFromNodes(api, parseName(call), call.text("node"), "");
  return [{ nodes }, text];
});

export const list = command(async (api, _call, shell) => {
  const answer = await clientOf(api).logSinks.list();
  const table = renderTable(columns, answer.sinks, false, shell.columns).trimEnd();
  return [answer, answer.sinks.length === 0 ? `there are no log sinks; ${help}` : table];
});

export const remove = command(async (api, call, shell) => {
  const name = parseName(call);
  await confirm(shell, `The sink ${name} will get no more lines`, call.switched("yes"));
  const { index } = await clientOf(api).logSinks.remove(name, once());
  return [{ index }, `the sink ${name} is removed`];
});

async function checkFromNodes(api: Api, name: string, only: string | undefined, lead: string) {
  const query = only === undefined ? {} : { node: only };
  const { nodes } = await clientOf(api).logSinks.check(name, { query, timeoutMs: 30_000 });
  const listNames = (some: typeof nodes): string => some.map(({ node }) => node).join(", ");
  const faults = [...Map.groupBy(nodes, ({ fault }) => fault)].flatMap(([fault, failed]) =>
    fault === null ? [] : `${listNames(failed)} cannot send to it: ${printable(fault)}`,
  );
  if (faults.length > 0)
    throw new Failure(
      exit.failed,
      lead + faults.join("; "),
      `the nodes keep the lines, and keep trying; to check again: aether cluster log-sink check ${name}`,
    );
  if (nodes.length === 0) return { nodes, text: `the sink ${name} is saved; no agent is there to check it` };
  return { nodes, text: `the sink ${name} takes the lines of ${listNames(nodes)}` };
}

function targetText(target: LogSinkTarget): string {
  if (target.type === "otlp") return target.url;
  return `${target.type === "syslog" ? "tls" : "tcp"}://${target.address}`;
}

function nodesText(lead: string, { count, names }: Nodes): readonly string[] {
  if (count === 0) return [];
  return [`${lead} ${names.join(", ")}${count > names.length ? ` and ${count - names.length} more` : ""}`];
}

const noteText = ({ behind, fault, gaps }: LogSinkAnswer): string =>
  [...nodesText("lines wait on", behind), ...(fault === null ? [] : [fault]), ...nodesText("missed lines of", gaps)].join("; ");

const columns: readonly Column<LogSinkAnswer>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "TARGET", cell: ({ target }) => printable(targetText(target)) },
  { title: "STATE", cell: ({ state }) => state },
  { title: "MAX LAG", cell: ({ maxLagMs }) => humanDuration(maxLagMs), spare: 1 },
  { title: "NOTE", cell: (sink) => printable(noteText(sink)), long: "wrap" },
];

function parseTarget(call: Invocation): LogSinkTarget {
  const url = URL.parse(call.arg("target"));
  if (url === null || !["http:", "https:", "tls:", "tcp:"].includes(url.protocol))
    throw usage("the target must begin with http:// or https:// for OTLP, or with tls:// or tcp:// for syslog", help);
  refuseCredentials(url, help);
  const { protocol } = url;
  const headers = call.texts("header").map((text) => parseHeaderIn(text, "log-sinks/token"));
  if (headers.length > 0 && !protocol.startsWith("http")) throw usage("--header is only for OTLP", help);
  if (call.switched("client-certificate") && protocol !== "tls:") throw usage("--client-certificate is only for tls://", help);
  if (call.text("ca") !== undefined && protocol !== "tls:" && protocol !== "https:")
    throw usage("--ca is only for tls:// and https://", help);
  if (protocol === "tls:") return parseSyslogTarget(call, url, help);
  if (protocol === "tcp:") return { type: "plain-syslog", address: parseSyslogAddress(call, url, 514) };
  return {
    type: "otlp",
    url: checked(call, "the target", OtlpTarget.fields.url, url.origin + (url.pathname === "/" ? "/v1/logs" : url.pathname)),
    headers: checked(call, "--header", OtlpTarget.fields.headers, headers),
    ...parseTrust(call, help),
  };
}
