/** What a Compose service gets of its node: memory, CPU and host access. */
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { limitsOf } from "@aether/core/internal/workloads/spec/limits";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { fitLimitsToTenant } from "@aether/node/internal/delivery/compose/fit-limits";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";
import { findGrantCommand } from "@aether/node/internal/delivery/compose/convert/host-access";

const MiB = 2 ** 20;

function importWeb(keys: string) {
  const folder = projectWith({ "compose.yaml": `services:\n  web: { image: web, ${keys} }\n` });
  return importProject({ args: { file: folder }, texts: () => [] } as unknown as Invocation, {});
}

/** "reserved/limit" of MiB, and of thousandths of a core. */
function deployWeb(keys: string, { isTenant = false } = {}) {
  const { blueprint } = importWeb(keys);
  const { services } = isTenant ? fitLimitsToTenant(blueprint) : blueprint;
  const { template } = toSpec(services[0]!.workload.file, {});
  const limits = limitsOf(template);
  return `${template.resources.memoryBytes / MiB}/${limits.memoryBytes / MiB} ${template.resources.cpuMillis}/${limits.cpuMillis}`;
}

describe("resources", () => {
  it.each([
    ["", "64/0 50/0"],
    ["mem_limit: 512m, cpus: 2", "512/512 2000/2000"],
    ["mem_reservation: 256m", "256/0 50/0"],
    [
      "deploy: { resources: { limits: { memory: 2g, cpus: 2 }, reservations: { memory: 512m, cpus: 0.25 } } }",
      "512/2048 250/2000",
    ],
    ["x-aether: { memory: 2GiB }", "2048/2048 50/0"],
  ])("of { %s } are %s", (keys, expected) => {
    expect(deployWeb(keys)).toBe(expected);
  });

  it("are reserved in full for a tenant", () => {
    expect(deployWeb("", { isTenant: true })).toBe("1024/1024 500/500");
    expect(deployWeb("mem_reservation: 256m, mem_limit: 2g", { isTenant: true })).toBe("2048/2048 500/500");
  });
});

describe("host access", () => {
  it("is written into the blueprint, and its grant is named", () => {
    const { blueprint } = importWeb(
      'privileged: true, network_mode: host, ports: ["8080:3000"], volumes: ["/var/run/docker.sock:/tmp/docker.sock:ro"]',
    );
    const { container, ports, mounts } = toSpec(blueprint.services[0]!.workload.file, {}).template;
    expect(container).toMatchObject({ privileged: true, hostNetwork: true, engineSocket: "/tmp/docker.sock" });
    expect({ ports, mounts }).toEqual({ ports: [{ name: "tcp-3000", protocol: "tcp", host: 3000 }], mounts: [] });
    expect(findGrantCommand(blueprint)).toBe("aether app access grant shop --privileged --host-network --engine-socket");
  });

  it("keeps a range of ports on the node's network", () => {
    const { blueprint } = importWeb('network_mode: host, ports: ["21000-21100:21000-21100"]');
    const { ports } = toSpec(blueprint.services[0]!.workload.file, {}).template;
    expect(ports).toMatchObject([{ host: 21_000, through: 21_100 }]);
  });

  it("needs no grant where it is turned off", () => {
    expect(findGrantCommand(importWeb("privileged: false").blueprint)).toBeUndefined();
  });
});
