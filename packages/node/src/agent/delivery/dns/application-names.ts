/**
 * The names that services have within their applications, as members have broadcast them. A *scope* is the id of the service or job that
 * an asking task belongs to. It is undefined for a task outside applications.
 */
import { jobNamesInView, serviceNamesInView, type NameInView } from "@aether/core/internal/workloads/names/view-key";
import { withoutApplication } from "@aether/core/internal/workloads/names/words";

export const isNameThing = (thing: string): boolean => serviceNamesInView.owns(thing) || jobNamesInView.owns(thing);

const applicationIn = (fullName: string): string => fullName.slice(0, fullName.indexOf("/"));

export class ApplicationNames {
  readonly #things: ReadonlyMap<string, unknown>;
  /** The id of each "APPLICATION/NAME". It is built on first use. */
  #ids: ReadonlyMap<string, string> | undefined;
  #idsByFormerName: ReadonlyMap<string, string> | undefined;

  /** Make a new one when a name in `things` changes. */
  constructor(things: ReadonlyMap<string, unknown> = new Map()) {
    this.#things = things;
  }

  /** Undefined for an id that is no application's service. */
  serviceOf(id: string): { readonly application: string; readonly name: string } | undefined {
    const row = this.#things.get(serviceNamesInView.key(id)) as NameInView | undefined;
    return row && { application: row.application, name: row.shortName ?? id };
  }

  /** A former name counts too. Programs that ran before a rename still ask for it, and must not get another application's service. */
  idOf(application: string, name: string): string | undefined {
    const fullName = `${application}/${name}`;
    return this.#allIds().get(fullName) ?? this.#formerIds().get(fullName);
  }

  /** The service's name within its application, and those that it has had. */
  shortNamesOf(id: string): readonly string[] {
    const row = this.#things.get(serviceNamesInView.key(id)) as NameInView | undefined;
    return row === undefined ? [] : [...(row.formerNames ?? []).map(withoutApplication), row.shortName ?? id];
  }

  /** The ids of the application's services, or of all applications'. */
  idsIn(application?: string): readonly string[] {
    const prefix = application === undefined ? "" : `${application}/`;
    return [...this.#allIds()].flatMap(([fullName, id]) => (fullName.startsWith(prefix) ? id : []));
  }

  applicationOf(scope: string): string | undefined {
    const row = this.#things.get(serviceNamesInView.key(scope)) ?? this.#things.get(jobNamesInView.key(scope));
    return (row as NameInView | undefined)?.application;
  }

  /**
   * The id that a short name stands for in this scope. Undefined while the node has not heard of the scope's application: no answer is
   * better than another application's database.
   */
  resolve(scope: string | undefined, name: string): string | undefined {
    if (scope === undefined) return name;
    const application = this.applicationOf(scope);
    if (application === undefined) return undefined;
    const own = this.idOf(application, name);
    if (own !== undefined) return own;
    // When a copy's own db has been removed, the name must not fall to the original's, which has that id.
    const { bound = {}, leavingCopyOf } = (this.#things.get(serviceNamesInView.key(scope)) ?? {}) as Partial<NameInView>;
    if (Object.hasOwn(bound, name)) return bound[name];
    if (leavingCopyOf !== undefined && this.serviceOf(name)?.application === leavingCopyOf) return undefined;
    // A release has its service's name, and a number.
    const [, service = "", number = ""] = /^(.+)(-r\d+)$/.exec(name) ?? [];
    const released = this.idOf(application, service);
    return released === undefined ? name : released + number;
  }

  /** Whether the id, written as a name in this scope, means another service. */
  isShadowed(scope: string | undefined, id: string): boolean {
    return (this.resolve(scope, id) ?? id) !== id;
  }

  /** Each former name within the present application, and within the former one while no other application has that name. */
  #formerIds(): ReadonlyMap<string, string> {
    if (this.#idsByFormerName !== undefined) return this.#idsByFormerName;
    const applications = new Set(Array.from(this.#allIds().keys(), applicationIn));
    const entries = [...this.#allIds().values()].toSorted().flatMap((id) => {
      const { application, formerNames = [] } = this.#things.get(serviceNamesInView.key(id)) as NameInView;
      const within = formerNames.map((former) => `${application}/${withoutApplication(former)}`);
      const whole = formerNames.filter((former) => !applications.has(applicationIn(former)));
      return [...within, ...whole].map((fullName) => [fullName, id] as const);
    });
    this.#idsByFormerName = new Map(entries);
    return this.#idsByFormerName;
  }

  #allIds(): ReadonlyMap<string, string> {
    return (this.#ids ??= new Map(
      [...this.#things.keys()]
        .filter((thing) => serviceNamesInView.owns(thing))
        .map((thing) => {
          const id = thing.slice(serviceNamesInView.key("").length);
          const { application, shortName = id } = this.#things.get(thing) as NameInView;
          return [`${application}/${shortName}`, id];
        }),
    ));
  }
}
