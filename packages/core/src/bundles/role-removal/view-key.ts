import { viewKey } from "../../kernel/view-key.ts";

export interface RemovalOrder {
  readonly role: string;
  readonly order: number;
}

/** The order to remove a role from a host, under the node's name. Only that node gets it, until the removal has finished. */
export const removalsInView = viewKey<RemovalOrder>("role-removal");
