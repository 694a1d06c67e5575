/** Whether applications serve, by the verdict that also ends a command. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Serving } from "@aether/core/internal/delivery/application/serving";
import { useRef } from "preact/hooks";
import { withQuery } from "../text/place.ts";
import { call } from "./api.ts";
import { useRead, type Read } from "./use-read.ts";

/** One application, or all. */
export interface ServingScope {
  readonly application?: string;
}

const nouns = ["app-service", "deployment", "workload", "placement", "routing", "entrance", "agent", "alert"];
const maxAgeMs = 10_000;

/** The rows are followed all the time. The way of a visitor is tried only when they have come to say that it serves, until it agrees. */
export function useServing(scope: ServingScope | undefined): Read<Serving> {
  const isConfirmed = useRef(false);
  const path = withQuery(apiPaths.findings.serving, { ...scope });
  const request = async (): Promise<Serving> => {
    const byRows = await call<Serving>(withQuery(path, { visit: "false" }));
    const isUp = ({ state }: Serving): boolean => state === "serves" || state === "paused";
    const verdict = isUp(byRows) && !isConfirmed.current ? await call<Serving>(path) : byRows;
    isConfirmed.current = isUp(verdict);
    return verdict;
  };
  return useRead(scope === undefined ? null : path, { nouns, maxAgeMs, request });
}
