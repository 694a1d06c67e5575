import { hash } from "node:crypto";
import type { Command } from "../../kernel/command.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { MigrateInstance } from "./commands.ts";

/** The cluster's own request. Its id follows from the placement's row, so a new leader that repeats it starts no second operation. */
export const requestMigration = ({ id, index }: Placement, cause: "drain" | "rebalance", to?: string): Command =>
  MigrateInstance.of(hash("sha256", `${id}/${index}`).slice(0, 8), { placement: id, cause, to });
