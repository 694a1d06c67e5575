/** Each object is declared whole, or removed. The id is its name. Pools have their own events. */
import { defineEvent } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { enrollmentRule, fixedNode } from "./enrollment.ts";
import type { Value } from "./keys.ts";
import { diskPolicy, installProfile, network, nodeClass } from "./objects.ts";
import { hostDeployment } from "./host-deployment.ts";
import { servicePolicy } from "./runtime.ts";

/** `by` is "role:name". */
const defineObjectEvents = <A, const N extends string>(name: N, { schema }: Value<A>) => ({
  declared: defineEvent({ type: `${name}Declared`, fields: { spec: schema, by: text(200) } }),
  removed: defineEvent({ type: `${name}Removed`, fields: {} }),
});

export const declarationEvents = {
  networks: defineObjectEvents("Network", network),
  diskPolicies: defineObjectEvents("DiskPolicy", diskPolicy),
  profiles: defineObjectEvents("InstallProfile", installProfile),
  classes: defineObjectEvents("NodeClass", nodeClass),
  rules: defineObjectEvents("EnrollmentRule", enrollmentRule),
  nodes: defineObjectEvents("FixedNode", fixedNode),
  hostDeployments: defineObjectEvents("HostDeployment", hostDeployment),
  servicePolicies: defineObjectEvents("ServicePolicy", servicePolicy),
};
