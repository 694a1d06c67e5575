/** What a project at the fake Hetzner finds there before it makes a server: types, images, networks, firewalls. Tests change it as they like. */
import {
  balancerTypeJson,
  firewallJson,
  imageJson,
  locationJson,
  networkJson,
  serverTypeJson,
  soldIn,
  sshKeyJson,
  systemImages,
  type FakeFirewall,
  type FakeGroup,
  type FakeImage,
  type FakeNetwork,
  type FakeRule,
  type FakeServerType,
} from "./catalogue.ts";
import { Refused } from "./orders.ts";

export class FakeProject {
  readonly locations: readonly string[];
  /** By name. */
  readonly types: Map<string, FakeServerType>;
  readonly images: FakeImage[] = [...systemImages];
  /** These are the ones of fixtures/clusters/hetzner.toml. */
  readonly networks: FakeNetwork[] = [{ id: 4711, zones: ["eu-central"], hasWayOut: false }];
  readonly firewalls: FakeFirewall[] = [{ id: 38, ports: ["22", "7000-8000"] }];
  readonly groups: FakeGroup[] = [{ id: 12, servers: [] }];
  readonly sshKeys: string[] = ["operator", "ops"];

  constructor(locations: readonly string[]) {
    this.locations = locations;
    this.types = soldIn(locations);
  }

  /** What there is of such a kind, "images"; null for another kind. Each kind is filtered by its own query. */
  list(kind: string, query: URLSearchParams): readonly object[] | null {
    const name = query.get("name");
    const named = <A extends { readonly name: string }>(all: readonly A[]): readonly A[] =>
      all.filter((one) => name === null || one.name === name);
    if (kind === "locations") return named(this.locations.map((location, at) => locationJson(location, at + 1)));
    if (kind === "server_types") return named([...this.types.values()].map(serverTypeJson));
    if (kind === "load_balancer_types") return named([balancerTypeJson(this.locations)]);
    if (kind === "ssh_keys") return named(this.sshKeys.map(sshKeyJson));
    if (kind !== "images") return null;
    const architecture = query.get("architecture");
    // Deprecated ones only when asked for.
    const isShown = ({ deprecation }: FakeImage) => deprecation === undefined || query.get("include_deprecated") === "true";
    return this.images
      .filter((image) => (name === null || image.name === name) && isShown(image))
      .filter((image) => architecture === null || image.architecture === architecture)
      .map(imageJson);
  }

  setRules(id: number, rules: readonly FakeRule[]): void {
    if (rules.length > 50) throw new Refused(422, "invalid_input", "a firewall has at most 50 rules");
    found(this.firewalls, id, "firewall").rules = rules;
  }

  /** The answer to GET /KIND/ID; null for another kind. */
  read(kind: string, id: number): object | null {
    if (kind === "images") return { image: imageJson(found(this.images, id, "image")) };
    if (kind === "networks") return { network: networkJson(found(this.networks, id, "network")) };
    if (kind === "firewalls") return { firewall: firewallJson(found(this.firewalls, id, "firewall")) };
    return null;
  }
}

export function found<A extends { readonly id: number }>(all: readonly A[], id: number, what: string): A {
  const one = all.find((thing) => thing.id === id);
  if (one === undefined) throw new Refused(404, "not_found", `${what} with ID '${id}' not found`);
  return one;
}
