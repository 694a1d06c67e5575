/** What is known of common images without reading them. The names of their volumes come from here, so that they never change. */
import { child, textAt, textsOf, type Node } from "../read/tree.ts";

export interface KnownImage {
  readonly port: number;
  /** The `VOLUME` of Docker's official image, for which Compose makes a volume by itself. */
  readonly dataPath: string | undefined;
}

/** By the last part of an image's name. */
const backends: readonly (readonly [RegExp, port: number, dataPath?: string])[] = [
  [/^(?:postgres(?:ql)?|postgis|pgvector|timescaledb)$/, 5_432, "/var/lib/postgresql"],
  [/^(?:mysql|mariadb)$/, 3_306, "/var/lib/mysql"],
  [/^(?:redis|valkey)$/, 6_379, "/data"],
  [/^mongo(?:db)?$/, 27_017, "/data/db"],
  [/^rabbitmq$/, 5_672, "/var/lib/rabbitmq"],
  [/^memcached$/, 11_211],
  [/^nats$/, 4_222],
  [/^(?:elasticsearch|opensearch)$/, 9_200],
  [/^azure-sql-edge$/, 1_433],
];

export function recogniseImage(service: Node | undefined): KnownImage | undefined {
  // With another command it may be a client, such as one that makes backups.
  const isServer = /^(?:-|$|\S*(?:server|postgres|d)$)/.test(textsOf(child(service, "command"))[0] ?? "");
  if (!isServer || (child(service, "build") ?? child(service, "entrypoint")) !== undefined) return undefined;
  const parts = (textAt(service, "image") ?? "").replace(/@.*/, "").split("/");
  const [name = "", tag = ""] = parts.at(-1)?.split(":") ?? [];
  if (name === "nginx" || name === "httpd") return { port: 80, dataPath: undefined };
  const [, port, path] = backends.find(([pattern]) => pattern.test(name)) ?? [];
  const isOfficial = parts.length === 1 || parts.at(-2) === "library";
  const dataPath = name === "postgres" && Number.parseInt(tag) < 18 ? `${path}/data` : path;
  return port === undefined ? undefined : { port, dataPath: isOfficial ? dataPath : undefined };
}
