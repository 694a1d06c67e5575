/** Names as words of a command line, and of the commands that hints suggest. The command line loads this file, so it imports nothing. */

/** What a word stands for. `workload`: also a service, job, release, instance or deployment. `app`: the same, or an application. */
export const nameKinds = ["workload", "app", "volume"] as const;
export type NameKind = (typeof nameKinds)[number];

/** The nouns whose ids begin with the id of a service or job. */
export const nounsByKind = {
  workload: [
    "access",
    "app-service",
    "auction",
    "deployment",
    "endpoint",
    "password-change",
    "placement",
    "routing",
    "vm-snapshot",
    "workload",
  ],
  volume: ["database", "volume", "volume-backup", "volume-job"],
};

/** So many fit the line of an HTTP request. */
export const namesPerRequestMax = 50;

/** `fullName` is the id for what belongs to no application. */
export interface NameMatch {
  readonly id: string;
  readonly fullName: string;
}

/** "shop/db" and ".0.data". */
export function splitEnding(word: string): { readonly name: string; readonly ending: string } {
  const dot = word.indexOf(".");
  return dot < 0 ? { name: word, ending: "" } : { name: word.slice(0, dot), ending: word.slice(dot) };
}

/** "shop/web" of the release "shop/web-r3", for where people mean the service. A name outside an application is never a release's. */
export const withoutRelease = (fullName: string): string => fullName.replace(/^(.+\/.+)-r\d+$/, "$1");

/** "release 2 of web" for the deployment "web.2", which is also how an instance is written. Only commands take that form. */
export function releaseTitle(deployment: string): string {
  const { name, ending } = splitEnding(deployment);
  return `release ${ending.slice(1)} of ${name}`;
}

/** "db.0" of "shop/db.0". */
export const withoutApplication = (fullName: string): string => fullName.slice(fullName.indexOf("/") + 1);

/** The word for the thing with this id, given what the id matches as a name. */
export function chooseTypable(id: string, matches: readonly NameMatch[]): string {
  const own = matches.find((match) => match.id === id);
  if (own === undefined) return id;
  return matches.length === 1 && withoutApplication(own.fullName) === id ? id : own.fullName;
}

/** The commands whose first argument is a name. cli/src/names.test.ts compares this with the table of commands. */
const commandsByKind: Readonly<Record<NameKind, string>> = {
  workload: [
    "logs|exec|shell|forward|database password|network (?:check|refusal list)|service show|volume (?:job )?list",
    "workload (?:(?:snapshot|backup) [a-z]+|auction show|(?!import|network|cp|browse|list|rebalance|snapshot|backup|auction)[a-z]+)",
  ].join("|"),
  app: [
    "import data|ingress maintenance o(?:n|ff)|app deployment show|app (?:backup|snapshot) [a-z]+|app (?!deployment|access|backup|snapshot)[a-z]+",
    "deploy (?:status|promote|rollback|complete)|rollback|scale",
  ].join("|"),
  volume:
    "site replicate|database show|volume (?:job cancel|(?:backup|snapshot) [a-z]+|(?!create|list|job|backup|snapshot)[a-z]+)",
};

const beforeNames: readonly (readonly [NameKind, RegExp])[] = [
  ...nameKinds.map((kind) => [kind, new RegExp(`\\baether (?:${commandsByKind[kind]}) $`)] as const),
  ["volume", /--confirm-volume (?:\S+,)?$/],
];

/** What a name stands for that follows this beginning of a command, such as "aether volume show ". Undefined if no name follows. */
export const kindOfNextWord = (beginning: string): NameKind | undefined =>
  beforeNames.find(([, pattern]) => pattern.test(beginning))?.[0];

interface FullyNamed {
  readonly fullName?: string | undefined;
}

/** The one name of a volume, or of a job on one, in an answer. */
export const shownVolumeName = ({ id, fullName }: FullyNamed & { readonly id: string }): string => fullName ?? id;

/** The name of something that a plan mentions by its id. */
export const nameInPlan = (
  { names = {} }: { readonly names?: Readonly<Record<string, string>> | undefined },
  id: string,
): string => (Object.hasOwn(names, id) ? names[id]! : id);

/** "release 2 of web, release 5 of api", for a line of a plan that names their application already. */
export const formatReleases = (plan: Parameters<typeof nameInPlan>[0], deployments: readonly string[]): string =>
  deployments.map((id) => releaseTitle(withoutApplication(nameInPlan(plan, id)))).join(", ");

/** The name of the service or workload with this id, from the full name of its deployment or instance. */
export const ownerName = (id: string, { fullName }: FullyNamed): string =>
  fullName === undefined ? id : splitEnding(fullName).name;

/** The name of a workload's instance, given its id: "shop/db.0" for "db.0". */
export const instanceName = ({ fullName }: FullyNamed, id: string): string =>
  fullName === undefined ? id : fullName + splitEnding(id).ending;

/** A thing's id, or its full name if people wrote another name than the id. */
export const shownName = (id: string, fullName: string | undefined): string =>
  fullName === undefined || withoutApplication(fullName) === id ? id : fullName;

/** The same for the rows of a table, in which a name that several applications have is written in full too. */
export function nameCell<Row extends FullyNamed>(rows: readonly Row[], idOf: (row: Row) => string): (row: Row) => string {
  const nameOf = (fullName: string): string => splitEnding(withoutApplication(fullName)).name.replace(/-r\d+$/, "");
  const fullNames = rows.flatMap(({ fullName }) => fullName ?? []);
  const isShared = (same: readonly string[]): boolean => new Set(same.map((fullName) => fullName.split("/", 1)[0])).size > 1;
  const shared = new Set([...Map.groupBy(fullNames, nameOf)].flatMap(([name, same]) => (isShared(same) ? name : [])));
  return (row) =>
    row.fullName !== undefined && shared.has(nameOf(row.fullName)) ? row.fullName : shownName(idOf(row), row.fullName);
}

/** Of a service or job in an answer: its name in the blueprint, for places that show the application already. */
export const nameInApplication = ({ name, fullName = name }: FullyNamed & { readonly name: string }): string =>
  withoutApplication(fullName);

/** `findName` gives nothing for a word that is no id. An id within a path or a longer name stays. */
export function replaceIds(text: string, findName: (word: string) => string | undefined): string {
  return text.replaceAll(/[\w./@=-]+/g, (word) => {
    const id = word.endsWith(".") ? word.slice(0, -1) : word;
    return (findName(id) ?? id) + word.slice(id.length);
  });
}
