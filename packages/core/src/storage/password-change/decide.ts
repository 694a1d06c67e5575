/**
 * Changes a database's password (docs/internals/workloads.md), in this order:
 *
 * 1. One entry sets the secrets, staged so that nothing restarts, and orders the database's node. The new value is so never lost.
 * 2. The node gives the logins that value. It may do so twice, and it tries for as long as the server does not answer.
 * 3. The entry with its receipt restarts the clients. If the database has refused, that entry takes the secrets back.
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { typableName } from "../../workloads/names/resolve.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { decideSetSecret, noSecret } from "../../workloads/secret/decide.ts";
import { SecretOffered, SecretReleased, SecretReverted, SecretStaged } from "../../workloads/secret/events.ts";
import { owningTenant, purposeOf } from "../../workloads/secret/names.ts";
import { planSecretChange } from "../../workloads/secret/restart-on-change.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { databases } from "../database/state.ts";
import { listServicesAfterReplay, planAfterReplay } from "./after-replay.ts";
import { ChangePassword, ReportPasswordChange, ReviewPasswordChange } from "./commands.ts";
import { PasswordChangeBegun, PasswordChangeEnded, PasswordChangeForgotten, PasswordChangeMoved } from "./events.ts";
import { outcomeKeptMs, passwordChanges, type PasswordChangeRow } from "./state.ts";
import { findTarget, listReleases, listTargets, serviceIdOf } from "./target.ts";

export const passwordChangeRules = [
  ChangePassword.decidedBy((world, command, context) => actorRefusal(world, context) ?? decideChange(world, command, context)),
  ReportPasswordChange.decidedBy((world, { id, state }, { actor, at }) => {
    const row = world.get(passwordChanges, id)?.row;
    const counts = row?.end === null && row.begun.index === state.index && row.node === actor.name;
    return counts ? { events: end(world, id, row, state.fault, at) } : nothing;
  }),
  ReviewPasswordChange.decidedBy((world, { id }, { at }) => ({ events: review(world, id, at) })),
];

export const passwordChangeController: Controller = {
  name: "password-changes",
  reconcile(world, wakeup, now) {
    const reviewService = (id: string) => (review(world, id, now).length > 0 ? [ReviewPasswordChange.of(id, {})] : []);
    const reviewVolume = (volume: string) => listServicesAfterReplay(world, volume, now).flatMap(reviewService);
    return [
      ...reviewEach(world, wakeup, [passwordChanges], reviewService),
      ...reviewEach(world, wakeup, [databases], reviewVolume),
    ];
  },
};

function decideChange(world: World, { id, secrets: values }: typeof ChangePassword.Type, { actor }: DecideContext): Decision {
  if (!supports(world, "databases")) return refuseFeature("databases");
  const target = findTarget(world, actor, id);
  if ("rejected" in target) return target;
  const name = typableName(world, id, "app");
  if (world.get(passwordChanges, id)?.row.end === null)
    return reject("conflict", `the password of ${name} is being changed`, `to follow that: aether database password ${name}`);
  const { volume, node } = target;
  if (!agentSupports(world, node, "databases"))
    return reject("conflict", `the agent of ${node} is too old`, "run: aether cluster upgrade");
  const secret = values[0]?.path ?? "";
  const logins = target.logins.flatMap((login) => (login.secret === secret ? { variable: login.passwordVariable, secret } : []));
  if (logins.length === 0) return reject("stale", `the secret ${secret} is no password of ${name}`, "try again");
  const events: DomainEvent[] = [];
  const staged: PasswordChangeRow["staged"][number][] = [];
  for (const { path, sealed } of values) {
    const row = world.get(secrets, path)?.row;
    const isOfWorkloads = purposeOf(path) === undefined && world.countBy(workloads, "secret", path) > 0;
    if (row?.sealed == null || !isOfWorkloads || !sees(actor, owningTenant(path))) return noSecret(path);
    const set = findSecretRefusal(world, id, path) ?? decideSetSecret(world, path, sealed);
    if ("rejected" in set) return set;
    if (set.events.length === 0) continue;
    // Staging would swallow the restarts of an earlier change, or join the rollback of a release.
    if (row.staged !== undefined || row.untoldAfter !== null)
      return reject("conflict", `another change of the secret ${path} is under way`, "wait for its end; see: aether app list");
    events.push(SecretStaged.of(path, { services: [] }), ...set.events);
    staged.push({ path, revision: row.changes[0].revision + 1 });
  }
  return { events: [...events, PasswordChangeBegun.of(id, { volume, logins, staged, node })] };
}

function findSecretRefusal(world: World, id: string, path: string): Rejection | null {
  const other = [...listTargets(world, path).keys()].find((each) => each !== id);
  if (other === undefined) return null;
  const message = `the secret ${path} is the password of another database too, which would keep the earlier one`;
  return reject("conflict", message, "give each database a variable of its own with the present value, and deploy first");
}

function review(world: World, id: string, now: number): readonly DomainEvent[] {
  const row = world.get(passwordChanges, id)?.row;
  if (row?.end !== null) {
    const isOutdated = row !== undefined && now >= row.end.at + outcomeKeptMs;
    return isOutdated ? [PasswordChangeForgotten.of(id, {})] : planAfterReplay(world, id, now);
  }
  const database = world.get(databases, row.volume)?.row;
  if (database === undefined || listReleases(world, id).length === 0) return end(world, id, row, "the database was removed", now);
  // A restore or a person has set the secret, and has so said what the database's password is.
  const [first] = row.staged;
  if (first !== undefined && world.get(secrets, first.path)?.row.staged?.revision !== first.revision)
    return end(world, id, row, `the secret ${first.path} was set meanwhile`, now);
  return database.node === row.node ? [] : [PasswordChangeMoved.of(id, { node: database.node })];
}

function end(world: World, id: string, change: PasswordChangeRow, fault: string | null, now: number): readonly DomainEvent[] {
  const events: DomainEvent[] = [];
  const restarts = new Map<string, DomainEvent>();
  const restarted = new Set<string>();
  for (const { path, revision } of change.staged) {
    const row = world.get(secrets, path)?.row;
    if (row?.staged?.revision !== revision) continue;
    // After a rotation of the cluster secret the members may be unable to open the earlier value.
    const goesBack = fault !== null && row.staged.previous.keyId === row.sealed?.keyId;
    events.push((goesBack ? SecretReverted : SecretReleased).of(path, {}));
    if (goesBack && row.offered !== undefined) events.push(SecretOffered.of(path, { fingerprint: row.offered }));
    for (const user of world.by(workloads, "secret", path)) {
      const hasStarted = world
        .by(placements, "workload", user.id)
        .some((each) => isActive(each.row) && each.row.since > change.begun.at);
      // Only what has started meanwhile has the value that is taken back.
      if (fault === null ? serviceIdOf(user) === id : !hasStarted) continue;
      for (const event of planSecretChange(world, user, path, now)) {
        restarts.set(`${event.type} ${event.id}`, event);
        restarted.add(serviceIdOf(user));
      }
    }
  }
  return [...events, ...restarts.values(), PasswordChangeEnded.of(id, { fault, restarted: [...restarted] })];
}
