/**
 * The names that services have within their applications, as members have broadcast them. A *scope* is the id of the service or job that
 * an asking task belongs to. It is undefined for a task outside applications.
 */
import { serviceOfWorkload } from "@aether/core/internal/delivery/discovery/naming";
import { jobNamesInView, serviceNamesInView, type NameInView } from "@aether/core/internal/workloads/names/view-key";
import { withoutApplication } from "@aether/core/internal/workloads/names/words";

export const isNameThing = (thing: string): boolean => serviceNamesInView.owns(thing) || jobNamesInView.owns(thing);

const applicationIn = (fullName: string): string => fullName.slice(0, fullName.indexOf("/"));

export class ApplicationNames {
  readonly #things: ReadonlyMap<string, unknown>;
  /** The id of each "APPLICATION/NAME". It is built on first use. */
  #ids: ReadonlyMap<string, string> | undefined;
  #idsByFormerName: ReadonlyMap<string, string> | undefined;
  #blueprintsByApplication: ReadonlyMap<string, string> | undefined;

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
   * better than another application's database. Also undefined where the name would lead to another copy of the same blueprint.
   */
  resolve(scope: string | undefined, name: string): string | undefined {
    const id = this.#findId(scope, name);
    return id === undefined || this.#isOfOtherCopy(scope, id) ? undefined : id;
  }

  /** Whether the id, written as a name in this scope, means another service or none. Then only its full name leads to it. */
  isShadowed(scope: string | undefined, id: string): boolean {
    const meantId = this.#findId(scope, id);
    return (meantId !== undefined && meantId !== id) || this.#isOfOtherCopy(scope, id);
  }

  #findId(scope: string | undefined, name: string): string | undefined {
    if (scope === undefined) return name;
    const application = this.applicationOf(scope);
    if (application === undefined) return undefined;
    const own = this.idOf(application, name);
    if (own !== undefined) return own;
    const { bound = {} } = (this.#things.get(serviceNamesInView.key(scope)) ?? {}) as Partial<NameInView>;
    if (Object.hasOwn(bound, name)) return bound[name];
    // A release has its service's name, and a number.
    const [, service = "", number = ""] = /^(.+)(-r\d+)$/.exec(name) ?? [];
    const released = this.idOf(application, service);
    return released === undefined ? name : released + number;
  }

  /** `id` is that of a service or of one of its releases. */
  #isOfOtherCopy(scope: string | undefined, id: string): boolean {
    const asking = scope === undefined ? undefined : this.applicationOf(scope);
    const owner = (this.serviceOf(id) ?? this.serviceOf(serviceOfWorkload(id)))?.application;
    if (asking === undefined || owner === undefined || owner === asking) return false;
    return this.#blueprints().get(asking) === this.#blueprints().get(owner);
  }

  /** For each application, the present name of its original, or its own name if it is no copy. */
  #blueprints(): ReadonlyMap<string, string> {
    if (this.#blueprintsByApplication !== undefined) return this.#blueprintsByApplication;
    const rows = Array.from(this.#allIds().values(), (id) => this.#things.get(serviceNamesInView.key(id)) as NameInView);
    // A copy names its original as that was called at the copy's last deployment.
    const presentNames = new Map([
      ...rows.flatMap(({ application, formerNames = [] }) =>
        formerNames.map((former) => [applicationIn(former), application] as const),
      ),
      ...rows.map(({ application }) => [application, application] as const),
    ]);
    const blueprints = new Map<string, string>();
    for (const [application, own] of Map.groupBy(rows, (row) => row.application)) {
      const original = own.find(({ copyOf }) => copyOf !== undefined)?.copyOf ?? application;
      blueprints.set(application, presentNames.get(original) ?? original);
    }
    this.#blueprintsByApplication = blueprints;
    return blueprints;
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
