/** The finding of a member that does not answer. It reads no rows, so `aether health` can make it without a quorum, and loads no Schema. */
import { post, type Finding } from "../../kernel/condition.ts";
import { isCloud, type Provider } from "../../kernel/grammar.ts";

/** The daemon of an own host starts with its machine, and no command of Aether's reaches one that is off and has no power_command. */
export const switchOnFirst = "to bring it back, switch its machine on; if that runs already";

/** The leader works the power switches, so without a quorum only the operator's computer can help. */
export function downFinding(name: string, provider: Provider, hasQuorum = true): Finding {
  return {
    summary: `member ${name} does not answer`,
    next:
      isCloud(provider) && hasQuorum
        ? { when: "if its machine is off", command: `aether node power ${name} on` }
        : { when: provider === "hosts" ? switchOnFirst : "to bring it back", command: "aether cluster start" },
    needsPerson: !isCloud(provider) || !hasQuorum,
    ...(provider !== "hosts" && hasQuorum && { action: post("Switch on", `/v1/nodes/${name}/power`, { action: "on" }) }),
  };
}
