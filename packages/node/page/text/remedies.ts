/** Reads a remedy's command, to find the request or the page that does the same. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { argumentsOf } from "@aether/core/internal/kernel/remedy";
import { placeOfThing, type Place } from "./place.ts";

export interface OfferedRemedy {
  readonly when: string;
  readonly command: string;
  readonly cost?: { readonly text: string } | null;
}

export interface Call {
  /** The first argument as people write it, and its id. */
  readonly name: string;
  readonly id: string;
  readonly second: string;
  /** A switch has the value "". */
  readonly flags: ReadonlyMap<string, string>;
}

/** A button is offered only if it understands every flag. Otherwise it would do something else than the command beside it. */
export interface Understood {
  readonly flags?: readonly string[];
}

/** A command that is one request, and has no plan. With `--reason` the person is asked for one. */
export interface PlainRequest extends Understood {
  readonly label: string;
  readonly method?: string;
  readonly path: (call: Call) => string;
  readonly body?: (call: Call) => object;
}

const byId = (label: string, path: (id: string) => string): PlainRequest => ({ label, path: ({ id }) => path(id) });
const { stops, workloads } = apiPaths;

export const plainRequests: Readonly<Record<string, PlainRequest>> = {
  "alert receiver resume": byId("Resume", apiPaths.receivers.resume),
  "alert receiver test": byId("Send a test", apiPaths.receivers.test),
  "app start": {
    label: "Start again",
    path: ({ id, name }) => (name.includes("/") ? stops.startService(id) : stops.startApplication(id)),
  },
  "fence cancel": { ...byId("Cancel the fence", apiPaths.fences.cancel), flags: ["reason"] },
  "fence confirm": { ...byId("Confirm that it is off", apiPaths.fences.confirm), flags: ["reason"] },
  "git resume": byId("Resume", apiPaths.git.resume),
  "ingress maintenance off": { ...byId("End the maintenance", apiPaths.routings.endMaintenance), method: "DELETE" },
  "ingress tls renew": byId("Renew", apiPaths.tls.renew),
  "node power": { ...byId("Switch the power", apiPaths.power.set), body: ({ second }) => ({ action: second }) },
  "node undrain": byId("Put back on duty", apiPaths.nodes.undrain),
  "operation cancel": byId("Cancel the operation", apiPaths.operations.cancel),
  "workload recover": byId("Bring it back", workloads.recover),
  "workload start": byId("Start again", (id) => (id.includes(".") ? stops.startInstance(id) : workloads.start(id))),
};

interface Page extends Understood {
  readonly place: (call: Call) => Partial<Place>;
}

const one = (view: string, ...flags: string[]): Page => ({ place: ({ id }) => ({ view, id }), flags });
const list = (view: string): Page => ({ place: () => ({ view }) });

/** Commands that only show something, and those whose form is on the page of their subject. */
export const pages: Readonly<Record<string, Page>> = {
  "app status": { place: ({ id }) => placeOfThing(`${id.includes(".") ? "deployment" : "app-service"}/${id}`) },
  "artifact list": list("artifacts"),
  "cluster status": list("nodes"),
  "fence show": one("nodes"),
  "git approve": one("git"),
  "git status": one("git"),
  "ingress list": list("routes"),
  "ingress tls list": list("routes"),
  "machine show": one("machines"),
  "node show": one("nodes"),
  "node top": one("nodes"),
  "operation approve": one("operations"),
  "operation resume": one("operations", "retry"),
  "operation show": one("operations"),
  "operator list": list("people"),
  "secret set": one("secrets"),
  "site show": one("sites"),
  "volume grow": one("volumes", "size"),
  "volume job list": one("volumes"),
  "volume list": list("volumes"),
  "volume show": one("volumes"),
  "workload show": one("workloads"),
  "workload top": { place: ({ flags }) => ({ view: "nodes", id: flags.get("node") ?? "" }), flags: ["node", "sort"] },
  why: {
    place: ({ name }) =>
      placeOfThing(
        /^(?:workload|node|volume|machine|alert)\//.test(name)
          ? name
          : `application/${name.replace(/^(?:app|service)\//, "").split("/")[0]}`,
      ),
  },
};

/** Undefined if the table lacks the command or one of its flags, or if the person has yet to fill in an argument. */
export function findIn<Entry extends Understood>(
  table: Readonly<Record<string, Entry>>,
  command: string,
): { readonly entry: Entry; readonly call: Call } | undefined {
  const [path, entry] = Object.entries(table).find(([words]) => `${command} `.startsWith(`aether ${words} `)) ?? [];
  if (path === undefined || entry === undefined) return undefined;
  const words = argumentsOf(command).slice(1 + path.split(" ").length);
  const isFlag = (word = ""): boolean => word.startsWith("--");
  const given = words.flatMap((word, at) => (isFlag(word) ? [[word.slice(2), words[at + 1] ?? ""] as const] : []));
  const flags = new Map(given.map(([flag, value]) => [flag, isFlag(value) ? "" : value]));
  const [name = "", second = "", third] = words.filter((word, at) => !isFlag(word) && !isFlag(words[at - 1]));
  const knowsFlags = flags.size === given.length && given.every(([flag]) => entry.flags?.includes(flag));
  if (!knowsFlags || third !== undefined || /^[A-Z]+$/.test(name)) return undefined;
  return { entry, call: { name, id: name, second, flags } };
}
