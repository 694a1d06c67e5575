/** Which services know each other's names, which wait for which, and which are jobs. */
import { entriesOf, isTrue, scalarText, textsOf } from "../read/tree.ts";
import type { Conversion } from "./conversion.ts";
import { hostNamesOf } from "./names.ts";
import { mentionsHost } from "./mentions.ts";
import { networksOf } from "./networks.ts";

const conditions = ["service_started", "service_healthy", "service_completed_successfully"];

/** All names are those of the Compose file. */
export class Dependencies {
  /** Services that others wait for to end, each after those that it waits for. */
  readonly jobs: readonly string[];
  readonly #conversion: Conversion;
  readonly #mentions: ReadonlyMap<string, string>;
  readonly #direct = new Map<string, readonly string[]>();

  /** `mentions`: see `readMentions`. */
  constructor(conversion: Conversion, mentions: ReadonlyMap<string, string>) {
    this.#conversion = conversion;
    this.#mentions = mentions;
    const jobs = new Set<string>();
    for (const [name, service] of conversion.project.services) {
      const take = conversion.open(service, "service");
      const links = textsOf(take("links")).map((link) => link.split(":"));
      const named = [...entriesOf(take("depends_on"))].flatMap(([other, entry]) => {
        const field = conversion.open(entry, "depends_on");
        const condition = scalarText(field("condition"));
        const isRequired = isTrue(field("required"), true);
        if (!conversion.project.services.has(other)) {
          if (isRequired)
            conversion.note(
              "refused",
              entry.place,
              `${name} depends on ${other}, which is not there`,
              "add it, or choose its --profile",
            );
          return [];
        }
        // Compose refuses it. Here it is only a warning, since the strictest condition is safe.
        if (condition !== undefined && !conditions.includes(condition))
          conversion.note(
            "changed",
            entry.place,
            `${entry.place.key}.condition is not known, and counts as service_healthy`,
            `write one of: ${conditions.join(", ")}`,
          );
        if (condition === "service_completed_successfully") jobs.add(other);
        return other;
      });
      this.#direct.set(name, [
        ...new Set([...named, ...links.flatMap(([other = ""]) => (conversion.project.services.has(other) ? other : []))]),
      ]);
    }
    for (const [name, { place }] of conversion.project.services)
      if (this.#allBefore(name).has(name))
        conversion.note("refused", place, `${name} depends on itself, or on what depends on it`, "end the circle");
    this.jobs = [...jobs].toSorted((a, b) => this.#allBefore(a).size - this.#allBefore(b).size);
  }

  /** The services that wait for this job. */
  waitingFor(job: string): readonly string[] {
    return [...this.#direct.keys()].filter((name) => !this.jobs.includes(name) && this.#allBefore(name).has(job));
  }

  /** `reachable`: the services that others can use. */
  linksOf(name: string, reachable: readonly string[]): { readonly uses: readonly string[]; readonly waitFor: readonly string[] } {
    const isEnforcing = this.#conversion.network?.isEnforcing;
    const awaited = this.#direct.get(name) ?? [];
    // `uses` would open a way that Compose keeps closed.
    const direct = awaited.filter((other) => isEnforcing === false || this.#shareNetwork(name, other));
    // The private network tells of each service whether it is ready, also of one without a port.
    const waitFor = awaited.filter((other) => reachable.includes(other) || (isEnforcing === true && !this.jobs.includes(other)));
    // A job holds back all that use a service which waits for it. So the job, and what it needs, may use only what it needs.
    const limits = this.jobs.map((job) => this.#neededBy(job)).filter((needed) => needed.has(name));
    // A change of `uses` replaces the instances, so it has only what the service itself names. It finds all others as their peer.
    const uses = reachable.filter((other) => {
      if (other === name) return this.#names(name, name);
      const isNamed = this.#names(name, other) && this.#shareNetwork(name, other);
      return direct.includes(other) || (isNamed && limits.every((needed) => needed.has(other)));
    });
    const { services } = this.#conversion.project;
    for (const [other, { place }] of services) {
      const isWanted = other !== name && (awaited.includes(other) || this.#names(name, other));
      if (isWanted && !reachable.includes(other) && !waitFor.includes(other) && !this.jobs.includes(other))
        this.#conversion.note(
          "changed",
          place,
          `${other} declares no port, so nobody waits for it, and only the private network lets others reach it`,
          "name its ports in expose",
        );
    }
    return { uses, waitFor };
  }

  /** Whether the texts of `user` have a name of `other`. */
  #names(user: string, other: string): boolean {
    return hostNamesOf(this.#conversion.project, other).some((host) => mentionsHost(host, this.#mentions.get(user) ?? ""));
  }

  #allBefore(name: string): ReadonlySet<string> {
    const found = new Set(this.#direct.get(name));
    for (const one of found) for (const next of this.#direct.get(one) ?? []) found.add(next);
    return found;
  }

  /** The job itself, and what it depends on or names, unless that waits for the job. */
  #neededBy(job: string): ReadonlySet<string> {
    const named = [...this.#direct.keys()].filter((other) => this.#names(job, other) && !this.#allBefore(other).has(job));
    return new Set([job, ...named].flatMap((one) => [one, ...this.#allBefore(one)]));
  }

  #shareNetwork(a: string, b: string): boolean {
    const { project } = this.#conversion;
    return networksOf(project, a).some((network) => networksOf(project, b).includes(network));
  }
}
