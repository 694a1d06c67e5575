/** What no event tells: that a node was lost under a tenant's instance, and that a workload's object is gone. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readPages } from "../aether/client.ts";
import { log } from "../base/log.ts";
import { pause } from "../base/pause.ts";
import type { VirtualDeployment } from "../kinds/virtual-deployment.ts";
import { keyOf } from "../kube/objects.ts";
import type { Context, Controller } from "../reconcile/controller.ts";
import type { Session } from "../reconcile/session.ts";
import { labelKeys, marksOf } from "./marks.ts";

const everyMs = 15_000;

export async function sweepWorkloads(context: Context, deployments: Controller<VirtualDeployment>): Promise<void> {
  const reported = new WeakMap<Session, ReadonlySet<string>>();
  for (await pause(everyMs, context.signal); !context.signal.aborted; await pause(everyMs, context.signal)) {
    const open = [...context.credentials.sessions.values()].filter(({ isOpen }) => isOpen);
    const sweeps = open.map(async (session) =>
      reported.set(session, await sweep(context, deployments, session, reported.get(session))),
    );
    for (const result of await Promise.allSettled(sweeps))
      if (result.status === "rejected") log("warn", "sweep-failed", { error: errorText(result.reason) });
  }
}

/** Resolves with the orphans, each of which is reported once. */
async function sweep(
  { credentials, recorder, selection }: Context,
  { informer, queue }: Controller<VirtualDeployment>,
  { aether, namespaces }: Session,
  reported: ReadonlySet<string> = new Set(),
): Promise<ReadonlySet<string>> {
  const access = aether.access();
  const listed = await readPages(
    (after) => aether.workloads.list({ query: { after, limit: 1_000, removed: "false" } }),
    ({ workloads }) => workloads.filter(({ labels }) => labels[labelKeys.by] === access.name),
  );
  const unclaimed = new Map(listed.map((workload) => [workload.name, workload]));
  for (const { metadata, status } of informer.all()) {
    if (!namespaces.has(metadata.namespace ?? "")) continue;
    const { name } = marksOf(metadata, access);
    const workload = unclaimed.get(name);
    unclaimed.delete(name);
    if (workload?.state !== status?.state || (workload?.ready ?? 0) !== (status?.readyReplicas ?? 0)) queue.add(keyOf(metadata));
  }
  // With a filter, the others' objects are not seen.
  for (const { name, labels } of selection.labelSelector === undefined ? unclaimed.values() : []) {
    const [namespace = "", object] = labels[labelKeys.object]?.split("/") ?? [];
    const secret = namespaces.has(namespace) ? credentials.secretOf(namespace) : undefined;
    const next = "unless that has moved to another cluster, create it again, and delete it to remove the workload";
    const message = `workload ${name} runs on without its object ${object}; ${next}`;
    if (secret !== undefined && !reported.has(name)) recorder.record(secret, "Warning", "Orphan", message);
  }
  return new Set(unclaimed.keys());
}
