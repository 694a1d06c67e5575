import { Rke2ClusterRemoved, Rke2ClusterSet, Rke2FirstServerChosen, Rke2NodeAdmitted, Rke2NodeDismissed } from "../events.ts";

const key = "ab".repeat(32);
const url = "https://core.example:9345";

export const samples = [
  Rke2ClusterSet.of("core", { selection: { serverRole: "sdcore", agentRoles: ["gnb"], labels: { site: "lab" }, url } }),
  Rke2FirstServerChosen.of("core", { first: { node: "core-1", key } }),
  Rke2ClusterRemoved.of("core", {}),
  Rke2NodeAdmitted.of("core-2", {
    node: { cluster: "core", mode: "server", server: url, key, serves: "https://192.0.2.12:9345" },
  }),
  Rke2NodeDismissed.of("core-2", {}),
];
