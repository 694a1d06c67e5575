/**
 * The leader's controller of feeds, which copy the cluster's endpoints to an outside DNS zone or to Consul. A feed marks its records in
 * that target, so a new leader finds them there.
 */
import { changedIds } from "@aether/core/internal/kernel/controller";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { RecordFeed } from "@aether/core/internal/delivery/discovery/commands";
import { bySlot, endpointOf, type Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import type { FeedTarget } from "@aether/core/internal/delivery/discovery/feed-target";
import { endpoints, feeds, type FeedRow } from "@aether/core/internal/delivery/discovery/state";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { World } from "@aether/core/internal/kernel/world";
import type { Clock } from "@aether/raft/internal/types";
import type { ControllerContext, NodeController } from "../../cluster/runner/controller.ts";
import type { Sink, SinkOptions } from "./sink.ts";

export interface FeedPorts {
  readonly timers: Pick<Clock, "now">;
  readonly gateway: { barrier(withinMs: number): Promise<unknown> };
  readonly secrets: { lookUp(reference: string, purpose: "zone" | "consul"): Promise<string> };
}

const retryMs = { first: 1_000, max: 60_000 };
/** The target is read again, in case somebody has changed it. */
const rereadMs = 300_000;
const barrierMs = 2_000;

interface Progress {
  /** The index of the operator's last change of the feed. A newer one starts the progress again. */
  readonly order: number;
  sink: Sink | undefined;
  /** When a new sink is due. */
  openAt: number;
  failures: number;
  isBehind: boolean;
}

export const feedController = (ports: FeedPorts): NodeController => ({
  name: "feeds",
  gapMs: 250,
  start(context) {
    const abort = new AbortController();
    const running = new Map<string, Promise<void>>();
    const known = new Map<string, Progress>();
    const { world, wake, wakeIn } = context;
    return {
      reconcile(wakeup) {
        const hasChanges = wakeup.sweep || (known.size > 0 && changedIds(wakeup, endpoints.name).length > 0);
        for (const [name, { order }] of known) if (world.get(feeds, name)?.row.order !== order) known.delete(name);
        for (const { id, row } of world.all(feeds)) {
          const progress = known.getOrInsertComputed(id, () => ({
            order: row.order,
            sink: undefined,
            openAt: 0,
            failures: 0,
            isBehind: true,
          }));
          progress.isBehind ||= hasChanges;
          const leftMs = progress.openAt - ports.timers.now();
          if (running.has(id)) continue;
          if (leftMs > 0 && (progress.sink === undefined || !progress.isBehind)) wakeIn(leftMs);
          else
            running.set(
              id,
              syncFeed(ports, context, { id, row, progress }, abort.signal).finally(() => running.delete(id) && wake()),
            );
        }
        return [];
      },
      async stop() {
        abort.abort();
        await Promise.all(running.values());
      },
    };
  },
});

async function syncFeed(
  { timers, gateway, secrets }: FeedPorts,
  { world, submit, isActive }: ControllerContext,
  { id, row: { target, order, removing }, progress }: { readonly id: string; readonly row: FeedRow; readonly progress: Progress },
  signal: AbortSignal,
): Promise<void> {
  const retry = (): void => {
    progress.sink = undefined;
    progress.openAt = timers.now() + backoffMs(retryMs.first, progress.failures++, retryMs.max);
  };
  const sync = async (): Promise<string> => {
    if (progress.sink === undefined || progress.openAt <= timers.now()) {
      const secret =
        target.secret === undefined ? undefined : await secrets.lookUp(target.secret, target.type === "dns" ? "zone" : "consul");
      progress.sink = await openSink(target, { owner: `${theCluster(world)?.id}/${id}`, secret, signal });
      progress.openAt = timers.now() + rereadMs;
    }
    progress.isBehind = false;
    const all = removing
      ? []
      : Array.from(world.all(endpoints), (one) => endpointOf(one.id, one.row)).flatMap((one) => atNode(world, one) ?? []);
    const fed = all.filter(({ tenant }) => tenant === undefined || target.tenants.includes(tenant));
    const leftOut = await progress.sink.sync(fed.toSorted(bySlot));
    progress.failures = 0;
    return leftOut;
  };
  // A leader that has been replaced must not undo what the next one has written.
  if (typeof (await gateway.barrier(barrierMs)) !== "number" || !isActive()) return retry();
  const fault = await sync().catch((error: Error) => {
    retry();
    return error.message;
  });
  const seen = world.get(feeds, id)?.row.seen;
  if (signal.aborted || (seen?.order === order && seen.fault === fault)) return;
  if (!(await submit(RecordFeed.of(id, { order, fault }))).ok) retry();
}

/** A feed's clients are outside the private network. They reach an instance with an interface only at the ports that its node publishes. */
function atNode(world: World, endpoint: Endpoint): Endpoint | undefined {
  if (endpoint.host !== endpoint.address) return endpoint;
  const host = world.get(agents, endpoint.node)?.row.report?.state.host;
  const ports = endpoint.ports.flatMap((declared) => {
    const port = endpoint.published?.find(({ name }) => name === declared.name)?.port;
    return port === undefined ? [] : { ...declared, port };
  });
  return host === undefined || ports.length === 0 ? undefined : { ...endpoint, host, ports };
}

const openSink = async (target: FeedTarget, options: SinkOptions): Promise<Sink> =>
  target.type === "dns"
    ? new (await import("./zone-sink.ts")).ZoneSink(target, options)
    : new (await import("./consul-sink.ts")).ConsulSink(target, options);
