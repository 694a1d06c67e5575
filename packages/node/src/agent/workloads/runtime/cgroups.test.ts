import { expect, it } from "vitest";
import { memberAgentUnit } from "../../../cluster/enrollment/start-script.ts";
import { sharedProperties } from "./cgroups.ts";
import { listDeniedAddresses } from "./denied-addresses.ts";

it("systemd keeps the workloads of a member's machine from the metadata services only while nft is missing", () => {
  const ofUnit = /^Environment=AETHER_WORKLOAD_DENY=(.*)$/m.exec(memberAgentUnit)?.[1];
  const propertyWith = (hasNft: boolean) => sharedProperties(listDeniedAddresses(`${ofUnit},192.0.2.0/24`, hasNft)).at(-1);
  expect(propertyWith(false)).toBe("IPAddressDeny=169.254.169.254 fd00:ec2::254 fd20:ce::254 192.0.2.0/24");
  expect(propertyWith(true)).toBe("IPAddressDeny=192.0.2.0/24");
  expect(sharedProperties([]).join()).not.toContain("IPAddressDeny");
});
