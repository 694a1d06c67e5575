import { expect, it } from "vitest";
import { memberAgentUnit } from "../../../cluster/enrollment/start-script.ts";
import { workUnitProperties } from "./cgroups.ts";

it("systemd is told to keep the workloads of a member's machine from the clouds' metadata services, and no others", () => {
  const denied = /^Environment=AETHER_WORKLOAD_DENY=(.*)$/m.exec(memberAgentUnit)?.[1];
  expect(workUnitProperties("aetherd-agent.service", denied)).toContain(
    "IPAddressDeny=169.254.169.254 fd00:ec2::254 fd20:ce::254",
  );
  expect(workUnitProperties("aether-agent.service").join()).not.toContain("IPAddressDeny");
});
