/** The secrets with the routes' passwords: entrances may read them, and learn from their views when one has changed. */
import { entrances } from "../ingress/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { SyncRoutingPasswords } from "./commands.ts";
import { RoutingPasswordsChanged } from "./events.ts";
import { passwordPathsOf } from "./guards.ts";
import { routings } from "./state.ts";

export const routePasswordGrant: SecretGrant = {
  pathsFor: (world, agent) =>
    world.get(entrances, agent) === undefined
      ? []
      : world.by(routings, "needs", "passwords").flatMap(({ row }) => passwordPathsOf(row.routing)),
  usersOf: (world, path) => world.by(routings, "secret", path).map(({ id }) => `the routes of ${id}`),
};

/** A removal has a revision too, so the entrances drop the passwords of a secret that was removed by force. */
export function passwordEvents(world: World, id: string): readonly DomainEvent[] {
  const row = world.get(routings, id)?.row;
  if (row === undefined) return [];
  const revisions: Record<string, number> = {};
  for (const path of passwordPathsOf(row.routing)) {
    const revision = world.get(secrets, path)?.row.changes[0].revision;
    if (revision !== undefined) revisions[path] = revision;
  }
  return isSameJson(revisions, row.passwordRevisions ?? {}) ? [] : [RoutingPasswordsChanged.of(id, { revisions })];
}

export const passwordController: Controller = {
  name: "route-passwords",
  reconcile: (world, wakeup) =>
    reviewEach(world, wakeup, [routings], (id) =>
      passwordEvents(world, id).length === 0 ? [] : [SyncRoutingPasswords.of(id, {})],
    ),
};
