/** What the word after `aether why` means. A prefix such as `node/` says the kind; without one, the word must match one thing only. */
import { agents } from "../../cluster/agent/state.ts";
import { members } from "../../cluster/member/state.ts";
import { ServiceDeclared } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { anyHost, isHttp, wildcardOver } from "../../delivery/routing/plan.ts";
import type { Route } from "../../delivery/routing/spec.ts";
import { routings } from "../../delivery/routing/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import { findMachine } from "../../metal/machine/state.ts";
import { workloadsOf } from "../../network/status/refusals.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { findOwner } from "../../workloads/names/grant.ts";
import { fullNameOfPart, resolveName } from "../../workloads/names/resolve.ts";
import { splitFullName } from "../../workloads/names/names.ts";
import { splitEnding } from "../../workloads/names/words.ts";
import { servicesOfApplication } from "../../workloads/workload/owned.ts";
import { visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { alerts } from "../alert/state.ts";
import { showFinding } from "../finding/list.ts";
import { maySeeThing } from "../finding/visibility.ts";
import { isTenant, type Inquiry } from "./chain.ts";
import { applicationTopic } from "./history.ts";
import { explainRemoval } from "./needs.ts";
import { explainLostRoute } from "./route-rules.ts";

export const subjectKinds = [
  "app",
  "service",
  "workload",
  "instance",
  "node",
  "volume",
  "route",
  "alert",
  "git",
  "machine",
] as const;
export type SubjectKind = (typeof subjectKinds)[number];

export interface Subject {
  readonly kind: SubjectKind;
  /** Of a route: the id of its service, or "" if it has none any more. */
  readonly id: string;
  /** As a person would type it. */
  readonly name: string;
  readonly route?: Route;
}

type Finder = (word: string, inquiry: Inquiry) => readonly Omit<Subject, "kind">[];

const named = (word: string, exists: boolean) => (exists ? [{ id: word, name: word }] : []);

const workMatches: Finder = (word, { world, caller }) =>
  resolveName(world, caller, word, "workload").map(({ id, fullName }) => ({ id, name: fullName }));

const finders: Readonly<Record<SubjectKind, Finder>> = {
  app: (word, { world, caller }) => named(word, servicesOfApplication(world, caller, word).length > 0),
  service: (word, inquiry) => workMatches(word, inquiry).filter(({ id }) => inquiry.world.get(services, id) !== undefined),
  workload: (word, inquiry) =>
    workMatches(word, inquiry).filter(
      ({ id }) => !inquiry.world.get(services, id) && visibleWorkload(inquiry.world, inquiry.caller, id),
    ),
  instance: (word, inquiry) =>
    workMatches(word, inquiry).filter(({ id }) => {
      const { name, ending } = splitEnding(id);
      const owner = findOwner(inquiry.world, name);
      // Only a daemon's instances have names. Any other word with a dot may be a host.
      const isDaemon = workloadsOf(inquiry.world, name).some(({ row }) => row.spec.type === "daemon");
      return (isDaemon ? /^\.[a-z0-9-]+$/ : /^\.\d+$/).test(ending) && owner !== undefined && sees(inquiry.caller, owner.tenant);
    }),
  node: (word, inquiry) =>
    named(word, !isTenant(inquiry) && (inquiry.world.get(agents, word) ?? inquiry.world.get(members, word)) !== undefined),
  volume: (word, { world, caller }) =>
    resolveName(world, caller, word, "volume").flatMap(({ id, fullName }) => {
      const volume = world.get(volumes, id);
      return volume !== undefined && sees(caller, volume.row.tenant) ? { id, name: fullName } : [];
    }),
  route: findRoute,
  alert: (word, inquiry) => {
    const matching = word.includes(":")
      ? [inquiry.world.get(alerts, word) ?? []].flat()
      : inquiry.world.by(alerts, "firing", word);
    return matching
      .filter((alert) => maySeeThing(inquiry.world, inquiry.caller, showFinding(alert).thing))
      .map(({ id }) => ({ id, name: id }));
  },
  git: (word, { world, caller }) => {
    const source = world.get(gitSources, word);
    return named(word, source !== undefined && sees(caller, source.row.spec.tenant));
  },
  machine(word, inquiry) {
    const machine = isTenant(inquiry) ? undefined : findMachine(inquiry.world, word);
    return machine === undefined ? [] : [{ id: machine.id, name: machine.id }];
  },
};

const candidatesShownMax = 10;

export function findSubject(typed: string, inquiry: Inquiry): Subject | Rejection {
  const word = typed.trim();
  const prefix = subjectKinds.find((kind) => word.startsWith(`${kind}/`));
  const find = (kind: SubjectKind, name: string): readonly Subject[] =>
    finders[kind](name, inquiry).map((each) => ({ kind, ...each }));
  const rest = word.slice(word.indexOf("/") + 1);
  // A service that is released in place is also the workload of its id, whatever other applications call theirs.
  const isExact = prefix === "workload" && visibleWorkload(inquiry.world, inquiry.caller, rest) !== undefined;
  if (isExact) return { kind: "workload", id: rest, name: fullNameOfPart(inquiry.world, rest) ?? rest };
  const withPrefix = prefix === undefined ? [] : find(prefix, rest);
  // A machine also goes by the name of its node, so it is meant only where nothing else is.
  const firstKinds = subjectKinds.filter((kind) => kind !== "route" && kind !== "machine");
  const all = withPrefix.length > 0 ? withPrefix : firstKinds.flatMap((kind) => find(kind, word));
  // An application stands for its services, and is what a source of its name brings. Any name with a dot may be a host.
  const application = all.find(({ kind }) => kind === "app");
  const matches = all.filter(({ kind }) => application === undefined || (kind !== "service" && kind !== "git"));
  const [first, second] =
    matches.length === 0 ? [...find("machine", word), ...find("route", word), ...findRemoved(word, inquiry)] : matches;
  if (first === undefined)
    return reject(
      "not_found",
      `there is no application, service, workload, instance, node, volume, route or alert ${word.slice(0, 100)}`,
      "see: aether app list, aether workload list, aether alert list",
    );
  if (second === undefined) return first;
  const choices = matches.slice(0, candidatesShownMax).map(({ kind, name }) => `${kind}/${name}`);
  return reject("invalid", `${word} is ambiguous: it can mean ${choices.join(", ")}`, `name one: aether why ${choices[0]}`);
}

/** An application or service that has no row any more. Its name may have been another tenant's, so a tenant's people get none. */
function findRemoved(word: string, inquiry: Inquiry): readonly Subject[] {
  const { application, name } = splitFullName(word);
  if (isTenant(inquiry) || !/^[a-z][a-z0-9-]*$/.test(name)) return [];
  const declarations = inquiry.history.of(applicationTopic(application ?? name), ServiceDeclared).map(({ event }) => event);
  const own = declarations
    .filter(({ id, shortName = id }) => application === undefined || shortName === name)
    .map(({ id }) => id);
  const id = [...own, ...(application === undefined ? [name] : [])].find((each) => explainRemoval(each, inquiry) !== undefined);
  return id === undefined ? [] : [{ kind: "service", id, name: word }];
}

/** The route that a request for this address takes: HOST, HOST/PATH, a URL, or :PORT for a TCP route. */
function findRoute(word: string, inquiry: Inquiry): ReturnType<Finder> {
  const { world, caller } = inquiry;
  const port = /^:?(\d+)$/.exec(word)?.[1];
  const [, name = "", path = "/"] = /^(?:https?:\/\/)?([^/:?#]+)(?::\d+)?(\/[^?#]*)?/i.exec(word) ?? [];
  const host = name.toLowerCase();
  const routesAt = (index: "host" | "port", key: string) =>
    world
      .by(routings, index, key)
      .flatMap(({ id, row }) => row.routing.routes.map((route) => ({ id, route, tenant: row.routing.tenant })));
  const takes = (key: string, route: Route): boolean =>
    isHttp(route) && route.host === key && (route.path === "/" || `${path}/`.startsWith(`${route.path}/`));
  const lengthOf = ({ route }: { readonly route: Route }): number => (isHttp(route) ? route.path.length : 0);
  // A mistyped name must not be taken for a request to the route of every host.
  const hosts = [host, wildcardOver(host), ...(word.includes("://") ? [anyHost] : [])];
  const [found] =
    port === undefined
      ? hosts.flatMap((key) =>
          routesAt("host", key)
            .filter(({ route }) => takes(key, route))
            .toSorted((a, b) => lengthOf(b) - lengthOf(a)),
        )
      : routesAt("port", port).filter(({ route }) => !isHttp(route) && route.port === Number(port));
  if (found !== undefined) return sees(caller, found.tenant) ? [{ id: found.id, name: word, route: found.route }] : [];
  return host.includes(".") && explainLostRoute(host, inquiry) !== undefined ? [{ id: "", name: host }] : [];
}
