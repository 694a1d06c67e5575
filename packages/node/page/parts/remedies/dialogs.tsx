/** The remedies whose command has a plan, or must first read its subject. Most use the dialog of that subject's own page. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { findNewest, shownBackupId } from "@aether/core/internal/storage/backup/newest";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { FunctionComponent } from "preact";
import { useWorld } from "../../data/use-read.ts";
import type { Call, plannedCommands } from "../../text/remedies.ts";
import { RestoreApplication } from "../application/restore.tsx";
import { GoBack, ScaleService, ScaleWorkload } from "../edit/tools.tsx";
import { RestoreCluster } from "../restore-plan.tsx";
import { Steering } from "../steering.tsx";
import { Restore, UndoRestore } from "../volumes/actions.tsx";
import { Promote } from "../volumes/copies.tsx";
import { RecoverNode } from "./recover-node.tsx";
import { state } from "../../data/state.ts";
import { ChooseCopy, ResyncCopy } from "./choose-copy.tsx";
import { OpenEntrance } from "./open-entrance.tsx";

export const dialogs: Readonly<Record<keyof typeof plannedCommands, FunctionComponent<Call>>> = {
  "deploy rollback": (named) => <Steer {...named} verb="rollback" />,
  "app promote": (named) => <Steer {...named} verb="promote" />,
  "app resume": (named) => <Steer {...named} verb="resume" />,
  "app restore": RestoreAllVolumes,
  "app rollback": RollBack,
  "app scale": Scale,
  "backup restore": RestoreThing,
  "ingress open": ({ id }) => <OpenEntrance node={id} />,
  "node recover": ({ id }) => <RecoverNode node={id} />,
  "volume choose": ChooseCopy,
  "volume promote": PromoteVolume,
  "volume restore": RestoreVolume,
  "volume resync": ResyncCopy,
  "workload scale": ScaleAlone,
};

/** Undefined for a deployment, and for a whole application, whose name may be the id of another's service. */
const useService = ({ id, name }: Call): ServiceShown | undefined =>
  useWorld<ServiceShown>(name.includes("/") && !id.includes(".") ? apiPaths.applications.get(id) : null, [
    "app-service",
    "deployment",
  ]).value;

const useVolume = (id: string): VolumeShown | undefined =>
  useWorld<VolumeShown>(apiPaths.workloads.volume(id), ["volume", "fence"]).value;

/** Undefined where the command leaves the number to the person. */
const numberIn = (text = ""): number | undefined => (/^\d+$/.test(text) ? Number(text) : undefined);

function Steer({ verb, ...named }: Call & { readonly verb: "rollback" | "promote" | "resume" }) {
  const service = useService(named);
  const deployment = named.id.includes(".") ? { id: named.id, fullName: named.name } : service?.deployment;
  return deployment == null ? null : <Steering id={deployment.id} fullName={deployment.fullName} verbs={[verb]} />;
}

function RollBack(named: Call) {
  const service = useService(named);
  const to = numberIn(named.flags.get("to"));
  if (service === undefined) return null;
  const { deployment, previous } = service;
  if (to === undefined && service.state === "deploying" && deployment !== null && deployment.state !== "draining")
    return <Steering id={deployment.id} fullName={deployment.fullName} verbs={["rollback"]} />;
  const release = to ?? previous;
  return release === null ? null : <GoBack service={service} previous={release} />;
}

function Scale(named: Call) {
  const service = useService(named);
  return service && <ScaleService service={service} total={numberIn(named.flags.get("instances")) ?? service.total} />;
}

function ScaleAlone({ id, flags }: Call) {
  const workload = useWorld<WorkloadShown>(apiPaths.workloads.get(id), ["workload"]).value;
  return workload && <ScaleWorkload workload={workload} backTo={numberIn(flags.get("instances")) ?? workload.spec.replicas} />;
}

function RestoreAllVolumes({ name, flags }: Call) {
  return name.includes("/") ? null : <RestoreApplication name={name} backup={flags.get("backup")} undo={flags.has("undo")} />;
}

function PromoteVolume({ id }: Call) {
  const volume = useVolume(id);
  // The volume's own page has this button beside its replica.
  if (state.place.view === "volumes") return null;
  return volume?.replication && <Promote volume={volume} replication={volume.replication} />;
}

function RestoreVolume({ id, flags }: Call) {
  const volume = useVolume(id);
  const catalog = useWorld<CatalogShown>(apiPaths.volumeBackups.get(id), ["volume-backup", "volume"]).value;
  if (catalog === undefined) return null;
  if (flags.has("undo")) return <UndoRestore catalog={catalog} />;
  const newest = findNewest(catalog.backups);
  return newest && <Restore volume={volume} catalog={catalog} source={`backup ${shownBackupId(newest)}`} />;
}

/** Takes one thing back to how it was at an entry of the log. */
function RestoreThing({ flags }: Call) {
  const atIndex = numberIn(flags.get("at-index"));
  const thing = flags.get("only");
  if (atIndex === undefined || thing === undefined) return null;
  return <RestoreCluster label="Undo" question={`Take ${thing} back to entry ${atIndex}?`} source={{ atIndex, only: [thing] }} />;
}
