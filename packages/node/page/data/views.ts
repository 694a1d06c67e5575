/** What a view gives to the frame, to the search and to other views, and the views that are loaded so far. */
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { NodeAnswer } from "@aether/core/internal/maintenance/nodes/node";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { FunctionComponent } from "preact";
import type { Hit } from "../text/search.ts";
import { viewLines } from "../text/views.ts";
import { may, state, update } from "./state.ts";
import type { OfferedRemedy } from "../text/remedies.ts";

type HitSource = () => readonly Hit[] | Promise<readonly Hit[]>;

export interface View {
  /** At `#/NAME`. */
  readonly List?: FunctionComponent<{ readonly id: string }>;
  /** At `#/NAME/ID`. */
  readonly One?: FunctionComponent<{ readonly id: string }>;
  /** Its objects and actions. Each source is called when the search opens, and a refusal counts as none. */
  readonly search?: HitSource | readonly HitSource[];
  /** The labels of the buttons that its `slots` put on the page of another view's hit. */
  readonly actionsOn?: (hit: Hit) => readonly string[];
  /** What it adds to other views. */
  readonly slots?: { readonly [Name in keyof Slots]?: FunctionComponent<Slots[Name]> };
}

/** The places where a view lets others draw, with what it tells them. `tools` are buttons in a heading or a row, `cards` follow its own. */
export interface Slots {
  "overview.tools": object;
  "applications.tools": object;
  "application.tools": { readonly name: string; readonly services: readonly ServiceShown[] };
  "application.cards": Slots["application.tools"];
  "service.tools": { readonly service: ServiceShown };
  "workloads.tools": object;
  "workload.tools": { readonly workload: WorkloadShown };
  "workload.cards": Slots["workload.tools"];
  "instance.tools": { readonly workload: WorkloadShown; readonly instance: WorkloadShown["instances"][number] };
  "remedy.tools": OfferedRemedy;
  "nodes.tools": object;
  "node.tools": { readonly node: NodeAnswer };
  "node.cards": Slots["node.tools"];
}

const loads = new Map<string, Promise<void>>();

/** `failed`: its file did not arrive. Browsers remember that until the page is loaded again. */
export const loadedViews = new Map<string, View | "failed">();

export function loadView(name: string): Promise<void> {
  if (!loads.has(name)) {
    const arrived = (view: View | "failed"): void => {
      loadedViews.set(name, view);
      update({ viewsLoaded: state.viewsLoaded + 1 });
    };
    // The bundler makes a chunk of each file that this pattern matches.
    const module = import(`../views/${name}.tsx`) as Promise<{ readonly view: View }>;
    loads.set(
      name,
      module.then(
        ({ view }) => arrived(view),
        () => arrived("failed"),
      ),
    );
  }
  return loads.get(name)!;
}

export const loadAllViews = (): Promise<unknown> => Promise.all([...viewLines.keys()].map(loadView));

/** In the order of the table. */
export const availableViews = (): readonly (readonly [string, View])[] =>
  [...viewLines.keys()].flatMap((name) => {
    const view = loadedViews.get(name);
    return typeof view === "object" ? [[name, view] as const] : [];
  });

/** Whether this session may read what the view shows. */
export function isOffered(name: string): boolean {
  const needs = viewLines.get(name)?.needs;
  return needs === undefined || may(needs);
}
