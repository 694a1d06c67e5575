/** What happens to a trust rule. The login of a job is a `LoggedIn` of the noun `login`. */
import { defineEvent } from "../../kernel/define.ts";
import { TrustRule } from "./state.ts";
import { Line } from "../login/provider.ts";

export const TrustRuleSet = defineEvent({ type: "TrustRuleSet", fields: { rule: TrustRule, author: Line } });
export const TrustRuleSuspended = defineEvent({ type: "TrustRuleSuspended", fields: { reason: Line } });
export const TrustRuleRemoved = defineEvent({ type: "TrustRuleRemoved", fields: {} });

export const trustRuleEvents = [TrustRuleSet, TrustRuleSuspended, TrustRuleRemoved];
