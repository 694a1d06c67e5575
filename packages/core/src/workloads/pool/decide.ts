import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import { RemovePool, SetPool } from "./commands.ts";
import { PoolRemoved, PoolSet } from "./events.ts";
import { pools } from "./state.ts";

const poolsMax = 100;

export const poolRules = [
  SetPool.decidedBy((world, { id, pool: { whenCutOff = "auto", ...rules } }) => {
    const pool = whenCutOff === "auto" ? rules : { ...rules, whenCutOff };
    const row = world.get(pools, id)?.row;
    if (row === undefined && world.count(pools) >= poolsMax)
      return reject("too_large", `a cluster has at most ${poolsMax} pools`, "remove one first; see: aether pool list");
    return { events: isSameJson(row, pool) ? [] : [PoolSet.of(id, { pool })] };
  }),
  RemovePool.decidedBy((world, { id }) =>
    world.get(pools, id) === undefined
      ? reject("not_found", `pool ${id} has no rules to remove`, "see: aether pool list")
      : { events: [PoolRemoved.of(id, {})] },
  ),
];
