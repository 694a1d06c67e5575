/** Up to 0.2.0 it took `Births`. */
import type { Births } from "@aether/node/enrolment/birth";
import type { Joins } from "@aether/node/enrolment/joins";
import * as current from "../../src/cloud/cloud-start.ts";
import type { Identity } from "../../src/provision/identity.ts";
import { withMaker } from "../adapters.ts";

export * from "../../src/cloud/cloud-start.ts";

export const startMachines = withMaker((b, identity: Identity, given: Births | Joins) => {
  if (!("birthOf" in given)) return current.startMachines(b, identity, given);
  const joinFileOf: Joins["joinFileOf"] = (who) => {
    const { ticket, ...rest } = given.birthOf(who);
    return { ...rest, token: ticket };
  };
  return current.startMachines(b, identity, { identityOf: given.identityOf, joinFileOf } as Joins);
});
