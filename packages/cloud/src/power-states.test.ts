/** A fence takes `power: "off"` for a proof. */
import { expect, it } from "vitest";
import { describeInstance as ofAws } from "./aws/instance.ts";
import { describeMachine } from "./azure/machine.ts";
import { describeInstance as ofGcp } from "./gcp/instance.ts";
import { describeServer } from "./hetzner/server.ts";

const aws = (state: string, reason = "") => ofAws({ state, reason, labels: {} } as never).power;
const gcp = (status: string) => ofGcp({ status, zone: "z", machineType: "m", labels: {} } as never).power;

function azure(provisioningState: string, ...codes: readonly string[]) {
  const instanceView = { statuses: codes.map((code) => ({ code })) };
  const properties = { vmId: "1", hardwareProfile: {}, provisioningState, instanceView };
  return describeMachine({ name: "m", properties } as never, [], new Map()).power;
}

function hetzner(status: string, ageMs = 600_000) {
  const rest = { public_net: { ipv4: null, ipv6: null }, private_net: [], labels: {}, location: {}, server_type: {} };
  return describeServer({ status, created: new Date(0).toISOString(), ...rest } as never, ageMs).power;
}

it("a machine that its guest or its vendor has stopped is off", () => {
  const powers = [
    aws("stopped", "Client.InstanceInitiatedShutdown"),
    gcp("TERMINATED"),
    azure("Succeeded", "PowerState/stopped"),
    hetzner("off"),
  ];
  expect(new Set(powers)).toEqual(new Set(["off"]));
});

it("one that keeps its memory is suspended", () => {
  const powers = [
    aws("stopped", "Client.UserInitiatedHibernate"),
    gcp("SUSPENDED"),
    azure("Succeeded", "PowerState/deallocated", "HibernationState/Hibernated"),
  ];
  expect(new Set(powers)).toEqual(new Set(["suspended"]));
});

it("one that is stopping, broken or about to start is not off", () => {
  const powers = [
    ...["stopping", "shutting-down"].map((state) => aws(state)),
    ...["STOPPING", "PENDING_STOP", "SUSPENDING", "REPAIRING", "DEPROVISIONING"].map(gcp),
    ...["stopping", "deallocating", "unknown"].map((state) => azure("Failed", `PowerState/${state}`)),
    ...["stopping", "migrating", "deleting", "unknown"].map((status) => hetzner(status)),
    hetzner("off", 1_000),
  ];
  expect(new Set(powers)).toEqual(new Set([undefined]));
});
