/** Which certificates of logins count. Unlike those of access files, one that the rows do not hold is refused. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { loginIdOf } from "../../kernel/person.ts";
import { logins } from "./state.ts";
import { trustRules } from "../pipeline/state.ts";

/** Why this certificate is refused at `now`, or null. Without `issue`, any of that name will do. `world` is null until the store is open. */
export function loginRefusal(world: World | null, name: string, issue: number | undefined, now: number): Rejection | null {
  const row = world?.get(logins, loginIdOf(name) ?? "")?.row;
  if (row === undefined || (issue ?? 0) > row.issue)
    return reject("not_ready", `this member does not know the login of ${name} yet`, "ask again, or ask another member");
  const suspended = world === null || row.pipeline === undefined ? null : suspensionRefusal(world, row.pipeline.rule);
  if (suspended !== null) return suspended;
  const session = row.sessions.findLast(
    (one) => one.name === name && (issue === undefined ? now < one.until : issue === one.issue),
  );
  if (session !== undefined && now < session.until) return null;
  return reject("unauthenticated", `the login of ${name} has ${session === undefined ? "ended" : "expired"}`, "run aether login");
}

export function suspensionRefusal(world: World, ruleName: string): Rejection | null {
  const suspension = world.get(trustRules, ruleName)?.row.suspension;
  if (suspension === undefined) return null;
  const hint = `an operator checks it, and runs: aether operator trust resume ${ruleName}`;
  return reject("unauthenticated", `the trust rule ${ruleName} is suspended, because ${suspension}`, hint);
}
