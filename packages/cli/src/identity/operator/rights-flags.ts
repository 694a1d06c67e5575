/** The flags that narrow a grant. */
import type { Rights } from "@aether/core/internal/identity/scope/patterns";
import type { Invocation, Flag } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { texts } from "../../base/terminal/flags.ts";

export const rightsFlags: readonly Flag[] = [
  texts("app", "NAME", "only for this application; a final * matches any ending"),
  texts("host", "HOST", "with --app: files may also route this host, or those of *.DOMAIN"),
  texts("secret", "PATH", "with --app: files may also name this secret; a final * matches any ending"),
  { name: "propose", kind: "switch", about: "may read and propose changes, but make none" },
];

export const readRights = (call: Invocation): Rights => buildRights((flag) => call.texts(flag), call.switched("propose"));

/** The same flags as words of `--grant`, such as `app:shop` and `propose`. */
export function parseRights(words: readonly string[]): Rights {
  const unknown = words.find((word) => !/^(?:propose$|(?:app|host|secret):.)/.test(word));
  if (unknown !== undefined)
    throw usage(
      `${JSON.stringify(unknown)} is not app:NAME, host:HOST, secret:PATH or propose`,
      "for example --grant operator,app:shop=shop-team",
    );
  const valuesOf = (key: string) => words.flatMap((word) => (word.startsWith(`${key}:`) ? word.slice(key.length + 1) : []));
  return buildRights(valuesOf, words.includes("propose"));
}

function buildRights(valuesOf: (key: "app" | "host" | "secret") => readonly string[], proposes: boolean): Rights {
  const applications = valuesOf("app");
  const hosts = valuesOf("host");
  const secrets = valuesOf("secret");
  if (applications.length === 0 && hosts.length + secrets.length > 0)
    throw usage("hosts and secrets are granted only together with applications", "name an application too");
  const scope = { applications, ...(hosts.length > 0 && { hosts }), ...(secrets.length > 0 && { secrets }) };
  return { ...(applications.length > 0 && { scope }), ...(proposes && { proposes }) };
}
