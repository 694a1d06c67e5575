/** What happens to a trust rule. The login of a job is a `LoggedIn` of the noun `login`. */
import { defineEvent } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { TrustRule } from "./state.ts";
import { Line } from "../login/provider.ts";

const first = { v: 1, level: levelFor("trustRules") } as const;

export const TrustRuleSet = defineEvent({ ...first, type: "TrustRuleSet", fields: { rule: TrustRule, author: Line } });
export const TrustRuleSuspended = defineEvent({ ...first, type: "TrustRuleSuspended", fields: { reason: Line } });
export const TrustRuleRemoved = defineEvent({ ...first, type: "TrustRuleRemoved", fields: {} });

export const trustRuleEvents = [TrustRuleSet, TrustRuleSuspended, TrustRuleRemoved];
