/**
 * Traefik's own settings: https://doc.traefik.io/traefik/reference/install-configuration/configuration-options/
 *
 * Traefik takes them from one source alone: a file if it finds one, or else its flags if it has any, or else its variables. A setting that is
 * not listed here may guard a host, so it is an obstacle.
 */
import { posix } from "node:path";
import { parse as parseToml } from "smol-toml";
import { parse as parseYaml } from "yaml";
import { textAt } from "../../read/tree.ts";
import { Obstacle } from "./claim.ts";
import { isAnyAddress, type Pair, type ProxyContainer, type ProxyFile } from "./proxy-container.ts";
import {
  childrenAt,
  knownPaths,
  requireKnown,
  sectionAt,
  switchAt,
  treeOfDocument,
  treeOfPairs,
  valueAt,
  type Setting,
} from "./traefik-setting.ts";

export interface EntryPoint {
  readonly name: string;
  readonly setting: Setting | undefined;
  /** The host's ports at which it is meant for everybody. */
  readonly publicPorts: readonly number[];
  /** It has the routers that name no entry point. */
  readonly isDefault: boolean;
}

export interface Provider {
  /** It reads `deploy.labels` in place of `labels`. */
  readonly isSwarm: boolean;
  readonly exposesByDefault: boolean;
  readonly constraints: string;
  readonly hasDefaultRule: boolean;
}

export interface TraefikProxy {
  readonly name: string;
  readonly entryPoints: readonly EntryPoint[];
  readonly providers: readonly Provider[];
  /** The dynamic configuration of the file provider. */
  readonly files: readonly Setting[];
  readonly hasRulesOfVersion2: boolean;
}

const officialImage =
  /^(?:(?:(?:docker\.io|mirror\.gcr\.io|public\.ecr\.aws\/docker)\/)?library\/|docker\.io\/|(?:docker\.io\/|ghcr\.io\/)?traefik\/)?traefik(?:[:@]|$)/;

const known = knownPaths(
  "accesslog* log* metrics* tracing* ping* api* pilot* global* configfile core.defaultrulesyntax hostresolver*",
  "certificatesresolvers* ocsp* spiffe* serverstransport* tcpserverstransport*",
  // A plugin acts only as a middleware or a provider, and an entry point is checked when a router uses it.
  "experimental* entrypoints*",
  "providers providers.providersthrottleduration providers.file providers.file.(?:filename|directory|watch|debugloggeneratedtemplate)",
  "providers.(?:docker|swarm) providers.(?:docker|swarm).(?:exposedbydefault|constraints|defaultrule|swarmmode|network|usebindportip)",
  "providers.(?:docker|swarm).(?:endpoint|username|password|tls|httpclienttimeout|watch|(?:swarmmode)?refreshseconds|allowemptyservices)*",
  // Traefik ignores these in its static file, which may hold anchors, or serve as the dynamic file too.
  "http* tcp* udp* tls* x-[\\w-]+*",
);

export const knownOfEntryPoint = knownPaths(
  "address asdefault allowacmebypass reuseport forwardedheaders* proxyprotocol* transport* observability* http2* http3* udp*",
  "http http.middlewares http.redirections* http.tls http.tls.(?:certresolver|options) http.tls.domains*",
  "http.(?:encodequerysemicolons|maxheaderbytes|sanitizepath|underscoreheadersstrategy) http.encodedcharacters*",
);

/** An entry point with another name, such as `internal`, is often not meant for everybody. */
export const publicName = /^(?:[\w-]+[_-])?(?:web|http|https|web-?secure|secure)$/i;

export function readTraefikProxy(container: ProxyContainer): TraefikProxy {
  container.requireStock(officialImage);
  const settings = readStaticSettings(container);
  requireKnown(settings, known);
  // A variable that is a secret has only its reference here. In any other setting that reference closes the host by itself.
  const secret = ["file.directory", "docker.constraints", "swarm.constraints"].find((path) =>
    valueAt(settings, `providers.${path}`)?.includes("${secrets:"),
  );
  if (secret !== undefined) throw new Obstacle(`providers.${secret} of ${container.name} uses a secret`, "write its value out");
  const isVersion2 = /:v?2(?:[.@]|$)/.test(textAt(container.service, "image") ?? "");
  return {
    name: container.name,
    entryPoints: listEntryPoints(settings, container),
    providers: listProviders(settings),
    files: readDynamicFiles(sectionAt(settings, "providers.file"), container),
    hasRulesOfVersion2: isVersion2 || valueAt(settings, "core.defaultrulesyntax") === "v2",
  };
}

