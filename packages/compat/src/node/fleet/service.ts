/** `cloudInstanceController` as the loop that it was up to 0.2.0. */
import type { EventStore } from "../../store/types.ts";
import type { ConnectParts } from "@aether/node/internal/maintenance/provisioning/connect";
import {
  cloudInstanceController,
  type CloudPort,
  type CloudInstanceControllerParts,
} from "@aether/node/internal/maintenance/provisioning/controller";
import { poll, PolledControllers, submitterOf, type PolledStore } from "../polling.ts";

export interface FleetParts
  extends Pick<ConnectParts, "configuration" | "dialAt">, Pick<CloudInstanceControllerParts, "gateway" | "log"> {
  readonly settings: ConnectParts["settings"] & { readonly version: number };
  readonly store: PolledStore & Pick<EventStore, "submit">;
}

const lookMs = 500;

export function startFleet(p: FleetParts): () => Promise<void> {
  const { cluster, node } = p.configuration;
  const listeners = new Set<() => void>();
  const cloud: CloudPort = {
    connect: async (request) =>
      (await import("@aether/node/internal/maintenance/provisioning/connect")).connectCloud({ ...p, ...request }),
    onChange: (changed) => {
      listeners.add(changed);
      return () => listeners.delete(changed);
    },
  };
  const controller = cloudInstanceController({ ...p, cluster, node: node.name, cloud, clock: Date });
  const polled = new PolledControllers([controller], p.store, submitterOf(p.store, node.name), Date.now, p.log);
  let { version } = p.settings;
  const look = (): Promise<void> => {
    if (version !== p.settings.version) for (const changed of listeners) changed();
    version = p.settings.version;
    return polled.look();
  };
  const end = poll(lookMs, look, (message) => p.log.error("fleet", { message }));
  return () => end().then(() => polled.stop());
}
