import { expect, it } from "vitest";
import { FakeRoot } from "../../../../host/hardware/testing/fake-root.ts";
import { findQemu } from "./qemu-program.ts";

it("Red Hat's QEMU is taken only where the usual one is missing", () => {
  const host = new FakeRoot();
  const find = () => findQemu(host.at("bin"), host.at("libexec/qemu-kvm"));
  expect(find().qemu).toBe("qemu-system-x86_64");
  host.put("", { "libexec/qemu-kvm": "" });
  expect(find()).toEqual({ qemu: host.at("libexec/qemu-kvm"), panicDevice: "pvpanic" });
  host.put("", { "bin/qemu-system-x86_64": "" });
  expect(find()).toEqual({ qemu: "qemu-system-x86_64", panicDevice: "pvpanic-pci" });
});
