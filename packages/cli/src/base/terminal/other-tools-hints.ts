/** Hints for what kubectl, Docker, Compose, Nomad and Proxmox have taught people to write. A key is a command line without `aether`. */

const meant = (line: string): string => `did you mean: ${line}`;
const listing = meant("aether workload list");
const showing = meant("aether workload show WORKLOAD");
const removing = meant("aether workload remove WORKLOAD, or: aether app remove NAME");
const terminal = "for a terminal: aether exec WORKLOAD";

const hints: readonly (readonly [typed: string, hint: string])[] = [
  ["ps, ls, list, get, pods, containers, alloc, allocs", listing],
  ["job, jobs, container, pod, vm, vms, qm", meant("aether workload")],
  ["describe, inspect, show, info, workload status", showing],
  ["rm, delete, remove, kill", removing],
  ["stop", meant("aether workload stop WORKLOAD, or: aether cluster stop")],
  ["start", meant("aether workload start WORKLOAD, or: aether cluster start")],
  ["restart", meant("aether workload restart WORKLOAD")],
  ["up, compose, stack", meant("aether deploy")],
  ["down, undeploy, compose down", meant("aether app remove NAME")],
  ["create, workload run, workload create, workload apply, job run", meant("aether run FILE, or: aether deploy FILE")],
  ["edit, patch, update, workload edit, workload update", "change its file, then: aether deploy FILE, or: aether run FILE"],
  ["plan, validate, diff, job plan", meant("aether deploy FILE --dry-run, or: aether run FILE --dry-run")],
  ["deployment, deployments", meant("aether app status")],
  ["rollout approve", meant("aether operation approve ID DIGEST")],
  ["rollout pause", meant("aether operation pause")],
  ["rollout resume", meant("aether operation resume")],
  ["rollout cancel", meant("aether operation cancel")],
  ["app cancel, app abort", meant("aether deploy rollback")],
  ["alert threshold set", meant("aether thresholds set METRIC VALUE")],
  ["cluster close-ports", meant("aether cluster protect")],
  ["thresholds list", meant("aether alert threshold list")],
  ["thresholds remove, thresholds unset", meant("aether alert threshold remove METRIC")],
  ["rollout undo, revert, job revert", meant("aether app rollback NAME")],
  [
    "workload revert, workload rollback, workload snapshot rollback, workload snapshot revert",
    meant("aether workload restore WORKLOAD --snapshot NAME, or: aether app rollback NAME"),
  ],
  ["app snapshot", "only volumes and machines have snapshots; for all of its volumes at once: aether app backup create NAME"],
  ["volume revert, volume rollback", meant("aether volume restore VOLUME --snapshot NAME")],
  ["snapshot", meant("aether workload snapshot, or: aether volume snapshot create VOLUME")],
  ["shell, ssh, console, attach, sh, bash, workload shell", terminal],
  ["exec -it, exec -ti", meant("--terminal")],
  ["workload exec, alloc exec", meant("aether exec WORKLOAD -- COMMAND")],
  ["log, workload logs, alloc logs, job logs", meant("aether logs WORKLOAD")],
  ["app logs, app log, service logs", meant("aether logs APPLICATION/SERVICE")],
  ["app exec", meant("aether exec APPLICATION/SERVICE -- COMMAND")],
  ["app backup restore", meant("aether app restore NAME")],
  ["workload backup restore", meant("aether workload restore WORKLOAD")],
  ["volume backup restore", meant("aether volume restore VOLUME")],
  ["diff --since", meant("--from")],
  ["diff --until", meant("--to")],
  [
    "workload list --all, workload list -a",
    "stopped workloads are always listed; for removed ones: aether workload list --removed",
  ],
  ["ui, gui, web, proxy", meant("aether dashboard")],
  ["stats", meant("aether node top")],
  ["cordon", meant("aether node drain NODE")],
  ["uncordon", meant("aether node undrain NODE")],
  ["members, server, cluster-info", meant("aether cluster status")],
  ["config, use-context", meant("aether context list")],
  ["expose, port-forward, port", "a route in the blueprint leads to a service; see: aether ingress route list"],
  ["images, push, pull, build", "programs are uploaded as artifacts; see: aether artifact list"],
  ["namespace, namespaces", meant("aether tenant list")],
  [
    "secret show, secret read, secret cat, secret describe, secret inspect",
    meant("aether secret get NAME, or: aether secret history NAME"),
  ],
  ["machine drain", meant("aether node drain NODE")],
  ["machine undrain", meant("aether node undrain NODE")],
  ["machine logs", meant("aether node logs NODE")],
  ["machine power", meant("aether node power NODE ACTION")],
  ["node cordon", meant("aether node drain NODE")],
  ["node uncordon", meant("aether node undrain NODE")],
  ["node remove, node rm, node delete", meant("aether node shutdown NODE")],
  ["cluster create, cluster up", meant("aether cluster bootstrap")],
  ["cluster delete, cluster down, cluster rm", meant("aether cluster destroy")],
  ["workload scale", "change replicas in its file, then: aether run FILE"],
  ["fence status", meant("aether fence list")],
  ["app scale --replicas, app scale --count, scale --replicas, scale --count", meant("--instances")],
  [
    "run --image, run -p, run -e, run -it, run --rm",
    "that is a key of the workload file; for an example, see: aether run --help",
  ],
  ["app deploy, app create", meant("aether deploy FILE")],
  ["workload cp -r", "folders are copied without it"],
];
const habits = new Map(hints.flatMap(([typed, hint]) => typed.split(", ").map((line) => [line, hint] as const)));

