/** Pins the paths, artifacts, image tags and flakes of objects to digests and commits. */
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import type { FileObject } from "@aether/core/internal/sources/file/read";
import { fleetKindOf, fromFleetSpec, toFleetSpec } from "@aether/core/internal/sources/object/kinds";
import { idOf, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import type { ParsedWorkload, Source } from "@aether/core/internal/workloads/file/parse";
import { joinFullName } from "@aether/core/internal/workloads/names/names";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { pinObject } from "@aether/node/internal/sources/pin-object";
import type { Connection } from "../base/context/connection.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { pinnedPolicy } from "../delivery/scaling/pin-model.ts";
import { lockFlakes } from "../metal/fleet-file/lock-flakes.ts";
import { beside, withAbsolutePaths } from "../workloads/workload/file.ts";
import { pinnedSpec, readClusterFacts, rememberTemplate, type Pins } from "../workloads/workload/pin.ts";
import { inFile } from "./files.ts";
import { readObjects } from "./read-objects.ts";

/** To choose its processors, pinning asks what a workload runs today. For more such workloads than this, one list of all objects is quicker. */
const askedSinglyMax = 50;

const isLocal = ({ from }: Pick<Source, "from">): boolean => from !== "artifact" && from !== "registry";

/** Whether it names something on this computer, which the cluster must get before the object. */
export const hasUploads = ({ workloads, scalings }: FileObject): boolean =>
  workloads.some(({ sources }) => sources.some(isLocal)) || scalings.some(({ model }) => model !== undefined && isLocal(model));

/** A workload's own spec, or that of an application's service or job. */
function findSpec(object: DeclaredObject | undefined, fullName: string): WorkloadSpec | undefined {
  if (object?.kind !== "application") return object?.spec as WorkloadSpec | undefined;
  const { services, jobs = [] } = object.spec as DeclaredApplication;
  const isNamed = ({ name }: { readonly name: string }): boolean => joinFullName(object.name, name) === fullName;
  return services.find(isNamed)?.content.spec ?? jobs.find(isNamed)?.spec;
}

export class Pinner {
  readonly #connection: Connection;
  readonly #shell: Shell;
  readonly #isCommit: boolean;
  readonly #known: Pins = new Map();
  /** The cluster's objects by their ids, if they have been listed. */
  #stored: ReadonlyMap<string, DeclaredObject> | undefined;

  constructor(connection: Connection, shell: Shell, isCommit: boolean) {
    this.#isCommit = isCommit;
    this.#connection = connection;
    this.#shell = shell;
  }

  /** Uploads nothing. */
  async pin(objects: readonly FileObject[]): Promise<readonly DeclaredObject[]> {
    const asking = objects
      .flatMap(({ workloads }) => workloads)
      .filter(({ file, sources }) => sources.length > 0 && file.processors === undefined);
    if (!this.#isCommit && asking.length > askedSinglyMax) {
      const stored = await readObjects(this.#connection.api);
      this.#stored = new Map(stored.map((object) => [idOf(object), object]));
    }
    const pinned: DeclaredObject[] = [];
    for (const object of objects) pinned.push(await inFile(object.document.file, this.#pinOne(object, false)));
    const locked = fromFleetSpec(await lockFlakes(toFleetSpec(pinned), this.#shell));
    return [...locked, ...pinned.filter(({ kind }) => fleetKindOf(kind) === undefined)];
  }

  /** A file that has changed since {@link pin} gets another digest. The cluster then lacks the planned one, and refuses the plan. */
  async upload(objects: readonly FileObject[]): Promise<void> {
    for (const object of objects.filter(hasUploads)) await inFile(object.document.file, this.#pinOne(object, true));
  }

  #pinOne(object: FileObject, uploads: boolean): Promise<DeclaredObject> {
    const { file } = object.document;
    return pinObject(
      object,
      (workload) => this.#pinWorkload(object, withAbsolutePaths(file, workload), uploads),
      (scaling) => pinnedPolicy(scaling, (written) => beside(file, written), this.#connection, this.#shell, uploads),
      (workload) => readClusterFacts(this.#connection, workload),
    );
  }

  #pinWorkload(object: FileObject, workload: ParsedWorkload, uploads: boolean): Promise<WorkloadSpec> {
    if (this.#stored !== undefined) {
      const running = findSpec(this.#stored.get(idOf(object)), workload.name);
      rememberTemplate(this.#known, workload.name, running?.template);
    }
    return pinnedSpec(workload, this.#connection, this.#shell, uploads, this.#known, this.#isCommit);
  }
}
