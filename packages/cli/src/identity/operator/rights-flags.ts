/** The flags that narrow a grant. */
import type { ResourceQuota, Rights } from "@aether/core/internal/kernel/access-rights";
import { parseBytes, parseCpuMillis } from "@aether/core/internal/kernel/text/parse-amount";
import type { Invocation, Flag } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { text, texts } from "../../base/terminal/flags.ts";

const quotaKeys = [
  { key: "cpuMillis", flag: "cpu", parse: parseCpuMillis, example: "16" },
  { key: "memoryBytes", flag: "memory", parse: parseBytes, example: "32GiB" },
  { key: "diskBytes", flag: "disk", parse: parseBytes, example: "1TiB" },
] as const;

type ValuesOf = (flag: string) => readonly string[];

export const rightsFlags: readonly Flag[] = [
  texts("app", "NAME", "only for this application; a final * matches any ending"),
  texts("host", "HOST", "with --app: files may also route this host, or those of *.DOMAIN"),
  texts("secret", "PATH", "with --app: files may also name this secret; a final * matches any ending"),
  text("cpu", "CORES", "with --app: the cores that the applications may reserve together (default 8)"),
  text("memory", "SIZE", "with --app: the same for memory (default 16GiB)"),
  text("disk", "SIZE", "with --app: the same for disk and volumes (default 200GiB)"),
  { name: "propose", kind: "switch", about: "may read and propose changes, but make none" },
];

export function readRights(call: Invocation): Rights {
  const isSingle = (name: string): boolean => quotaKeys.some(({ flag }) => flag === name);
  return buildRights((flag) => (isSingle(flag) ? [call.text(flag) ?? []].flat() : call.texts(flag)), call.switched("propose"));
}

/** The same flags as words of `--grant`, such as `app:shop` and `propose`. */
export function parseRights(words: readonly string[]): Rights {
  const unknown = words.find((word) => !/^(?:propose$|(?:app|host|secret|cpu|memory|disk):.)/.test(word));
  if (unknown !== undefined)
    throw usage(
      `${JSON.stringify(unknown)} is not app:NAME, host:HOST, secret:PATH, cpu:CORES, memory:SIZE, disk:SIZE or propose`,
      "for example --grant operator,app:shop=shop-team",
    );
  const valuesOf = (key: string) => words.flatMap((word) => (word.startsWith(`${key}:`) ? word.slice(key.length + 1) : []));
  return buildRights(valuesOf, words.includes("propose"));
}

function buildRights(valuesOf: ValuesOf, proposes: boolean): Rights {
  const applications = valuesOf("app");
  const hosts = valuesOf("host");
  const secrets = valuesOf("secret");
  const quota = parseQuota(valuesOf);
  const hasQuota = Object.keys(quota).length > 0;
  if (applications.length === 0 && (hasQuota || hosts.length + secrets.length > 0))
    throw usage("hosts, secrets and quotas are granted only together with applications", "name an application too");
  const scope = {
    applications,
    ...(hosts.length > 0 && { hosts }),
    ...(secrets.length > 0 && { secrets }),
    ...(hasQuota && { quota }),
  };
  return { ...(applications.length > 0 && { scope }), ...(proposes && { proposes }) };
}

function parseQuota(valuesOf: ValuesOf): ResourceQuota {
  const entries = quotaKeys.flatMap(({ key, flag, parse, example }) =>
    valuesOf(flag).map((value) => {
      const amount = Math.round(parse(value));
      if (!Number.isSafeInteger(amount)) throw usage(`${flag}: ${JSON.stringify(value)} is no amount`, `for example: ${example}`);
      return [key, amount] as const;
    }),
  );
  return Object.fromEntries(entries);
}
