/** Faults whose cause lies in something that is healthy itself, or that show in no instance's state. */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { application, routed, serve, service, small, workload, type Fault } from "./faults.ts";
import type { Scene } from "./scene.ts";

const listens = 'ports = [{ name = "http" }]';

/** It waits for its first answer, and from then on ends at the second failure in a row. */
function client(name: string, used: string, url: string, scene: Scene): string {
  const ask = `timeout 2 busybox wget -qO- ${url}`;
  const begun = `${scene.folder}/${name}.begun`;
  const command = `until [ -e ${begun} ] || ${ask}; do sleep 1; done; touch ${begun}; while ${ask} || ${ask}; do sleep 1; done; exit 1`;
  return service(name, command, `uses = ["${used}"]`);
}

export function dependencyFaults(scene: Scene, [port, otherPort]: readonly number[]): readonly Fault[] {
  const { folder } = scene;
  const editing = (name: string, before: string, after: string, shownBy: string) => async () => {
    await scene.edit(name, before, after);
    await scene.until(`/v1/workloads/${shownBy}-r1`, /"restarts":[3-9]/);
  };
  const column = scene.write("schema/name", "");
  const release = (migration: string, seconds: number): string =>
    service("pages", `exec sleep ${seconds}`) +
    `[[jobs]]\nname = "migrate"\nbefore = ["pages"]\nuses = ["tables"]\ncommand = "${migration}"\n${small}\n`;
  const seedOnce = `[ -e ${folder}/seeded ] || touch data/row ${folder}/seeded; cd data; ${serve}`;
  return [
    {
      title: "a used service has changed its port",
      files: {
        ports: application(
          "ports",
          service("stock", serve, `ports = [{ name = "http", host = ${port} }]`),
          client("till", "stock", `http://$AETHER_HOST:${port}/up`, scene),
        ),
      },
      plant: editing("ports", `host = ${port}`, `host = ${otherPort}`, "till"),
      ask: "ports/till",
      names: /release 2 of ports\/stock changed ports\.http\.host.*undo: aether app (?:rollback|cancel) ports\/stock/s,
    },
    {
      title: "a used service has changed its API",
      files: {
        apis: application(
          "apis",
          service("prices", `touch v1; ${serve}`, listens),
          client("quotes", "prices", "http://${services:prices}/v1", scene),
        ),
      },
      plant: editing("apis", "touch v1", "touch v2", "quotes"),
      ask: "apis/quotes",
      names: /most likely release 2 of apis\/prices changed command.*undo: aether app rollback apis\/prices/s,
    },
    {
      title: "a migration succeeds, and renames the worker's column",
      files: {
        crm: application(
          "crm",
          service("tables", `cd ${folder}/schema; ${serve}`, listens),
          client("mailer", "tables", "http://${services:tables}/name", scene),
          release("true", 900),
        ),
      },
      plant: editing("crm", release("true", 900), release(`mv ${column} ${column}2`, 901), "mailer"),
      ask: "crm/mailer",
      names: /most likely job crm\/migrate ran.*a change of crm\/migrate set command/s,
    },
    {
      title: "the database is started empty",
      files: {
        shop: application(
          "shop",
          service("db", seedOnce, `${listens}\nvolumes = [{ name = "data", path = "data", size = "8MiB" }]`),
          client("worker", "db", "http://${services:db}/row", scene),
        ),
      },
      async plant() {
        // The worker must have run for much longer than it takes to fail.
        await sleep(20_000);
        await scene.aether("workload stop shop/db.0");
        await scene.aether("workload start shop/db.0 --empty --confirm-volume db.0.data");
        await scene.until("/v1/workloads/worker-r1", /"restarts":[3-9]/);
      },
      ask: "shop",
      names: /most likely volume shop\/db\.0\.data was emptied.*undo: aether volume restore shop\/db\.0\.data --undo/s,
    },
  ];
}

