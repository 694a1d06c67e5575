import * as Schema from "effect/Schema";
import { consistency, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { noClaim } from "./claims.ts";
import { claimFields, ClaimMachine, EndMachineClaim } from "./commands.ts";
import { MachineShown } from "./shapes.ts";
import { showMachine } from "./show.ts";
import { machines } from "./state.ts";

const one = { path: "/v1/machine-claims/{name}", params: { name: Schema.String } } as const;

export const claimRoutes = routeGroup("machineClaims", "Machines that programs take from a class, and hand back.", {
  get: route({
    ...one,
    method: "GET",
    roles: readers,
    summary: "The machine that a claim has",
    query: consistency,
    success: MachineShown,
    read: (world, { params: { name }, now }) => {
      const [machine] = world.by(machines, "claim", name);
      return machine === undefined ? noClaim(name) : showMachine(world, machine, now);
    },
  }),
  claim: route({
    ...one,
    method: "PUT",
    roles: ["operator"],
    summary: "Claim a free machine of a class, and have it installed",
    description: "`conflict` while none is free. A claim that has a machine keeps it.",
    payload: Schema.Struct(claimFields),
    success: writtenWith({ machine: Schema.String }),
    command: (_world, { params, payload }) => ClaimMachine.unparsed(params.name, payload),
  }),
  end: route({
    ...one,
    method: "DELETE",
    roles: ["operator"],
    summary: "Hand a claimed machine back; the claim ends when it is wiped",
    description: "`illegal_transition` while the machine is being installed or rescued, or has failed with data on its disks.",
    success: Written,
    command: (_world, { params }) => EndMachineClaim.unparsed(params.name, {}),
  }),
});
