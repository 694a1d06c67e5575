import { expect, it } from "vitest";
import { FakeRoot } from "../../../host/hardware/testing/fake-root.ts";
import { explainUserNamespaces } from "./resolver-mounts.ts";

it("a failed mount names AppArmor only where that restricts this user's namespaces", () => {
  const host = new FakeRoot();
  expect(explainUserNamespaces(false, host.at("proc"))).toBe("");
  host.put("", { "proc/sys/kernel/apparmor_restrict_unprivileged_userns": "1\n" });
  expect(explainUserNamespaces(false, host.at("proc"))).toContain("kernel.apparmor_restrict_unprivileged_userns=0");
  expect(explainUserNamespaces(true, host.at("proc"))).toBe("");
});
