/** The planted faults. Each has things of its own, so that all can be planted side by side. */
import { once } from "node:events";
import { renameSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { lacksMemoryController } from "@aether/node/internal/agent/workloads/runtime/cgroups";
import type { Scene } from "./scene.ts";

export interface Fault {
  readonly title: string;
  /** What runs well before the fault, by the file's name. */
  readonly files?: Readonly<Record<string, string>>;
  /** Resolves when the symptom shows. */
  readonly plant: () => Promise<unknown>;
  readonly ask: string;
  /** What the chain and the command at its end must say. Coincidences and log lines do not count. */
  readonly names: RegExp;
}

export const small = 'cpu = 0.01\ncpu_limit = "none"\nmemory = "64MiB"';
const quickly = 'interval = "1s", grace = "0s", failures = 2';
export const serve = "touch up; exec busybox httpd -f -p $AETHER_HOST:$PORT";
const idle = "exec sleep 900";

export const workload = (name: string, command = idle, more = ""): string =>
  `name = "${name}"\ncommand = '''${command}'''\n${small}\nrestart = { max_delay = "8s" }\n${more}\n`;
export const service = (name: string, command = serve, more = ""): string => `[[services]]\n${workload(name, command, more)}`;
export const application = (name: string, ...services: readonly string[]): string =>
  `name = "${name}"\n[deployment]\nhealthy_for = "1s"\nhealthy_within = "90s"\n${services.join("")}`;
export const routed = (host: string, more = ""): string => `routes = [{ host = "${host}.example.com"${more} }]`;

const crashed = /"restarts":[1-9]/;
const waits = /"waiting":\{/;

export function definitionFaults(scene: Scene): readonly Fault[] {
  const editing = (name: string, before: string, after: string, shows: RegExp) => async () => {
    await scene.edit(name, before, after);
    await scene.until(`/v1/workloads/${name}`, shows);
  };
  const holdMemory = `x=$(head -c 20000000 /dev/zero | tr '\\0' a); sleep 900`;
  const fillHeap = "const all = Array.from({ length: 1e6 }, (_, at) => ({ at })); setInterval(() => all, 1000)";
  // Only cgroup v2 enforces the limit.
  const outOfMemory: Fault = {
    title: "too low a limit of memory",
    files: { hungry: workload("hungry", holdMemory).replace("64MiB", "256MiB") },
    plant: editing("hungry", "256MiB", "8MiB", crashed),
    ask: "hungry",
    names: /out of memory.*set memory from "256MiB" to "8MiB"/s,
  };
  return [
    {
      title: "a typo in a command",
      files: { typo: workload("typo") },
      plant: editing("typo", "sleep", "sleeep", crashed),
      ask: "typo",
      names: /set command from .* to .*sleeep.*undo: aether backup restore/s,
    },
    {
      title: "a misspelt variable",
      files: { mode: workload("mode", `test "$MODE" = live && ${idle}`, 'environment = { MODE = "live" }') },
      plant: editing("mode", "{ MODE", "{ MDOE", crashed),
      ask: "mode.0",
      names: /environment\.MDOE \(added\)/,
    },
    {
      title: "too little memory for a program's heap",
      files: {
        heap: workload("heap", `exec ${process.execPath} --max-old-space-size=200 -e '${fillHeap}' `).replace("64MiB", "256MiB"),
      },
      plant: editing("heap", "size=200", "size=10", crashed),
      ask: "heap",
      names: /set command from .*size=200.* to .*size=10/,
    },
    ...(lacksMemoryController() ? [] : [outOfMemory]),
    {
      title: "no room",
      files: { huge: workload("huge") },
      plant: editing("huge", "64MiB", "4TiB", waits),
      ask: "huge",
      names: /short by.*set memory from "64MiB" to "4TiB"/s,
    },
    {
      title: "a label that no node has",
      files: { picky: workload("picky", idle, "# more") },
      plant: editing("picky", "# more", 'constraints = { labels = { disk = "nvme" } }', waits),
      ask: "picky",
      names: /constraints\.labels\.disk/,
    },
    {
      title: "a secret that does not exist",
      files: { lacking: workload("lacking", idle, "# more") },
      plant: editing("lacking", "# more", 'environment = { TOKEN = "${secrets:lacking/tokn}" }', /no secret lacking\/tokn/),
      ask: "lacking",
      names: /no secret lacking\/tokn.*environment\.TOKEN/s,
    },
    {
      title: "a port that another program has",
      files: { port: workload("port", serve, 'ports = [{ name = "http" }]') },
      async plant() {
        const server = createServer().listen(0, "127.0.0.1").unref();
        await once(server, "listening");
        const fixed = `"http", host = ${(server.address() as AddressInfo).port} }`;
        await editing("port", '"http" }', fixed, /"restarts":[1-9]|"waiting":\{|"state":"refused"/)();
      },
      ask: "port",
      names: /set ports\.http\.host to \d+/,
    },
    {
      title: "a job whose command was changed",
      files: { nightly: `name = "nightly"\ntype = "job"\ncommand = "true"\n${small}\n` },
      plant: editing("nightly", '"true"', '"cat /no/such/dump"', /"outcome":"failed"/),
      ask: "nightly",
      names: /job nightly has failed.*set command from .*no\/such\/dump/s,
    },
    {
      title: "a stopped workload",
      files: { halted: workload("halted") },
      plant: () => scene.aether("workload stop halted --detach"),
      ask: "halted",
      names: /is stopped.*by admin.*undo: aether workload start halted/s,
    },
    {
      title: "a full volume",
      files: {
        filler: workload(
          "filler",
          `until [ -e ${scene.folder}/fill ]; do sleep 1; done; head -c 1030000 /dev/zero >data/big; ${idle}`,
          'volumes = [{ name = "data", path = "data", size = "1MiB" }]',
        ),
      },
      async plant() {
        scene.write("fill", "");
        await scene.until("/v1/volumes/filler.0.data", /"usedBytes":\d{7}/);
      },
      ask: "filler.0.data",
      names: /volume filler\.0\.data is full/,
    },
  ];
}

export function releaseFaults(scene: Scene): readonly Fault[] {
  const job = `[[jobs]]\nname = "migrate"\nbefore = ["ledger"]\ncommand = "true"\n${small}\n`;
  const server = `require("http").createServer((_, r) => r.writeHead(process.env.STATUS).end()).listen(process.env.PORT, process.env.AETHER_HOST)`;
  return [
    {
      title: "a bad health path",
      files: { blog: application("blog", service("pages", serve, `${routed("blog")}\nhealth = { path = "/up", ${quickly} }`)) },
      async plant() {
        await scene.edit("blog", '"/up"', '"/healthz"');
        await scene.until("/v1/deployments/pages.2", /"state":"rolled-back"/);
      },
      ask: "blog",
      names: /404.*changed health\.path from "\/up" to "\/healthz"/s,
    },
    {
      title: "a migration that fails",
      files: { books: application("books", service("ledger", idle, 'environment = { V = "1" }'), job) },
      async plant() {
        await scene.apply(
          "books",
          application("books", service("ledger", idle, 'environment = { V = "2" }'), job.replace("true", "exit 3")),
        );
        await scene.until("/v1/deployments/ledger.2", /"state":"cancelled"/);
      },
      ask: "books/ledger",
      names: /job books\/migrate has failed.*set command from .*exit 3/s,
    },
    {
      title: "scaled to zero",
      files: { zero: application("zero", service("nobody", serve, routed("zero"))) },
      plant: () => scene.aether("app scale zero/nobody --instances 0 --detach"),
      ask: "https://zero.example.com/",
      names: /was told to scale to 0.*undo: aether app scale zero\/nobody --instances 1/s,
    },
    {
      title: "maintenance that was left on",
      files: { closed: application("closed", service("door", serve, routed("closed"))) },
      plant: () => scene.aether("ingress maintenance on closed"),
      ask: "closed.example.com",
      names: /answers 503.*undo: aether ingress maintenance off closed\/door/s,
    },
    {
      title: "a typo in a route's host",
      files: { moved: application("moved", service("site", serve, routed("moved"))) },
      async plant() {
        await scene.edit("moved", "moved.example", "mvoed.example");
        await scene.until("/v1/routings", /^(?!.*moved\.example).*mvoed\.example/);
      },
      ask: "moved.example.com",
      names: /has no route.*deployment of moved\/site/s,
    },
    {
      title: "a stopped database",
      files: {
        crm: application(
          "crm",
          service("store", serve, 'ports = [{ name = "http" }]'),
          service(
            "front",
            serve,
            `${routed("crm")}\nuses = ["store"]\nreadiness = { command = "busybox wget -qO- http://\${services:store}/up", ${quickly} }`,
          ),
        ),
      },
      async plant() {
        await scene.aether("app stop crm/store --detach");
        await scene.until("/v1/app-services/front", /"state":"degraded"/);
      },
      ask: "crm",
      names: /crm\/front answers 503.*crm\/store is stopped.*undo: aether app start crm\/store/s,
    },
    {
      title: "a release that is ready, and answers 500",
      files: {
        errors: application(
          "errors",
          service("api", `exec ${process.execPath} -e '${server}' `, `${routed("errors")}\nenvironment = { STATUS = "200" }`),
        ),
      },
      plant: () =>
        scene.whileVisited("errors.example.com", async () => {
          await scene.until("/v1/app-services/api/series?lastMs=60000", /"requests":\[[^\]]*[1-9]/);
          await scene.edit("errors", '"200"', '"500"');
          await scene.until("/v1/app-services/api/series?lastMs=60000", /"errors":\[[^\]]*[1-9][^\],]*,[^\],]*[1-9]/);
        }),
      ask: "errors/api",
      names: /with an error.*release 2 of errors\/api changed environment\.STATUS.*undo: aether app rollback/s,
    },
  ];
}

export function secretFaults(scene: Scene): readonly Fault[] {
  const password = 'environment = { PASSWORD = "${secrets:shop/password}" }';
  const login = `readiness = { command = 'busybox wget -qO- http://\${services:db}/$PASSWORD', ${quickly} }`;
  const withCertificate = (name: string): string =>
    application(name, service(`${name}-site`, serve, routed(name, `, tls_secret = "${name}/certificate"`)));
  return [
    {
      title: "a changed secret",
      files: {
        token: workload("token", `test "$TOKEN" = first-value && ${idle}`, 'environment = { TOKEN = "${secrets:token/value}" }'),
      },
      async plant() {
        await scene.setSecret("token/value", "second-value");
        await scene.until("/v1/workloads/token", crashed);
      },
      ask: "token",
      names: /the secret token\/value changed.*undo: aether backup restore --at-index \d+ --only secret\/token\/value/s,
    },
    {
      title: "a changed password that the database has not got",
      files: {
        shop: application(
          "shop",
          service("db", `touch $PASSWORD; ${serve}`, `ports = [{ name = "http" }]\n${password}\non_secret_change = "none"`),
          service("web", serve, `${routed("shop")}\nuses = ["db"]\n${password}\n${login}`),
        ),
      },
      async plant() {
        await scene.setSecret("shop/password", "second-value");
        await scene.until("/v1/workloads/web-r1", /"health":"unhealthy"/);
      },
      ask: "shop/web",
      names: /404.*the secret shop\/password changed, and shop\/db was not restarted/s,
    },
    {
      title: "a certificate that expires",
      files: { expiring: withCertificate("expiring") },
      async plant() {
        await scene.setSecret("expiring/certificate", scene.makeCertificate("expiring.example.com", 30_000));
        await sleep(31_000);
      },
      ask: "https://expiring.example.com",
      names: /certificate for expiring\.example\.com has expired/,
    },
    {
      title: "the certificate of another host",
      files: { mixed: withCertificate("mixed") },
      async plant() {
        await scene.setSecret("mixed/certificate", scene.makeCertificate("other.example.com", 86_400_000));
        await scene.until("/v1/tls/certificates", /does not name mixed/);
      },
      ask: "mixed",
      names: /does not name mixed\.example\.com.*the secret mixed\/certificate changed/s,
    },
  ];
}

export const sources = ["fleet", "refused", "vanished"] as const;

export const sourceFaults = (scene: Scene): readonly Fault[] => [
  {
    title: "a bad commit",
    async plant() {
      scene.repository("fleet").commit("Tidy the command", { "app.toml": workload("of-fleet", "exec sleep soon") });
      await scene.until("/v1/workloads/of-fleet", crashed);
    },
    ask: "of-fleet",
    names: /by the commits (\w{7})\.\.(\w{7}) "Tidy the command" \(git source fleet\).*undo: git diff --binary \2 \1/s,
  },
  {
    title: "a commit with an unknown key",
    async plant() {
      scene.repository("refused").commit("More memory", { "app.toml": workload("of-refused", idle, 'memroy = "1GiB"') });
      await scene.until("/v1/git-sources/refused", /memroy/);
    },
    ask: "of-refused",
    names: /memroy.*by the commits \w{7}\.\.\w{7} "More memory"/s,
  },
  {
    title: "a repository that is gone",
    async plant() {
      renameSync(scene.repository("vanished").folder, join(scene.folder, "elsewhere"));
      await scene.until("/v1/git-sources/vanished", /"fetchFault":[^n]/);
    },
    ask: "git/vanished",
    names: /git source vanished cannot fetch/,
  },
];

export function nodeFaults(scene: Scene): readonly Fault[] {
  const { folder } = scene;
  // The agent of this one has a file system of its own, in which the test cannot end it. So it ends with the test's folder.
  const writer = `while [ -d ${folder} ]; do [ ! -e ${folder}/flood ] || cat /dev/zero >${scene.dataOf("full")}/flood || exit 1; sleep 1; done`;
  const probe = 'confirm_within = "30s"\nprobes = [{ command = ["sh", "-c", "echo app is sick; exit 1"] }]';
  const update = `[host_deployments.hosts]\nsystem = { driver = "packages", packages = { app = "1" } }\npool = "updated"\nsoak = "0s"\n${probe}\n`;
  return [
    {
      title: "a drained node",
      files: {
        pinned: workload("pinned", idle, 'pool = "drained"\nvolumes = [{ name = "data", path = "data", size = "1MiB" }]'),
      },
      async plant() {
        await scene.aether(`node drain ${scene.nodeOf("drained")} --reason firmware --keep-volumes --detach --yes`);
        await scene.until("/v1/workloads/pinned", waits);
      },
      ask: "pinned",
      names: /drained: "firmware".*by admin.*undo: aether node undrain/s,
    },
    {
      title: "a dead node",
      files: { stranded: workload("stranded", idle, 'pool = "dead"') },
      async plant() {
        await scene.kill("dead");
        await scene.until("/v1/alerts", /node-lost:/);
      },
      ask: "stranded",
      names: new RegExp(`because node ${scene.nodeOf("dead")} is lost`),
    },
    {
      title: "a full disk",
      files: { writer: workload("writer", writer, 'pool = "full"\nmemory_limit = "none"') },
      async plant() {
        scene.write("flood", "");
        await scene.until("/v1/alerts", /node-disk-full:/);
      },
      ask: "writer",
      names: new RegExp(`the disk of node ${scene.nodeOf("full")} (?:is|was) full`),
    },
    {
      title: "a bad host update",
      async plant() {
        await scene.apply("hosts", update);
        await scene.until("/v1/alerts", /operation-stopped:/, 150_000);
      },
      ask: scene.nodeOf("updated"),
      names: /host update of hosts \(app=1\).*\n {2}by [^\n]*$/s,
    },
    {
      title: "a preemption",
      files: { humble: workload("humble", idle, 'pool = "small"\npriority = 10').replace("64MiB", "200MiB") },
      async plant() {
        await scene.apply("proud", workload("proud", idle, 'pool = "small"\npriority = 90').replace("64MiB", "200MiB"));
        await scene.until("/v1/workloads/humble", waits);
      },
      ask: "humble",
      names: /proud, of a higher priority, has taken its place.*undo: aether workload stop proud/s,
    },
    {
      title: "a label that was taken from a node",
      files: { labelled: workload("labelled", idle, 'constraints = { labels = { tier = "gold" } }') },
      async plant() {
        await scene.aether("node label n1 tier- --yes");
        // A running instance stays where it is, so the fault shows at its next start.
        await scene.aether("workload stop labelled");
        await scene.aether("workload start labelled --detach");
        await scene.until("/v1/workloads/labelled", waits);
      },
      ask: "labelled",
      names: /a change of node n1 set its labels.*undo: aether backup restore --at-index \d+ --only agent\/n1/s,
    },
    {
      title: "a lowered quota",
      files: { rented: workload("rented", idle, 'tenant = "acme"').replace('cpu_limit = "none"', "").replace("0.01", "0.2") },
      async plant() {
        await scene.aether("tenant set acme --memory 16MiB");
        await scene.aether("workload stop rented");
        await scene.aether("workload start rented --detach");
        await scene.until("/v1/workloads/rented", waits);
      },
      ask: "rented",
      names: /the quota of tenant acme was set/,
    },
  ];
}

/** Nothing in the log explains it, and the answer must say so. */
export const outsideFault = (scene: Scene): Fault => ({
  title: "a file that somebody has deleted on the host",
  files: { fragile: workload("fragile", `while cat ${scene.write("needed", "")}; do sleep 1; done; exit 1`) },
  async plant() {
    rmSync(join(scene.folder, "needed"));
    await scene.until("/v1/workloads/fragile", /"restarts":[2-9]/);
  },
  ask: "fragile",
  names: /the cause is unknown/,
});
