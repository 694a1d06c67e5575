/** Up to 0.5.0 the controllers that the simulator does not run were optional ports. */
import * as current from "@aether/node/internal/controllers";
import type { NodeController } from "@aether/node/internal/cluster/runner/controller";
import { chassisController } from "@aether/node/internal/fencing/chassis/controller";
import type { OpenEnclosure } from "@aether/node/internal/fencing/chassis/driver";
import { replicationController, type ReplicationPorts } from "@aether/node/internal/storage/replication/controller";
import { resealController } from "@aether/node/internal/workloads/secrets/reseal";
import type { MemberSecrets } from "@aether/node/internal/workloads/secrets/service";
import { versionCheckController } from "@aether/node/internal/workloads/secrets/version-check";

export interface ControllerPorts
  extends
    current.ControllerPorts,
    Partial<Record<"artifacts" | "names" | "scaling" | "alerts", readonly NodeController[]>>,
    Partial<Record<"certificates" | "otlp", NodeController>> {
  readonly openEnclosure?: OpenEnclosure;
  readonly secrets?: Pick<MemberSecrets, "keyring" | "versionOf">;
  readonly copyVolume?: ReplicationPorts["copyVolume"];
}

export function startControllers(p: ControllerPorts): ReturnType<typeof current.startControllers> {
  const { secrets, copyVolume, openEnclosure } = p;
  const optional = [
    p.artifacts,
    p.names,
    p.certificates,
    p.scaling,
    p.alerts,
    p.otlp,
    secrets && [
      resealController(secrets.keyring),
      versionCheckController({ versionOf: secrets.versionOf, now: () => p.timers.now() }),
    ],
    copyVolume && replicationController({ ...p, copyVolume }),
    openEnclosure && chassisController({ ...p, openEnclosure }),
  ];
  return current.startControllers(p, (shared) => [...shared, ...optional.flatMap((each) => each ?? [])]);
}
