/** Up to 0.2.0 it took `Births`. */
import type { Births } from "../../node/enrolment/birth.ts";
import type { Joins } from "@aether/node/internal/cluster/enrollment/joins";
import * as current from "@aether/cli/internal/cluster/cloud/cloud-start";
import type { Identity } from "@aether/cli/internal/cluster/provision/identity";
import { withMaker } from "../adapters.ts";

export * from "@aether/cli/internal/cluster/cloud/cloud-start";

export const startMachines = withMaker((b, identity: Identity, given: Births | Joins) => {
  if (!("birthOf" in given)) return current.startMachines(b, identity, given);
  const joinFileOf: Joins["joinFileOf"] = (who) => {
    const { ticket, ...rest } = given.birthOf(who);
    return { ...rest, token: ticket };
  };
  return current.startMachines(b, identity, { identityOf: given.identityOf, joinFileOf } as Joins);
});
