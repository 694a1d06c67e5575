/** A cluster of rows with the agents a1 and a2, to which files are applied. */
import type { Choices } from "../../delivery/blueprint/parse.ts";
import type { Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { finish } from "../../kernel/steps.ts";
import { OperationBench } from "../../maintenance/operation/testing/operation-bench.ts";
import { registry } from "../../registry.ts";
import type { Consent } from "../../cluster/consent/commands.ts";
import { operator, type Done } from "../../testing/rules-bench.ts";
import { ArtifactTagged } from "../../workloads/artifact/events.ts";
import { ApplyObjects } from "../apply/commands.ts";
import { planObjects, type Planned, type PlanRequest } from "../apply/plan.ts";
import { withChangedSpecs } from "../apply/shapes.ts";
import { objectText } from "../object/object.ts";
import { objectsIn, type Texts } from "./files.ts";

export type Options = Partial<PlanRequest> & { readonly as?: Identity; readonly choices?: Choices } & Consent;

export const workloadText = (more = ""): string => `command = ["sleep", "600"]\n${more}\n`;
export const blueprintText = (name: string, more = "", service = name): string =>
  `name = "${name}"\n[[services]]\nname = "${service}"\ncommand = ["serve"]\n${more}\n`;

export class ApplyBench extends OperationBench {
  /** How many have been written since it was made. */
  entries = 0;

  constructor() {
    super(["a1", "a2"]);
    const tag = { name: "app", file: "app.jar", temporary: false, uploaded: 1, by: "operator:ops", bytes: 1 };
    this.apply(
      [1, 2].map((version) => ArtifactTagged.of(`sha256:${String(version).repeat(64)}`, { ...tag, version: String(version) })),
    );
    this.onEntry = () => void this.entries++;
  }

  /** Throws if the request as a whole is refused. */
  planned(texts: Texts, { as = operator, choices, ...options }: Options = {}): Planned & { readonly request: PlanRequest } {
    const request = { objects: objectsIn(texts, this.world, as, choices), ...options };
    const planned = finish(planObjects(registry, this.world, request, this.contextOf(as, "0".repeat(32))));
    if ("rejected" in planned) throw new Error(planned.message);
    return { ...planned, request };
  }

  /** The faults if it has any, else "ACTION KIND NAME" of each change. */
  plan(texts: Texts, options?: Options): readonly string[] {
    const { faults, changes } = this.planned(texts, options).plan;
    if (faults.length > 0) return faults.map(({ reason, message }) => `${reason}: ${message}`);
    return changes.map((change) => `${change.action} ${objectText(change)}`);
  }

  /** As the command does: it sends only the specs that change. `between` runs after the plan. */
  tryFiles(texts: Texts, options: Options = {}, between = (): unknown => undefined): Done | Rejection {
    const { plan, request } = this.planned(texts, options);
    between();
    const sent = plan.faults.length > 0 ? request : withChangedSpecs(request, plan.changes);
    return this.try(ApplyObjects.unparsed("objects", { ...sent, revision: plan.revision }), options.as);
  }

  applyFiles(texts: Texts, options?: Options): Done {
    const done = this.tryFiles(texts, options);
    if ("rejected" in done) throw new Error(done.message);
    return done;
  }
}
