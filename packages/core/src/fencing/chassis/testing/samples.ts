import * as events from "../events.ts";

export const manager: events.Manager = {
  vendor: "hpe",
  url: "https://oneview.example.org",
  user: "aether",
  password: "${secrets:chassis/password}",
  enclosure: "frame1",
  ports: ["tenants"],
};
const on = { slot: 3, trunk: "/rest/network-sets/3" };

export const samples = [
  events.ChassisSet.of("c1", { manager }),
  events.ChassisVlansWanted.of("c1", { slot: 3, vlans: [20, 30] }),
  events.ChassisCheckRequested.of("c1", {}),
  events.ChassisChangeOrdered.of("c1", { ...on, add: [20], remove: [40] }),
  events.ChassisVlansReleased.of("c1", { ...on, vlans: [40] }),
  events.ChassisObserved.of("c1", {
    seen: { order: 7, fault: null, slots: [{ slot: 3, power: "on", others: "10", fault: null }] },
  }),
  events.ChassisRemoved.of("c1", {}),
];
