/** `aether cluster otlp …`. */
import { Collector } from "@aether/core/internal/monitoring/metrics-export/events";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { readCertificates } from "../../base/pki/device-trust.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { checked } from "../../workloads/tenancy/change.ts";
import { withConnection } from "../../base/context/connection.ts";

const help = "see: aether cluster otlp set --help";

const command =
  (run: (api: Api, call: Invocation) => Promise<readonly [json: object, text: string]>): Run =>
  (call, shell) =>
    withConnection(call, shell, async ({ api }) => {
      printResult(call, shell, ...(await run(api, call)));
      return exit.done;
    });

export const set = command(async (api, call) => {
  const body = parseCollector(call);
  const { index } = await clientOf(api).otlp.set(once({ body }));
  const checkedBy = await checkOn(api, "the collector is saved, but ");
  return [{ index, checkedBy }, `${describe(body)}; checked by ${checkedBy}`];
});

export const show = command(async (api) => {
  const answer = await clientOf(api).otlp.get();
  return [answer, answer.collector === null ? `no metrics are sent; ${help}` : describe(answer.collector)];
});

export const check = command(async (api) => {
  const checkedBy = await checkOn(api, "");
  return [{ checkedBy }, `the collector takes the metrics of ${checkedBy}`];
});

export const remove = command(async (api) => {
  const { index } = await clientOf(api).otlp.remove(once());
  return [{ index }, "no metrics are sent"];
});

const describe = ({ url, everyMs }: Collector): string => `members send their metrics to ${url} every ${everyMs / 1_000}s`;

async function checkOn(api: Api, lead: string): Promise<string> {
  const { checkedBy, fault } = await clientOf(api).otlp.check({ timeoutMs: 30_000 });
  if (fault === null) return checkedBy;
  throw new Failure(
    exit.failed,
    `${lead}${checkedBy} cannot send to it: ${printable(fault)}`,
    "to try again: aether cluster otlp check",
  );
}

/** No message repeats the URL or a header: either may hold a password. */
function parseCollector(call: Invocation): Collector {
  const url = URL.parse(call.arg("url"));
  if (url === null || !/^https?:$/.test(url.protocol) || url.username + url.password + url.search !== "")
    throw usage("the URL must begin with http:// or https://, and hold no user, password or query", help);
  const file = call.text("ca");
  const ca = file === undefined ? undefined : readCertificates(file, process.cwd());
  if (typeof ca === "object") throw usage(`--ca: ${ca.fault}`, help);
  const { fields } = Collector;
  return {
    url: checked(call, "the URL", fields.url, url.origin + (url.pathname === "/" ? "/v1/metrics" : url.pathname)),
    everyMs: checked(call, "--every, in milliseconds", fields.everyMs, call.duration("every") ?? 60_000),
    headers: checked(call, "--header", fields.headers, call.texts("header").map(parseHeader)),
    ...(ca !== undefined && { ca }),
  };
}

export const parseHeader = (text: string) => parseHeaderIn(text, "alerts/otlp");

/** `example` is the path of a secret in the folder that is allowed. */
export function parseHeaderIn(text: string, example: string): Collector["headers"][number] {
  const [, name, value] = /^([\w-]+)[=:]\s*(\$\{secrets:.*\})$/.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return { name: name.toLowerCase(), value };
  throw usage(
    `--header takes 'NAME=\${secrets:${example.split("/")[0]}/…}' in single quotes, not the value`,
    `store the value first: aether secret set ${example} -`,
  );
}
