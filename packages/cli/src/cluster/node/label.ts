import { clientOf, once } from "../../base/context/api.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { readNode } from "../../base/members/row.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { profileFlags } from "../../base/terminal/flags.ts";
import { printResult } from "../../base/terminal/result.ts";
import { confirmDisplacement } from "../../base/nodes/displacement.ts";
import { nullIfNotFound } from "../../base/placement/read.ts";
import { labelsText, limitsText, parseProfileFlags } from "../../base/nodes/profile.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";

const isRemoval = (word: string): boolean => /^[^=]+-$/.test(word);

/** `aether node label NODE KEY=VALUE KEY-`. */
export const run: Run = (call, shell) => {
  const words = call.texts("labels");
  const clearLimits = call.switched("clear-limits");
  if (words.length === 0 && !clearLimits && profileFlags.every(({ name }) => call.text(name) === undefined))
    throw usage("nothing to change: give KEY=VALUE, KEY- or a flag", "see: aether node label --help");
  const remove = words.filter(isRemoval).map((word) => word.slice(0, -1));
  const body = {
    ...parseProfileFlags(
      call,
      words.filter((word) => !isRemoval(word)),
    ),
    remove,
    clearLimits,
  };
  const both = remove.find((key) => Object.hasOwn(body.labels, key));
  if (both !== undefined)
    throw usage(`the label ${JSON.stringify(both)} is both set and removed`, "KEY=VALUE alone replaces a value");
  return withAgents(call, shell, async ({ api }) => {
    const name = await nodeNamed(api, call.arg("node"));
    // A member that has yet to be upgraded does not know the route.
    const impact = await clientOf(api).pools.labelImpact(name, { body }).catch(nullIfNotFound);
    if (impact !== null) await confirmDisplacement(impact, call, shell);
    const { index, changed } = await clientOf(api).agents.label(name, once({ body }));
    const { agent } = await readNode(api, name);
    if (agent === undefined)
      throw new Failure(exit.notFound, `the agent of ${name} has left`, `aether cluster history agent/${name}`);
    const { pool, labels, limits } = agent;
    const now = `class ${agent.class}; pool ${pool}; labels ${labelsText(labels)}; limits ${limitsText(limits)}`;
    printResult(
      call,
      shell,
      { name, index, changed, class: agent.class, pool, labels, limits },
      `${name}${changed ? "" : " is unchanged"}: ${now}`,
    );
    return exit.done;
  });
};
