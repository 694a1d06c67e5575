import { releaseOf, rolloutOf } from "../../release/testing/releases.ts";
import { ServiceLifetimeSet, ServiceOriginSet } from "../../copies/events.ts";
import * as events from "../events.ts";

const declared = {
  application: "shop",
  tenant: null,
  stage: "production",
  settings: { instances: 3, minAvailable: 2, rollout: rolloutOf() },
};

export const samples = [
  events.ServiceDeclared.of("web", declared),
  events.ServiceScaled.of("web", { total: 5, floor: 5, cause: "aether scale" }),
  events.ServiceReleased.of("web", { release: releaseOf(2) }),
  events.ServiceRestored.of("web", { ...declared, total: 5, floor: 2, release: releaseOf(1) }),
  events.ServiceRestoreBegun.of("web", {}),
  events.ServiceRenamed.of("web", { application: "store", shortName: "site" }),
  events.ServiceOrderQueued.of("web", { kind: "stop" }),
  events.ServiceOrderBegun.of("web", { kind: "stop" }),
  events.ServiceOrderEnded.of("web", {}),
  events.ServiceSlotsStopped.of("web", { slots: ["2"] }),
  events.ServiceReworded.of("web", { place: "stable", template: releaseOf(1).spec.template }),
  events.ServiceRemovalOrdered.of("web", {}),
  events.ServiceRemoved.of("web", {}),
  ServiceOriginSet.of("web", { copyOf: "shop", generatedSecrets: ["shop-pr-12/db"] }),
  ServiceLifetimeSet.of("web", {
    lifetime: { application: "shop-pr-12", spanMs: 86_400_000, until: 1_795_347_900_000, dueAt: 1_795_265_100_000 },
  }),
];
