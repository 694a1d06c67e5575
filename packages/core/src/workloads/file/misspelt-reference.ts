/** Tells a mistake in a reference to the instance from another program's `${…}` of the same form. */
import { nearest } from "../../kernel/nearest.ts";
import { namesIn, parseReference, resolves, type Reference } from "../spec/references.ts";
import type { Template } from "../spec/spec.ts";

/** Grafana's dashboards write `${instance:regex}` for their own variable `instance`. */
const grafanaFormat =
  /^(?:csv|date|distributed|doublequote|glob|json|lucene|percentencode|pipe|queryparam|raw|regex|singlequote|sqlstring|text)$/;

const declarations = {
  ports: (name: string) => `add [[ports]] with name = "${name}"`,
  volumes: (name: string) => `add [[volumes]] with name = "${name}"`,
  services: (name: string) => `add uses = ["${name}"]`,
  peers: () => "add the section [peers], which may be empty",
  instance: () => "write the path itself: only a process has a working folder",
};

/**
 * For a candidate that does not resolve. It may be meant as plain text, so it is a fault only where the file shows that
 * a reference was meant: it has others (`hasReferences`), declares things of that kind, or has one of nearly that name.
 * Otherwise it `isDoubtful`, and worth a warning.
 */
export function misspelling(template: Template, inner: string, hasReferences: boolean) {
  const [written = "", name = "", part] = inner.split(/[:.]/);
  const kind = (written === "instance" || written.endsWith("s") ? written : `${written}s`) as Reference["kind"];
  const fault = (message: string, remedy: string, isDoubtful = false) => ({
    isDoubtful,
    message,
    hint: `${remedy}; for plain text, write $\${${inner}}`,
  });
  const needsPeers = kind === "peers" || /^instance:(?:address$|founder\?)/.test(inner);
  if (needsPeers)
    return fault(`\${${inner}} needs [peers]`, declarations.peers(), inner === "instance:address" && !hasReferences);
  if (inner === "instance:founder")
    return fault(`\${${inner}} needs two texts`, "write ${instance:founder?new:existing}", !hasReferences);
  const meant = kind + inner.slice(written.length);
  // Spring writes a default as `${service:name}`.
  if (kind !== written)
    return resolves(template, meant) ? fault(`\${${inner}} is no reference`, `write \${${meant}}`) : undefined;
  const known = namesIn(template)[kind].filter((each) => kind !== "instance" || each !== "founder");
  const near = nearest(name.toLowerCase(), known);
  const isMeant = near !== undefined || hasReferences || (kind !== "instance" && known.length > 0);
  if (grafanaFormat.test(name)) return undefined;
  const message = `\${${inner}} names nothing that the workload has`;
  if (kind === "services" && part !== undefined && parseReference(inner) === null)
    return fault(message, `after the service's name, write .host, .port, .ports.NAME or .peers:<address>`);
  if (near !== undefined)
    return fault(message, `did you mean \${${kind}:${near}${kind === "services" ? inner.slice(`${kind}:${name}`.length) : ""}}?`);
  const others = known.map((each) => `\${${kind}:${each}}`).join(" or ");
  if (kind === "instance" && name !== "folder") return fault(message, `write ${others}`, !isMeant);
  return fault(
    message,
    `${declarations[kind](name)}${others === "" || kind === "instance" ? "" : `, or write ${others}`}`,
    !isMeant,
  );
}
