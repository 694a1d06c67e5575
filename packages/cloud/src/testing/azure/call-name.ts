/** The name of a call that asks how an operation goes, which is in no model. Null for another path. */
export function operationOf(path: string): string | null {
  const [, service, kind] = /\/providers\/([\w.]+)\/locations\/\w+\/(operations|DiskOperations)\//.exec(path) ?? [];
  if (service === undefined) return null;
  return kind === "operations" ? `GET operation of ${service}` : "GET operation of a disk";
}

/** What kind of call it is, without the names in it. */
export function callName(method: string, path: string): string {
  if (path.endsWith("/token")) return path.startsWith("/metadata/") ? "GET machine token" : "POST token";
  if (operationOf(path) !== null) return `${method} operation`;
  if (path.endsWith("/tags/default")) return `${method} tags`;
  const [, first = "", , third, , ...rest] = path.split("/");
  if (first === "secrets") return `${method} secret`;
  if (first === "certificates")
    return `${method} certificates${path.replace(/^\/certificates(\/[^/]+)?/, (_, name) => (name === undefined ? "" : "/{name}"))}`;
  if (third === undefined) return `${method} subscription`;
  if (rest.length === 0) return `${method} resourcegroup`;
  if (third === "providers") return `${method} all ${rest[0] ?? ""}`;
  const [, , type = "", name, ...verb] = rest;
  return [
    `${method} ${type}`,
    ...(name === undefined ? [] : ["{name}"]),
    ...verb.map((part, at) => (at % 2 === 1 ? "{name}" : part)),
  ].join("/");
}
