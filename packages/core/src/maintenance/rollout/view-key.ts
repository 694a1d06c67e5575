import { viewKey } from "../../kernel/view-key.ts";
import type { NodeSystemView } from "./protocol.ts";

/** The system that a node's host deployment wants it to run, under the node's name. Only that node gets it. */
export const systemsInView = viewKey<NodeSystemView>("node-system");
