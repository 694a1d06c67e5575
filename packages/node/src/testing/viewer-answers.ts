/** Asks a member for everything that the API's declaration opens to viewers. */
import { allRoutes } from "@aether/core/internal/api/routes";
import { fillPath, type Route } from "@aether/core/internal/kernel/route";
import { registry } from "@aether/core/internal/registry";
import type { TestClient } from "./test-client.ts";

export interface Subjects {
  /** Each is tried as every name and id of a path. */
  readonly ids: readonly string[];
  /** Indexes of the log to look back to. */
  readonly moments: readonly number[];
  /** Of a backup. */
  readonly commit: string;
  /** When the first value was planted, in Unix milliseconds. */
  readonly since: number;
}

/** It does not end by itself, and begins with what /v1/overview answers. */
const endless = "/v1/overview/stream";

/** The answers of all routes that read, by their paths. Raw entries of the log are decoded. */
export async function readAllAnswers(client: TestClient, address: string, subjects: Subjects): Promise<Map<string, string>> {
  const reads = allRoutes.filter(({ method, roles, raw }) => method === "GET" && roles.includes("viewer") && raw !== "websocket");
  const answers = new Map<string, string>();
  for (const path of new Set(reads.flatMap((route) => listPaths(route, subjects)))) {
    const { status, body } =
      path === endless
        ? { status: 200, body: await client.lines(address, path, () => true) }
        : await client.ask("GET", address, path);
    if (status === 500) throw new Error(`${path} has failed: ${JSON.stringify(body)}`);
    const text = JSON.stringify(body, (key, value: unknown) =>
      key === "data" && typeof value === "string" ? atob(value) : value,
    );
    answers.set(path, `${status} ${text}`);
  }
  return answers;
}

function listPaths(route: Route, { ids, moments, commit, since }: Subjects): readonly string[] {
  const choices: Record<string, readonly string[]> = {
    kind: ["application", "workload", "host-deployment", "hostDeployments"],
    noun: registry.nouns.map(({ name }) => name),
    commit: [commit],
  };
  const [firstParameter = ""] = /(?<=\{)\w+/.exec(route.path) ?? [];
  const paths = (choices[firstParameter] ?? [""]).flatMap((choice) =>
    ids.map((id) => {
      const path = fillPath(route.path, (parameter) => (parameter === firstParameter && choice) || encodeURIComponent(id));
      if (route.path === "/v1/why") return `${path}?thing=${id}`;
      if (route.path === "/v1/deployment-details") return `${path}?ids=${encodeURIComponent(id)}`;
      return route.path === "/v1/changes" ? `${path}?from=${since}` : path;
    }),
  );
  const knowsThePast = (route.read ?? route.list ?? route.query?.["at"]) !== undefined;
  return knowsThePast
    ? paths.flatMap((path) => [path, ...moments.map((at) => `${path}${path.includes("?") ? "&" : "?"}at=${at}`)])
    : paths;
}
