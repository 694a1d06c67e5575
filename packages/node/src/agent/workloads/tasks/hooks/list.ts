/** The hooks of every task. A new feature is a file beside this one, and a line in the list. */
import type { TaskContext } from "../task-context.ts";
import { AttachedDisksHook } from "./attached-disks.ts";
import { BeforeStopHook } from "./before-stop.ts";
import { CloudDisksHook } from "./cloud-disks.ts";
import { DatabaseLogHook } from "./database-log.ts";
import { DrainHook } from "./drain.ts";
import { EmptyVolumesHook } from "./empty-volumes.ts";
import type { TaskHook } from "./hook.ts";
import { LastLinesHook } from "./last-lines.ts";
import { MigrationHook } from "./migration.ts";
import { PeersHook } from "./peers.ts";
import { AddressWaitHook, RunningLinkHook } from "./private-network.ts";
import { RunningMachineHook } from "./running-machine.ts";
import { SecretsHook } from "./secrets.ts";
import { UsedServicesHook } from "./used-services.ts";
import { SharedNetworkHook } from "./shared-network.ts";
import { WordingHook } from "./wording.ts";

/**
 * Hooks are asked in this order:
 * - the empty volumes first, since that hook has no step, and must be asked even while another has one;
 * - migration before disks, so that a machine which has ended while it is being sent keeps its disks until the migration is over;
 * - cloud disks before the peers, which read the volumes;
 * - disks, the running machine and the shared network before secrets, whose step is chosen again and again while their source is away;
 * - used services and the private address before secrets, so that a start which waits for either fetches no secrets;
 * - used services and the private address before the peers, so that a group adds no member that cannot start yet;
 * - the wording before secrets, which are fetched for the wording that the task has;
 * - the running task's link after all other steps of a running task, since it has a step whenever it is asked;
 * - the last lines before the drain, so that a rollback shows them without waiting for connections;
 * - the spec's own hook before the drain, since a leader that hands over takes its clients along;
 * - the copy of a database's log last, so that it has the writes that were made during the drain.
 */
export const createHooks = (context: TaskContext): readonly TaskHook[] => [
  new EmptyVolumesHook(context),
  new MigrationHook(context),
  new AttachedDisksHook(context),
  new CloudDisksHook(context),
  new RunningMachineHook(context),
  new SharedNetworkHook(context),
  new UsedServicesHook(context),
  new AddressWaitHook(context),
  new PeersHook(context),
  new WordingHook(context),
  new SecretsHook(context),
  new RunningLinkHook(context),
  new LastLinesHook(context),
  new BeforeStopHook(context),
  new DrainHook(context),
  new DatabaseLogHook(context),
];
