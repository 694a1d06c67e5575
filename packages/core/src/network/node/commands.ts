import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { ClusterName, listOf, NodeName } from "../../kernel/fields.ts";
import { Report } from "./events.ts";

export const namesMax = 1_000;

/** Brings the rows of these nodes into line with their agents, addresses and roles. The id is any of them. */
export const UpdateNetworkNodes = defineCommand({
  type: "UpdateNetworkNodes",
  roles: ["member"],
  id: NodeName,
  fields: { names: listOf(NodeName, namesMax) },
});

/** Makes the next change of the relay nodes, if one is due. */
export const ChooseNetworkRelay = defineCommand({ type: "ChooseNetworkRelay", roles: ["member"], id: ClusterName, fields: {} });

export const ReportNetworkNode = defineCommand({
  type: "ReportNetworkNode",
  roles: ["agent"],
  id: NodeName,
  fields: { stamp: Stamp, state: Report },
});

/** Orders new keys of one node. It has them once `isRotating` is false for its row. While a rotation is under way, nothing is ordered. */
export const RotateNetworkKeys = defineCommand({ type: "RotateNetworkKeys", roles: ["operator"], id: NodeName, fields: {} });
