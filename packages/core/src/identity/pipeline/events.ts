/** What happens to a trust rule. The login of a job is a `LoggedIn` of the noun `login`. */
import { defineEvent } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { TrustRule } from "./state.ts";

const first = { v: 1, level: levelFor("trustRules") } as const;

export const TrustRuleSet = defineEvent({ ...first, type: "TrustRuleSet", fields: { rule: TrustRule } });
export const TrustRuleRemoved = defineEvent({ ...first, type: "TrustRuleRemoved", fields: {} });

export const trustRuleEvents = [TrustRuleSet, TrustRuleRemoved];
