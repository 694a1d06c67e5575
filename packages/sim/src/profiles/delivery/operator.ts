/** Releases, steers and scales one application until the faults end. */
import {
  DeployApplication,
  RemoveService,
  RevertService,
  ScaleService,
} from "@aether/core/internal/delivery/application/commands";
import { buildRollout } from "@aether/core/internal/delivery/blueprint/strategies";
import * as steering from "@aether/core/internal/delivery/deployment/commands";
import { deploymentsOf } from "@aether/core/internal/delivery/deployment/state";
import { OpenEntrance } from "@aether/core/internal/delivery/ingress/commands";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { MovePlacement } from "@aether/core/internal/workloads/placement/commands";
import type { DeclaredService } from "@aether/core/internal/delivery/release/release";
import { Strategy } from "@aether/core/internal/delivery/release/rollout";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { Scene } from "../cluster/agents/scene.ts";
import { placed, wanted } from "../workloads/rows.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Stream } from "../../world/stream.ts";

export const serviceNames = ["web", "api"] as const;

export const secretPath = "shop/token";

export function operate(scene: Scene): void {
  const { cluster } = scene;
  const { outages, privateNetwork } = cluster.plan;
  const draw = cluster.stream("deployments/operator");
  const names = draw.chance(cluster.plan.short === true ? 0.1 : 0.3) ? serviceNames : serviceNames.slice(0, 1);
  const deploy = (replace: boolean): Command =>
    DeployApplication.of("shop", {
      services: names.map((name) => drawService(name, scene.count("blueprints"), draw, cluster.plan)),
      replace,
    });
  const steer = (make: (id: string) => Command) => (name: string) =>
    deploymentsOf(scene.rows, name, "open").map(({ id }) => make(id));
  const orders: readonly ((name: string) => Command | readonly Command[])[] = [
    ...Array.from({ length: 5 }, () => () => deploy(false)),
    () => deploy(draw.chance(0.4)),
    steer((id) => steering.PromoteDeployment.of(id, {})),
    steer((id) => draw.pick([steering.PauseDeployment, steering.RollBackDeployment, steering.CompleteDeployment]).of(id, {})),
    steer((id) => steering.ResumeDeployment.of(id, {})),
    (name) => ScaleService.of(name, { total: 1 + draw.below(4), floor: 0, cause: "simulated" }),
    (name) => (draw.chance(0.1) ? RemoveService.of(name, {}) : RevertService.of(name, {})),
    () =>
      placed(scene.rows, wanted)
        .slice(0, 1)
        .map(({ id }) => MovePlacement.of(id, {})),
  ];
  const isOpen = (node: string): boolean => cluster.plan.short === true && scene.rows.get(entrances, node)?.row.closing === false;
  const open = (): void =>
    ["a1", "a2"].forEach((node) => isOpen(node) || cluster.order(OpenEntrance.of(node, { settings: defaultSettings })));
  scene.repeat("entrances", 0.5, open);
  // A short run has few orders, and none to lose before there is a service.
  if (cluster.plan.short === true) scene.beforeEnd(draw.between(500, 3_000), () => cluster.order(deploy(false)));
  scene.repeat("deployment orders", (outages ?? privateNetwork)?.ordersPerS ?? 0.7, () =>
    [draw.pick(orders)(draw.pick(names))].flat().forEach((command) => cluster.order(command)),
  );
}

function drawService(name: string, release: number, draw: Stream, { outages, short }: Plan): DeclaredService {
  const times = {
    observe: 3_000,
    hold: draw.pick([0, 3_000]),
    healthy_for: 500,
    evaluate_every: 1_000,
    healthy_within: 40_000,
    progress_deadline: 40_000,
  };
  const steps = [20, 50].map((percent) => ({ percent, observe: 3_000 }));
  const rollout = buildRollout(
    { ...times, steps, batch: 50, min_requests: 20, gate: draw.chance(0.15) },
    draw.pick(Strategy.literals),
  );
  const environment = {
    RELEASE: String(release),
    ...(draw.chance(0.25) && { FAULT: "errors" }),
    ...(outages !== undefined && draw.chance(outages.doubleCrashAt === 0 ? 1 : 0.7) && { TOKEN: `\${secrets:${secretPath}}` }),
  };
  const restart = { when: "always", attempts: null, delayMs: 500, delayMaxMs: 4_000 } as const;
  const spec = specOf({}, { ports: [{ name: "http", protocol: "http" }], environment, restart });
  const routes = [{ host: `${name}.example.com`, path: "/" }];
  const drain = { requestsMs: 3_000, connectionsMs: 3_000 };
  return {
    name,
    settings: { instances: short === true ? 2 : 3, minAvailable: null, rollout },
    content: { version: "", spec, routes, drain, concurrency: 0, inPlace: false },
  };
}