export function limitFaults(scene: Scene): readonly Fault[] {
  const { folder } = scene;
  const job = (name: string, command: string, more: string): string =>
    `name = "${name}"\ntype = "job"\ncommand = "${command}"\n${small}\n${more}\n`;
  return [
    {
      title: "a job's timeout is lowered",
      files: { dump: job("dump", "sleep 3", 'timeout = "1m"') },
      async plant() {
        await scene.edit("dump", '"1m"', '"1s"');
        await scene.until("/v1/workloads/dump", /"outcome":"failed"/);
      },
      ask: "dump",
      names: /because a change of dump set timeout from .* to "1s"/,
    },
    {
      title: "a working folder outgrows its disk",
      files: {
        cache: workload(
          "cache",
          `until [ -e ${folder}/grow ]; do sleep 1; done; head -c 5000000 /dev/zero >big; exec sleep 900`,
          'disk = "2MiB"',
        ),
      },
      async plant() {
        scene.write("grow", "");
        await scene.until("/v1/workloads/cache", /disk reservation/);
      },
      ask: "cache",
      names: /it needs more disk than it may use \(disk = 2 MiB\)[^\n]*$/,
    },
    {
      title: "a scheduled job hangs",
      files: { report: job("report", `[ ! -e ${folder}/hang ] || sleep 900`, 'schedule = "*/10 * * * * *"') },
      async plant() {
        scene.write("hang", "");
        await sleep(30_000);
      },
      ask: "report",
      names: /job report is overdue.*still runs, and has no timeout/s,
    },
  ];
}

export function routeFaults(scene: Scene): readonly Fault[] {
  const outside = scene.write("outside-api", "");
  const answering = (isWell: string): string =>
    `exec ${process.execPath} -e 'require("http").createServer((q, r) => r.writeHead(${isWell} ? 200 : 502).end())` +
    `.listen(process.env.PORT, process.env.AETHER_HOST)' `;
  const wiki = (keys: string): string =>
    application("wiki", service("wiki", serve, `routes = [{ host = "wiki.localhost", tls = "cluster"${keys} }]`));
  const blueGreen = 'deployment = { strategy = "blue-green", hold = "25s", healthy_for = "1s", min_requests = 0 }';
  return [
    {
      title: "a route's password secret is malformed",
      files: { wiki: wiki("") },
      async plant() {
        // Such a value is refused once a route uses the secret.
        await scene.setSecret("wiki/users", "no colon");
        await scene.apply("wiki", wiki(', password_secret = "wiki/users"'));
        await scene.until("/v1/entrances", /are closed/);
      },
      ask: "wiki.localhost",
      names: /closed and answers 503.*because the secret wiki\/users changed.*undo: aether backup restore/s,
    },
    {
      title: "another application takes a path",
      files: { mall: application("mall", service("front", serve, routed("mall"))) },
      async plant() {
        await scene.apply("promo", application("promo", service("banner", serve, routed("mall", ', path = "/cart"'))));
        await scene.until("/v1/deployments/banner.1", /"state":"completed"/);
      },
      ask: "mall",
      names: /mall\.example\.com\/cart goes to promo\/banner, and no longer to mall\/front/,
    },
    {
      title: "a page that fails in both releases, which must not end the hold",
      files: {
        orders: application(
          "orders",
          service("orders", answering('q.url === "/"'), `${routed("orders")}\n${blueGreen}\nenvironment = { LOG = "info" }`),
        ),
      },
      plant: () =>
        scene.whileVisited("orders.example.com/order/abc", async () => {
          await sleep(20_000);
          await scene.edit("orders", '"info"', '"debug"');
          await scene.until("/v1/deployments/orders.2", /^(?=.*"state":"completed").*errors that both releases share/);
        }),
      ask: "orders",
      names: /with an error[^\n]*\n {2}the cause is unknown[^\n]*$/,
    },
    {
      title: "an outside API dies after a harmless release, and somebody rolls back",
      files: {
        pay: application(
          "pay",
          service("pay", answering(`require("fs").existsSync("${outside}")`), `${routed("pay")}\nenvironment = { LOG = "info" }`),
        ),
      },
      plant: () =>
        scene.whileVisited("pay.example.com", async () => {
          await scene.edit("pay", '"info"', '"debug"');
          await scene.until("/v1/deployments/pay.2", /"state":"completed"/);
          await sleep(10_000);
          rmSync(outside);
          await sleep(25_000);
          await scene.aether("app rollback pay");
          await sleep(30_000);
        }),
      ask: "pay",
      names: /with an error[^\n]*\n {2}the cause is unknown[^\n]*$/,
    },
  ];
}
