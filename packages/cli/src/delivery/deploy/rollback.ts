import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { isFinal } from "@aether/core/internal/delivery/deployment/transitions";
import { RevertService } from "@aether/core/internal/delivery/application/commands";
import { RollBackDeployment } from "@aether/core/internal/delivery/deployment/commands";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import { clusterSupports } from "../../base/context/require-feature-level.ts";
import { readAllStakes } from "../../base/placement/stakes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmedVolumes, confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { followToConclusion } from "./follow.ts";
import { ofOneApplication, readServices, servicesNamed } from "./targets.ts";
import { nameCell } from "@aether/core/internal/workloads/names/words";

/** `aether app rollback [NAME]`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { api } = connection;
    const following = { connection, call, shell };
    const to = call.integer("to");
    const all = await readServices(api);
    const named = servicesNamed(all, call.args["name"], to === undefined ? "application" : "service");
    const open = named.flatMap(({ deployment }) =>
      deployment === null || isFinal(deployment.state) || deployment.state === "draining" ? [] : [deployment],
    );
    if (open.length > 0 && to === undefined) {
      const cancelled = ofOneApplication(open, call);
      const rollbacks = cancelled.map(({ id }) => RollBackDeployment.unparsed(id, {}));
      const body = await confirmStakes(shell, await readAllStakes(api, rollbacks), confirmedVolumes(call));
      for (const { id } of cancelled) await clientOf(api).deployments.rollback(id, once({ body }));
      return followToConclusion(
        following,
        open.map(({ id }) => id),
        "back",
      );
    }
    const services = ofOneApplication(named, call);
    if (services.length === 0) throw new Failure(exit.notFound, "there is no application", "see: aether deploy --help");
    if (to !== undefined && services.length > 1)
      throw usage(
        "--to is a release of one service",
        `name one of ${services.map(nameCell(all, ({ name }) => name)).join(", ")}`,
      );
    const reverted = to === undefined ? releasedLast(services) : services;
    const together = (await clusterSupports(api, "projectValues")) ? { together: reverted.map(({ name }) => name) } : {};
    const release = to === undefined ? together : { to };
    const reverts = reverted.map(({ name }) => RevertService.unparsed(name, release));
    const consent = await confirmStakes(shell, await readAllStakes(api, reverts), confirmedVolumes(call));
    const ids = [];
    const notes = new Set<string>();
    for (const { name } of reverted) {
      const { answer } = await clientOf(api).applications.revert(name, once({ body: { ...release, ...consent } }));
      ids.push(answer.deployment);
      for (const note of answer.notes ?? []) notes.add(note);
    }
    for (const note of notes) shell.err(`${printable(note)}\n`);
    return followToConclusion(following, ids, "end");
  });

/**
 * The services that were deployed last. Refuses if that deployment was rolled back already: a user who types the command just after an
 * automatic rollback does not mean to leave the good release too.
 */
function releasedLast(services: readonly ServiceShown[]): readonly ServiceShown[] {
  const last = Math.max(...services.map(({ deployment }) => deployment?.requestedAt ?? 0));
  const newest = services.filter(({ deployment }) => (deployment?.requestedAt ?? 0) === last);
  const undone = newest.find(({ deployment }) => deployment?.state === "rolled-back" || deployment?.state === "cancelled");
  if (undone === undefined || undone.previous === null) return newest;
  const { name, fullName = name, release, previous, deployment } = undone;
  const hint = `to go further back: aether app rollback ${fullName} --to ${previous}`;
  throw new Failure(
    exit.rejected,
    `release ${deployment?.release} was rolled back already, and ${name} runs release ${release}`,
    hint,
  );
}