function readStaticSettings(container: ProxyContainer): Setting {
  const flags = container.readFlags(/^traefik$/);
  const variables = new Map(container.variables);
  const named = flags.findLast(([name]) => name === "configFile" || name === "configfile")?.[1];
  if (named) return parseFile(container.requireFile(named), container);
  const folders = ["/etc/traefik", variables.get("XDG_CONFIG_HOME") ?? "", `${variables.get("HOME") ?? "/root"}/.config`, "."];
  const usual = folders.flatMap((folder) => ["toml", "yaml", "yml"].map((ending) => `${folder}/traefik.${ending}`));
  for (const path of usual) {
    const file = container.readFile(path);
    if (file !== undefined) return parseFile(file, container);
  }
  if (flags.length > 0) return treeOfPairs(joinMiddlewares(flags));
  // Traefik ignores a variable that does not begin with one of its sections, and the other sections guard nothing.
  const own = [...variables].filter(([name]) => /^TRAEFIK_(?:ENTRYPOINTS|PROVIDERS|CORE)/.test(name));
  return treeOfPairs(own.map(([name, value]) => [name.toLowerCase().split("_").slice(1).join("."), value]));
}

/** A repeated flag adds to a list, and replaces any other value. */
const joinMiddlewares = (flags: readonly Pair[]): readonly Pair[] =>
  flags.map(([name, value]) => {
    if (!/\.middlewares$/i.test(name)) return [name, value];
    const same = flags.filter(([other]) => other.toLowerCase() === name.toLowerCase());
    return [name, same.map(([, each]) => each).join(",")];
  });

function parseFile({ path, text }: ProxyFile, { name }: ProxyContainer): Setting {
  const isToml = posix.extname(path).toLowerCase() === ".toml";
  try {
    return treeOfDocument(isToml ? parseToml(text) : parseYaml(text, { merge: true, logLevel: "error" }));
  } catch {
    // The parser's message would quote the file, which may hold passwords.
    throw new Obstacle(`${path} of ${name} is no valid ${isToml ? "TOML" : "YAML"}`, "correct it");
  }
}

function listEntryPoints(settings: Setting, container: ProxyContainer): readonly EntryPoint[] {
  const written = childrenAt(settings, "entrypoints");
  if (written.length === 0)
    return [{ name: "http", setting: undefined, publicPorts: container.listPublicPorts(80), isDefault: true }];
  const defaults = written.filter((setting) => switchAt(setting, "asdefault") === true);
  return written.map((setting) => {
    const { name } = setting;
    const [, address, port] = /^(.*):(\d+)(?:\/tcp)?$/i.exec(valueAt(setting, "address") ?? "") ?? [];
    const published = address !== undefined && isAnyAddress(address) ? container.listPublicPorts(Number(port)) : [];
    return {
      name,
      setting,
      // A firewall may close any other port, whereas a route is on these two.
      publicPorts: published.filter((each) => each === 80 || each === 443 || publicName.test(name)),
      isDefault: name !== "traefik" && (defaults.length === 0 || defaults.includes(setting)),
    };
  });
}

const listProviders = (settings: Setting): readonly Provider[] =>
  ["docker", "swarm"].flatMap((name) => {
    const provider = sectionAt(settings, `providers.${name}`);
    if (provider === undefined) return [];
    return {
      isSwarm: name === "swarm" || switchAt(provider, "swarmmode") === true,
      exposesByDefault: switchAt(provider, "exposedbydefault") ?? true,
      constraints: valueAt(provider, "constraints") ?? "",
      hasDefaultRule: valueAt(provider, "defaultrule") !== undefined,
    };
  });

function readDynamicFiles(provider: Setting | undefined, container: ProxyContainer): readonly Setting[] {
  const folder = valueAt(provider, "directory");
  const single = valueAt(provider, "filename");
  const inFolder = folder ? container.listFiles(folder).filter((path) => /\.(?:toml|ya?ml)$/i.test(path)) : undefined;
  return (inFolder ?? (single ? [single] : [])).map((path) => {
    const file = container.requireFile(path);
    if (file.text.includes("{{"))
      throw new Obstacle(`${path} of ${container.name} is a template, which may guard it`, "write its values out");
    return parseFile(file, container);
  });
}
