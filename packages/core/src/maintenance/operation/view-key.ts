import { viewKey } from "../../kernel/view-key.ts";
import { orderNoun, type OrderView } from "./agent-order.ts";

/** The step that an operation asks of a node's agent, under the `targetId` (OPERATION/NODE). Only that node gets it. */
export const ordersInView = viewKey<OrderView>(orderNoun);