/** Other words for a verb. The first of a value that the group has is the one meant. */
const verbs = new Map<string, readonly string[]>([
  ...["ls", "ps"].map((word) => [word, ["list", "status"]] as const),
  ...["get", "describe", "inspect", "status", "info", "show"].map((word) => [word, ["show", "get", "status", "list"]] as const),
  ...["rm", "delete", "del", "remove"].map((word) => [word, ["remove", "delete", "revoke", "close"]] as const),
  ...["create", "add", "put", "update"].map((word) => [word, ["set", "create", "add", "upload", "open"]] as const),
]);

/** Other words for a flag. */
export const flagSynonyms = new Map([
  ...["tail", "lines", "last"].map((word) => [word, "limit"] as const),
  ...["because", "why", "message"].map((word) => [word, "reason"] as const),
  ...["plan", "preview"].map((word) => [word, "dry-run"] as const),
]);

/** kubectl's kinds, and the group that has such things. */
const kinds: readonly (readonly [RegExp, string])[] = [
  [/^(?:pods?|po|jobs?|cronjobs?|vms?|qm|workloads?)$/, "workload"],
  [/^(?:nodes?|no)$/, "node"],
  [/^(?:deployments?|deploy)$/, "app"],
  [/^(?:services?|svc)$/, "service"],
  [/^(?:volumes?|pvc?s?)$/, "volume"],
  [/^secrets?$/, "secret"],
  [/^(?:ingress(?:es)?|ing|routes?|entrances?)$/, "ingress"],
  [/^alerts?$/, "alert"],
  [/^settings?$/, "setting"],
  [/^(?:namespaces?|ns)$/, "tenant"],
];

/** Gives the commands of a group. */
type WordsBelow = (path: readonly string[]) => readonly string[];

/** `word` is the one that `path` does not have, a command or a flag, and `next` the one after it. */
export function habitHint(
  path: readonly string[],
  word: string,
  next = "",
  wordsBelow: WordsBelow = () => [],
): string | undefined {
  const typed = [...path, word.split("=", 1)[0]].join(" ");
  if (path.length > 0) return habits.get(typed) ?? verbHint(path, word, wordsBelow);
  // `get nodes` and `delete secret`, or `job stop` and `nodes ls`.
  const turned = kindHint(next, word === "get" ? "list" : word, wordsBelow);
  return habits.get(`${typed} ${next}`) ?? turned ?? kindHint(word, next, wordsBelow) ?? habits.get(typed);
}

/** Names the command that does this to things of a kind. */
export function kindHint(kind: string, verb: string, wordsBelow: WordsBelow): string | undefined {
  const group = kinds.find(([pattern]) => pattern.test(kind.split("/", 1)[0] ?? ""))?.[1];
  return group === undefined ? undefined : verbHint([group], verb, wordsBelow);
}

function verbHint(group: readonly string[], verb: string, wordsBelow: WordsBelow): string | undefined {
  const own = [verb, ...(verbs.get(verb) ?? [])].find((each) => wordsBelow(group).includes(each));
  return habits.get([...group, verb].join(" ")) ?? (own && meant(["aether", ...group, own].join(" ")));
}
