/** What agents need for private ports, on its way from a member's rows. */
import { RevokeAgent } from "@aether/core/internal/cluster/agent/commands";
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { expect, it } from "vitest";
import { KnownNodes } from "../../agent/workloads/private-ports/node-addresses.ts";
import { joinBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

it("every agent learns the addresses of a node that joins, and forgets them when it is revoked", async () => {
  const lab = new Lab();
  const known = new KnownNodes();
  const first = await joinBox(lab, "a1");
  first.restart({ host: () => "10.0.0.1", onBroadcast: (frame) => known.take(frame) });
  const second = await joinBox(lab, "a2");
  second.restart({ host: () => "10.0.0.2", sources: () => ["10.0.0.2", "203.0.113.2"] });
  await lab.clock.advance(2_000);
  expect(known.addresses.toSorted()).toEqual(["10.0.0.1", "10.0.0.2", "203.0.113.2"]);
  lab.submit(RevokeAgent.of("a2", {}));
  await lab.clock.advance(100);
  expect(known.addresses).toEqual(["10.0.0.1"]);
});

it("the cluster's [network] is in the view, and an outdated agent gets neither that nor addresses", async () => {
  const lab = new Lab();
  const box = await joinBox(lab, "a1");
  box.restart({ host: () => "10.0.0.1" });
  const name = theCluster(lab.leader.world)!.id;
  lab.append([ClusterConfigured.of(name, { configuration: { network: { private_ports: true, allow_from: ["10.9.0.0/16"] } } })]);
  await lab.clock.advance(2_000);
  expect(portPolicyInView.get(box.view!, name)).toEqual({ privatePorts: true, allowFrom: ["10.9.0.0/16"] });
  box.frames.length = 0;
  box.restart({ level: 6, host: () => "10.0.0.1" });
  await lab.clock.advance(2_000);
  expect(JSON.stringify(box.frames)).not.toMatch(/privatePorts|"host"/);
});
