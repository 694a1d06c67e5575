import { apiPaths } from "@aether/core/internal/api/client-paths";
import { noService } from "@aether/core/internal/delivery/application/service-rules";
import { services, visibleService } from "@aether/core/internal/delivery/application/state";
import { noArtifact } from "@aether/core/internal/workloads/artifact/find";
import { artifacts, tagsFor } from "@aether/core/internal/workloads/artifact/state";
import { reject } from "@aether/core/internal/kernel/command";
import { loadForecaster } from "@aether/core/internal/delivery/scaling/forecast";
import { BadModel } from "@aether/core/internal/delivery/scaling/onnx/protobuf";
import { ceilingOf } from "@aether/core/internal/delivery/scaling/policy";
import { scalingRoutes, type ScalingShown } from "@aether/core/internal/delivery/scaling/routes";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readPoint } from "../../cluster/gateway/operations.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { scalingServices } from "./controller.ts";
import { historyKey } from "./history-store.ts";
import type { ScalingService } from "./service.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

/** Handlers of the autoscaling routes. Only the leader samples the load, so other members ask it for the live figures. */

const { routes } = scalingRoutes;

export const scalingHandlers: readonly Handler<ScalingService>[] = [
  handle(routes.get, async ({ parts, leader, askLeader }, { params: { name }, caller }) => {
    const at = await readPoint(parts, "linearizable");
    if (typeof at !== "number") return at;
    const world = worldFor(parts.store.world, caller);
    const [only, ...others] = world.by(services, "application", name);
    const service =
      visibleService(world, caller, name) ?? (only && others.length === 0 ? visibleService(world, caller, only.id) : undefined);
    if (service === undefined) return noService(world, caller, name);
    const { total, floor, scaled } = service.row;
    const policy = service.row.settings.scaling ?? null;
    const fromLeader = async () =>
      (await askLeader("GET", apiPaths.scaling.live(service.id))) as Pick<ScalingShown, "live"> | undefined;
    const live = policy && (leader.live(service) ?? (await fromLeader())?.live ?? null);
    return { service: service.id, total, floor, ceiling: policy && ceilingOf(policy, floor), policy, scaled, live };
  }),
  handle(routes.model, async ({ parts, readModel }, { params: { digest }, caller }) => {
    const at = await readPoint(parts, "linearizable");
    if (typeof at !== "number") return at;
    if (tagsFor(caller, worldFor(parts.store.world, caller).get(artifacts, digest)?.row).length === 0) return noArtifact(digest);
    try {
      loadForecaster(await readModel(digest));
      return { fault: null };
    } catch (error) {
      if (error instanceof BadModel) return { fault: error.message };
      return reject("not_ready", `the model cannot be read: ${errorText(error)}`, "see: aether artifact list");
    }
  }),
  handle(routes.live, ({ parts, leader }, { params: { name } }) => {
    const service = parts.store.world.get(services, name);
    return { live: service === undefined ? null : leader.live(service) };
  }),
  handle(routes.histories, async ({ parts, histories }, { payload }) => {
    const keys = new Set(scalingServices(parts.store.world).map(historyKey));
    const all = payload.wanted.map(async ({ key, from }) => {
      const history = keys.has(key) ? await histories.open(key) : undefined;
      return history?.series(from, history.newest) ?? { from, needs: [] };
    });
    return { histories: await Promise.all(all) };
  }),
];
