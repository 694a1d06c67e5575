import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { needrestartException } from "@aether/core/internal/kernel/needrestart";
import { expect, it } from "vitest";
import { FakeRoot } from "../../host/hardware/testing/fake-root.ts";
import { workUnitProperties } from "../workloads/runtime/cgroups.ts";
import { exemptFromNeedrestart } from "./needrestart.ts";

const path = needrestartException.path.slice(1);

/** Prints the units that would be restarted. needrestart evaluates its files as Perl, and lets a pattern of `override_rc` decide. */
const decide = `our %nrconf = (override_rc => { qr(^docker) => 0 });
eval do { local(@ARGV, $/) = shift; <> }; die $@ if $@;
for my $unit (@ARGV) { print "$unit " unless grep { $unit =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} }`;

it("needrestart spares Aether's units, and keeps its own exceptions", async () => {
  const host = new FakeRoot();
  host.put("", { "etc/needrestart/needrestart.conf": "" });
  await exemptFromNeedrestart(host.at(""));
  const units = ["aether-work-0123456789ab", "aetherd", "aetherd-agent", "aether-agent", "docker", "cron"];
  const { stdout } = spawnSync("perl", ["-e", decide, host.at(path), ...units.map((name) => `${name}.service`)]);
  expect(String(stdout)).toBe("cron.service ");
});

it("a host without needrestart gets no file, and an edited file stays", async () => {
  const host = new FakeRoot();
  await exemptFromNeedrestart(host.at(""));
  expect(existsSync(host.at("etc/needrestart"))).toBe(false);
  host.put("", { [path]: "# mine\n" });
  await exemptFromNeedrestart(host.at(""));
  expect(readFileSync(host.at(path), "utf8")).toBe("# mine\n");
});

it("systemd refuses to restart the unit that holds the workloads", () => {
  expect(workUnitProperties("aether-agent.service")).toContain("RefuseManualStop=yes");
});
