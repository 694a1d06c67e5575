/**
 * The routes that a browser's session may call, if its person's role and tenant allow them too. A token is easier to steal than a
 * certificate's key. So it gets the page's buttons, and nothing that lets somebody in as a person, reads the cluster's backups, reaches
 * the members' own secrets, or changes what members run and whom they trust.
 */
import { allRoutes, routeGroups } from "@aether/core/internal/api/routes";
import { sendingKinds } from "@aether/core/internal/identity/dashboard-login/protocol";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { RoutePolicy } from "@aether/core/internal/kernel/route";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { ApplyRequest } from "@aether/core/internal/sources/apply/commands";
import { applyRoutes } from "@aether/core/internal/sources/apply/routes";
import { objectText } from "@aether/core/internal/sources/object/object";
import { purposeOf, purposes } from "@aether/core/internal/workloads/secret/names";
import { pathFor, secretRoutes } from "@aether/core/internal/workloads/secret/routes";
import type { Call } from "../../cluster/server/https-server.ts";
import { isOpenTo } from "../../cluster/server/route-policy.ts";
import { scopedRoutes } from "../../cluster/server/scoped-routes.ts";

/** The routes behind the page's buttons: their keys, by their group. */
const buttons: Readonly<Record<string, readonly string[]>> = {
  access: ["exec"],
  // A join token outlives the session. It makes no person, expires, and is listed with its author.
  agentTokens: ["create", "revoke"],
  alerts: ["acknowledge", "silence", "unsilence"],
  applicationBackups: ["create", "restore"],
  applicationCopies: ["create"],
  applications: ["deploy", "scale", "revert", "remove", "expire"],
  artifacts: ["upload", "append", "remove"],
  backups: ["trigger", "push", "plan", "restore"],
  // The log's time goes back only to the members' own clock, whatever the request says.
  cluster: ["repairTime"],
  dashboard: ["revoke"],
  deployments: ["promote", "pause", "resume", "rollback", "complete"],
  // A fleet file, which a session may apply, declares entrances too.
  entrances: ["open"],
  fences: ["request", "confirm", "cancel", "unlock"],
  files: ["plan"],
  generation: ["settle"],
  git: ["suspend", "resume", "approve", "sync", "patch", "propose"],
  imageTokens: ["revoke"],
  logins: ["revoke"],
  machines: ["approve"],
  migrations: ["start"],
  nodes: ["drain", "undrain", "retry"],
  operations: ["approve", "pause", "resume", "cancel"],
  operators: ["revoke"],
  plans: ["make", "apply"],
  power: ["set"],
  proposals: ["approve", "reject"],
  // The person brings the host's login, so the session gains only a join token by it.
  provisionings: ["hostKey", "start", "cancel"],
  receivers: ["resume", "test"],
  routings: ["beginMaintenance", "endMaintenance"],
  secrets: ["set", "remove"],
  stakes: ["preview"],
  stops: ["stop", "start", "restart"].flatMap((verb) => [`${verb}Application`, `${verb}Service`, `${verb}Instance`]),
  standbys: ["switchOver"],
  tls: ["renew"],
  vmBackups: ["create", "drill", "restore"],
  vmSnapshots: ["take", "remove", "revert", "clone"],
  volumeBackups: ["request", "cancel"],
  volumeMigrations: ["start"],
  workloads: [
    "declare",
    "start",
    "stop",
    "restart",
    "recover",
    "remove",
    "move",
    "growVolume",
    "promoteVolume",
    "deleteVolume",
    "chooseVolumeNode",
    "resyncVolumeCopy",
  ],
};

/** Of a viewer's websockets only logs are allowed: the others carry commands or further connections. */
const isViewersRead = ({ method, path, roles, raw }: (typeof allRoutes)[number]): boolean =>
  method === "GET" && path.startsWith("/v1/") && roles.includes("viewer") && (raw !== "websocket" || path.endsWith("/logs"));

const openRoutes = [
  ...allRoutes.filter(isViewersRead),
  ...routeGroups.flatMap(({ name, routes }) => (buttons[name] ?? []).flatMap((key) => routes[key] ?? [])),
];

export const sessionRoutes: ReadonlySet<RoutePolicy> = new Set(openRoutes);

/**
 * A viewer's session gives no command, not even one that its role allows, such as withdrawing a proposal. Its link may bear an operator's
 * name, for a screen on a wall.
 */
const viewerSessionRoutes: ReadonlySet<RoutePolicy> = new Set(openRoutes.filter((route) => route.command === undefined));

export const sessionRoutesOf = ({ role }: Identity): ReadonlySet<RoutePolicy> =>
  role === "viewer" ? viewerSessionRoutes : sessionRoutes;

/** What a session of this person may call, as "METHOD PATH". */
export const listRoutes = (person: Identity, isScoped = false): string[] =>
  [...sessionRoutesOf(person)]
    .filter((route) => isOpenTo(route, person.role, tenantOf(person)) && (!isScoped || scopedRoutes.has(route)))
    .map(({ method, path }) => `${method} ${path}`);

/** Refuses those requests of `sessionRoutes` that would send, replace or remove a secret that members use themselves. */
export function validateSessionRequest(
  { route, caller }: Pick<Call, "route" | "caller">,
  { params, payload }: { readonly params: unknown; readonly payload: unknown },
): Rejection | null {
  if (route === applyRoutes.routes.apply) {
    const { objects, owner, prune } = payload as ApplyRequest;
    const sending = objects.find(({ kind }) => sendingKinds.some((each) => each === kind));
    if (sending !== undefined) return refuseSession(`declare ${objectText(sending)}, which can send the members' secrets`);
    // An owner may have objects of those kinds, and the request does not name what it prunes.
    return prune === true && owner !== undefined ? refuseSession("prune an owner's objects") : null;
  }
  if (route !== secretRoutes.routes.set && route !== secretRoutes.routes.remove) return null;
  const purpose = purposeOf(pathFor(caller, (params as { readonly name: string }).name));
  return purpose === undefined ? null : refuseSession(`change a secret that is kept for ${purposes[purpose].receiver}`);
}

export const refuseSession = (act: string): Rejection =>
  reject("forbidden", `a session of the dashboard may not ${act}`, "use the command line");
