/** The routes of trust rules. A job's login is not among them: it needs no certificate (../login/protocol.ts). */
import * as Schema from "effect/Schema";
import { consistency, Count, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { byText } from "../../kernel/sort-steps.ts";
import { RemoveTrustRule, SetTrustRule } from "./commands.ts";
import { TrustRule, trustRules, TrustRuleRow } from "./state.ts";

export const trustRuleRoutes = routeGroup("trustRules", "Which jobs of a CI system may log in.", {
  list: route({
    method: "GET",
    path: "/v1/trust-rules",
    roles: readers,
    summary: "The trust rules",
    query: consistency,
    success: Schema.Struct({
      index: Count,
      rules: Schema.Array(
        Schema.Struct({
          name: Schema.String,
          ...TrustRule.fields,
          author: TrustRuleRow.fields.author,
          suspension: TrustRuleRow.fields.suspension,
        }),
      ),
    }),
    read: (world, { index }) => ({
      index,
      rules: [...world.all(trustRules)]
        .map(({ id, row: { rule, ...rest } }) => ({ name: id, ...rule, ...rest }))
        .toSorted((a, b) => byText(a.name, b.name)),
    }),
  }),
  set: route({
    method: "PUT",
    path: "/v1/trust-rules/{name}",
    roles: ["operator"],
    summary: "Set or replace a trust rule",
    description: "The caller becomes its author, and a suspension ends. A change ends the rule's logins. `answer` is `{ended}`.",
    params: { name: Schema.String },
    payload: TrustRule,
    success: writtenWith({ ended: Schema.Number }),
    command: (_world, { params, payload }) => SetTrustRule.unparsed(params.name, { rule: payload }),
  }),
  remove: route({
    method: "DELETE",
    path: "/v1/trust-rules/{name}",
    roles: ["operator"],
    summary: "Remove a trust rule, and end its logins",
    params: { name: Schema.String },
    success: writtenWith({ ended: Schema.Number }),
    command: (_world, { params }) => RemoveTrustRule.unparsed(params.name, {}),
  }),
});
