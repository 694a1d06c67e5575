/**
 * The commands that change something, or need what another has made, as short walks on the cluster of scene.ts. Each walk leaves the
 * cluster fit for any other, and for itself at the next size.
 *
 * In a line, `{id}` is a new name for each run of a walk, `{kept}` is what the last `keeps` has found, and `{sink}` is the address of a
 * server that accepts everything.
 */

export interface Step {
  /** The words after `aether`. None has a space. */
  readonly line: string;
  /** A shell script that runs first, and is not timed. */
  readonly before?: string;
  /** The baseline: a shell script that does the same with plain tools. Default: Node's start and one request. */
  readonly byHand?: string;
  /** Looked for in the command's output. */
  readonly keeps?: RegExp;
  readonly isOfAssistant?: true;
  /** Its exit code is a part of its answer. */
  readonly isRead?: true;
}

const restic = "restic --quiet --repo by-hand-repository --password-file password";
const change = (file: string): string => `sed -i 's/VERSION = .*/VERSION = "'$(date +%s%N)'"/' ${file}`;
const commit = "git -C repository add . && git -C repository -c user.name=bench -c user.email=bench@example.com commit -qm next";
const backup = `${restic} backup data`;
const restore = `${restic} restore latest --target restored-{id}`;
const copy = "cp -a data copy-{id} && sync -f data";
/** A release is complete when its instance has run for `healthy_for`, which is 10 s by default. */
const watch = "sleep 9999 & sleep 10; kill $!";
const proposal: Step = {
  before: change("proposed.toml"),
  line: "proposal create proposed.toml --reason bench",
  keeps: /\b[0-9a-f]{8}\b/,
  isOfAssistant: true,
};

