import { NodeRoleAssigned, NodeRoleReleased, NodeRoleReported, NodeRoleStepped } from "../events.ts";

const id = `sha256:${"1b".repeat(32)}`;
const stamp = { epoch: { generation: 1, index: 912 }, boot: "6f1c0a52", sequence: 41_007 };
const installed = { id, role: "gnb", version: "1.2.0" };

export const samples = [
  NodeRoleAssigned.of("mast-7", { role: "gnb", bundle: id, incarnation: 880 }),
  NodeRoleStepped.of("mast-7", { step: "docker", text: "3 changes", run: "5be01c77", stamp }),
  NodeRoleReported.of("mast-7", {
    report: { state: "installed", why: "", installed, drift: ["docker.service is not running"], driftCount: 1 },
    stamp,
  }),
  NodeRoleReleased.of("mast-7", {}),
];
