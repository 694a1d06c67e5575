import * as events from "../events.ts";

const address = "10.112.0.70";
const groups = ["application:shop/store", "routed:", "service:shop/web", "service:shop/web-r3"];

export const samples = [
  events.NetworkAddressGiven.of(address, { placement: "web-r3.0.5f3a9c1e", node: "a1", owner: "web-r3/41", groups: [] }),
  events.NetworkAddressGrouped.of(address, { alias: "web", groups, routedPorts: ["http"] }),
  events.NetworkAddressExpected.of(address, { node: "a2" }),
  events.NetworkAddressMoved.of(address, { placement: "web-r3.0.77d0b2aa", node: "a2" }),
  events.NetworkAddressReleased.of(address, { isVacated: true }),
  events.NetworkAddressAged.of(address, {}),
  events.NetworkAddressFreed.of(address, {}),
];
