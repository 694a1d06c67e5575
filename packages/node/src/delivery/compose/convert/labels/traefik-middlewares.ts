/** What the middlewares of a router do. One that is not listed here may ask for a login, so it is an obstacle. */
import { LoginObstacle, Obstacle, pathOf, unknownSetting } from "./claim.ts";
import { areAlike, knownPaths, listAt, requireKnown, sectionAt, switchAt, valueAt, type Setting } from "./traefik-setting.ts";

export interface Effects {
  /** Plain HTTP is redirected to HTTPS. */
  redirects: boolean;
  stripped: readonly string[];
  allow?: readonly string[];
}

/** All definitions of each middleware, by NAME@PROVIDER. */
export type Middlewares = ReadonlyMap<string, readonly Setting[]>;

const known = knownPaths(
  "chain.middlewares redirectscheme.(?:scheme|permanent|port) stripprefix.(?:prefixes|forceslash) ip(?:allow|white)list.sourcerange",
  // A route does without the following, and opens nothing by that.
  "compress* buffering* retry* contenttype*",
  "headers.(?:customresponseheaders|accesscontrol\\w+|addvaryheader|hostsproxyheaders|sts\\w+|forcestsheader|isdevelopment)*",
  "headers.(?:framedeny|customframeoptionsvalue|contenttypenosniff|browserxssfilter|custombrowserxssvalue|publickey)",
  "headers.(?:contentsecurity|referrer|permissions|feature)policy(?:reportonly)? headers.ssl(?:(?:temporary)?redirect|host|proxyheaders)*",
  // Any other header of a request may tell the service who the visitor is.
  "headers.customrequestheaders.(?:x-forwarded-(?:proto|scheme|ssl|host|port|prefix)|x-script-name|connection|upgrade)",
);
/** A chain may name itself. */
const middlewaresMax = 64;

export const qualify = (name: string, provider: string): string =>
  (name.includes("@") ? name : `${name}@${provider}`).replace(/@swarm$/, "@docker");

/** `names` are qualified. */
export function readMiddlewares(names: readonly string[], defined: Middlewares): Effects {
  const effects: Effects = { redirects: false, stripped: [] };
  const all = [...names];
  for (const name of all) {
    const definitions = defined.get(name) ?? [];
    const [middleware] = definitions;
    if (middleware === undefined)
      throw new Obstacle(`the middleware ${name} may guard it, and is not among those that the project gives to Traefik`);
    const [kind, second] = middleware.children;
    const isOn = kind !== undefined && sectionAt(middleware, kind.name) !== undefined;
    if (!isOn || second !== undefined || !areAlike(definitions) || all.length > middlewaresMax)
      throw unknownSetting(middleware.key);
    if (kind.name.toLowerCase() === "basicauth") throw new LoginObstacle(`the login of ${kind.key} is not carried over`);
    requireKnown(middleware, known);
    all.push(...listAt(middleware, "chain.middlewares").map((link) => qualify(link, name.split("@")[1] ?? "")));
    addEffect(effects, kind);
  }
  return effects;
}

function addEffect(effects: Effects, kind: Setting): void {
  const name = kind.name.toLowerCase();
  if (name === "redirectscheme") {
    // Any other redirect would also turn the visitors of HTTPS away.
    if (valueAt(kind, "scheme") !== "https" || (valueAt(kind, "port") ?? "443") !== "443") throw unknownSetting(kind.key);
    effects.redirects = true;
  } else if (name === "headers") {
    effects.redirects ||= ["sslredirect", "ssltemporaryredirect"].some((field) => switchAt(kind, field) === true);
  } else if (name === "stripprefix") {
    effects.stripped = [...effects.stripped, ...listAt(kind, "prefixes").map(pathOf)];
  } else if (name === "ipallowlist" || name === "ipwhitelist") {
    const allow = listAt(kind, "sourcerange");
    // A visitor must be on both lists, and a route has one.
    if (effects.allow !== undefined && String(effects.allow) !== String(allow)) throw unknownSetting(kind.key);
    effects.allow = allow;
  }
}
