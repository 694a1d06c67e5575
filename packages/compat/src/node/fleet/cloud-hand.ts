/** `connectCloud`, with a `FleetHand` on the connection. */
import { ResolveInstanceCondition } from "@aether/core/internal/cluster/cloud-instance-condition/commands";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { asWorld } from "../../core/parameters.ts";
import { connectCloud } from "@aether/node/internal/maintenance/provisioning/connect";
import { FleetHand, type HandParts } from "./hand.ts";
import type { FleetParts } from "./service.ts";

export interface CloudHand {
  readonly hand: FleetHand;
  readonly close: () => Promise<void>;
}

export interface CloudHandParts extends FleetParts, Pick<HandParts, "submit" | "caughtUp"> {
  /** The configuration in the cluster's row. */
  readonly machines: unknown;
}

export async function makeCloudHand(p: CloudHandParts): Promise<CloudHand | { readonly why: string }> {
  const parts = { ...p, cluster: p.configuration.cluster, world: asWorld(p.store.world), now: Date.now };
  const cloud = await connectCloud(parts);
  if ("why" in cloud) return cloud;
  for (const { area, tag } of conditionsOf(parts.world).troubles)
    if (tag === "Credentials") await p.submit(ResolveInstanceCondition.of(parts.cluster.name, { area }));
  return { hand: new FleetHand({ ...parts, cloud }), close: cloud.close };
}
