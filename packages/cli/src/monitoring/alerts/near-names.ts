/** "Did you mean" for the names of rules, alerts and receivers. */
import { ruleOf } from "@aether/core/internal/kernel/alert-id";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, type Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { suggest } from "../../base/terminal/suggest.ts";

/** Undefined when the name is there, or nothing is near it. */
export function didYouMean(name: string, known: readonly { readonly name: string }[]): string | undefined {
  const near = suggest(
    name,
    known.map((one) => one.name),
  );
  return near === undefined || near === name ? undefined : `did you mean ${near}?`;
}

export async function nearRule(api: Api, pattern: string): Promise<string | undefined> {
  const rule = ruleOf(pattern);
  if (rule.includes("*")) return undefined;
  return didYouMean(rule, (await clientOf(api).alertRules.list({ query: { consistency: "stale" } })).rules);
}

/** An alert's id has the id of its subject, which need not be the name that people know. */
export async function nearAlert(api: Api, pattern: string): Promise<string | undefined> {
  const { alerts } = await clientOf(api).alerts.list({ query: { consistency: "stale" } });
  const ids = alerts.filter(({ rule }) => rule === ruleOf(pattern)).map(({ id }) => id);
  return ids.length === 0 ? nearRule(api, pattern) : `that rule fires as ${printable(someOf(ids, 5))}`;
}

export const nearReceiver = async (api: Api, name: string): Promise<string | undefined> =>
  didYouMean(name, (await clientOf(api).receivers.list({ query: { consistency: "stale" } })).receivers);

/** For `catch`: gives a "not found" the better hint, if there is one. */
export const hinted =
  (hint: () => Promise<string | undefined>) =>
  async (error: unknown): Promise<never> => {
    if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
    throw new Failure(error.code, error.message, (await hint()) ?? error.hint, error.reason);
  };
