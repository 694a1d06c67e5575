/** Reads workloads and their instances. */
import type { Amounts } from "@aether/core/internal/workloads/bid/protocol";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { clientOf, type Api } from "../context/api.ts";
import { listRoute } from "../context/list-items.ts";
import { Failure } from "../terminal/failure.ts";

export const workloadsRoute = listRoute("workloads", "list", "workloads", ({ name }) => name);

export const readWorkload = (api: Api, name: string): Promise<WorkloadShown> => clientOf(api).workloads.get(name);

export const readCarried = (
  api: Api,
  node: string,
): Promise<{ readonly instances: readonly InstanceShown[]; readonly reserved: Amounts }> => clientOf(api).workloads.onNode(node);

/** For a read that only adds detail: null when it fails. */
export const orNull = <A>(read: Promise<A>): Promise<A | null> =>
  read.catch((error: unknown) => {
    if (error instanceof Failure) return null;
    throw error;
  });

/** For `catch`, where a failed read must not pass for a missing thing. */
export function nullIfNotFound(error: unknown): null {
  if (error instanceof Failure && error.reason === "not_found") return null;
  throw error;
}