const lines: Readonly<Record<string, readonly (string | Step)[]>> = {
  files: [
    { before: "mkdir {id} && touch {id}/Dockerfile", line: "init {id}" },
    "cluster init {id}.toml",
    "validate files",
    "diff files",
    { before: `for file in files/app-*; do ${change("$file")}; done`, line: "apply files --yes" },
    "diff --from 1h",
    "export --to exported-{id}",
    "cluster apply cluster.toml --dry-run",
    "import compose compose.yaml",
    "completion bash",
  ],
  deployments: [
    { before: change("shop.toml"), line: "deploy shop.toml", byHand: watch },
    "deploy status shop",
    { line: "rollback shop", byHand: watch },
    { line: "app rollback shop", byHand: watch },
    "scale shop --instances 2",
    "app scale shop --instances 1",
    "app restart shop",
    "app stop shop",
    "app start shop",
    "service show shop/web",
    { line: "network check shop/web shop/web", isRead: true },
    "ingress maintenance on shop",
    "ingress maintenance off shop",
    "app access grant shop --host-network",
    "app access revoke shop --host-network --yes",
    "app rename shop/web front",
    "app rename shop/front web",
    { line: "deploy proposed.toml --name {id}", byHand: watch },
    "app remove {id} --yes",
  ],
  workloads: [
    "run sleeper.toml --name {id}",
    "exec {id} -- true",
    "workload auction show {id}",
    "workload scale {id} --instances 2",
    "workload restart {id}",
    "workload stop {id}",
    "workload start {id}",
    "workload rebalance --dry-run",
    "workload remove {id} --purge --yes",
  ],
  secrets: [
    "secret set {id} @password",
    "secret get {id}",
    "secret remove {id} --yes",
    "setting set {id} 1",
    "setting show {id}",
    "cluster history setting/{id}",
    "setting remove {id}",
    { line: "artifact upload data --name {id} --version 1", byHand: "tar -czf {id}.tar.gz data && sha256sum {id}.tar.gz" },
    "artifact show {id}:1",
    "artifact remove {id}:1",
  ],
  volumes: [
    { line: "volume backup create db.0.data", byHand: backup },
    { line: "volume backup show db.0.data", byHand: `${restic} ls latest` },
    { line: "volume backup list db.0.data", byHand: `${restic} snapshots` },
    { line: "volume backup verify db.0.data", byHand: `${restic} check --read-data` },
    { line: "volume restore db.0.data --yes", byHand: restore },
    { line: "volume snapshot create db.0.data --name {id}", byHand: copy },
    { line: "volume snapshot remove db.0.data {id} --yes", byHand: "rm -r copy-{id}" },
    { line: "volume migrate db.0.data --yes", byHand: copy },
    "volume create {id} --size 16MiB --node n1",
    "volume grow {id} --size 32MiB",
    "volume remove {id} --yes",
  ],
  "application-volumes": [
    { line: "app backup create notes", byHand: backup },
    { line: "app backup list notes", byHand: `${restic} snapshots` },
    { line: "app backup show notes", byHand: `${restic} snapshots` },
    { line: "app backup verify notes", byHand: `${restic} check --read-data` },
    { line: "app restore notes --yes", byHand: restore },
    { line: "app snapshot create notes --name {id}", byHand: copy },
    "app snapshot list notes",
    { line: "app snapshot remove notes {id} --yes", byHand: "rm -r copy-{id}" },
  ],
  nodes: [
    "node label n3 rack={id}",
    "node drain n3 --yes",
    "node undrain n3",
    "node disk",
    "pool set {id} --selector rack={id}",
    "pool show {id}",
    "pool remove {id} --yes",
    "tenant set {id} --cpu 1",
    "tenant show {id}",
    "tenant remove {id} --yes",
    "agent token create",
  ],
  backups: [
    { line: "backup create -o json", keeps: /\b[0-9a-f]{40}\b/ },
    "backup show",
    "backup verify",
    "backup diff {kept}",
    "backup restore {kept} --dry-run",
    "backup download backup-{id}",
    "backup drill",
    "cluster audit verify",
  ],
  people: [
    "operator add {id} --file {id}.access",
    "operator promote {id}",
    "operator demote {id}",
    "context import {id}.access --name {id}",
    "context use wide",
    "context remove {id} --yes",
    "context export --file {id}.pem",
    "operator revoke {id}",
    "dashboard --print --direct",
    "dashboard session revoke --all",
  ],
  alerts: [
    "alert silence add *:{id} --for 1h --reason bench",
    "alert silence remove *:{id}",
    "alert rule set cpu --off",
    "alert rule remove cpu",
    "thresholds set cpu_warning 0.8",
    "alert threshold remove cpu_warning",
    "alert receiver set {id} --type webhook --url {sink}",
    "alert receiver test {id}",
    "alert receiver pause {id}",
    "alert receiver resume {id}",
    "alert receiver remove {id}",
    "cluster otlp set {sink}",
    "cluster otlp show",
    "cluster otlp check",
    "cluster otlp remove",
    "cluster log-sink set {id} {sink}",
    "cluster log-sink check {id}",
    "cluster log-sink remove {id} --yes",
  ],
  proposals: [
    proposal,
    "proposal show {kept}",
    "proposal reject {kept}",
    proposal,
    { line: "proposal approve {kept} --yes", byHand: watch },
  ],
  git: [
    { before: commit, line: "git add repository --name {id}", byHand: "git clone -q --no-local repository clone-{id}" },
    { before: `${change("repository/git-0.toml")} && ${commit}`, line: "git sync {id}", byHand: "git -C clone-{id} pull -q" },
    "git status {id}",
    "git patch {id}",
    "git set {id} --interval 10m",
    "git suspend {id} --reason bench",
    "git resume {id}",
    "git remove {id} --yes",
  ],
};

export const walks: ReadonlyMap<string, readonly Step[]> = new Map(
  Object.entries(lines).map(([name, steps]) => [name, steps.map((step) => (typeof step === "string" ? { line: step } : step))]),
);
