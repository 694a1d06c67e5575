/** Notes which secret has last opened a volume's repository. It may hold the only password that works, whatever the file names by now. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { findWorkingPassword } from "../../workloads/secret/working-password.ts";
import { passwordPathOf } from "../../workloads/spec/backup.ts";
import type { Outcome } from "../job/shapes.ts";
import { repositoryTenantOf, usesRepository, type VolumeJobRow } from "../job/state.ts";
import { VolumeRepositoryOpened } from "./events.ts";
import { catalogOf } from "./state.ts";

/** It goes into the entry that ends the job. Nothing is written while the password stays the same. */
export function noteWorkingPassword(world: World, job: VolumeJobRow, outcome: Outcome): readonly DomainEvent[] {
  const { volume, task } = job;
  const repository = job.order?.policy.repository;
  if (repository === undefined) return [];
  // A job that reads another volume's backups may have gone to another repository.
  if (!usesRepository(task) || ("from" in task && task.from !== volume)) return [];
  if (outcome.fault !== undefined && outcome.backup === undefined) return [];
  const { location } = repository;
  const secret = passwordPathOf(repository, repositoryTenantOf(job));
  const { opened } = catalogOf(world, volume);
  const isKnown = opened?.location === location && opened.secret === secret;
  if (isKnown && findWorkingPassword(world, volume, location) === secret) return [];
  return [VolumeRepositoryOpened.of(volume, { location, secret })];
}
