/** A real agent in the test guest runs a Compose project. The member and the registry run on this computer, where they cost far less. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { bootDockerGuest, startDockerd } from "@aether/node/internal/testing/guest/docker-guest";
import { guestObstacle, type Guest } from "@aether/node/internal/testing/guest/guest";
import {
  buildExampleImage,
  hasRegistry,
  pushArchive,
  registryLogin,
  startRegistry,
  withPassword,
  type ImageRegistry,
} from "@aether/node/internal/testing/image-registry";
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { projectWith } from "./testing/folder.ts";

const node = "10.0.2.15";

/** The test decides when `db` is healthy. An emulated node is slow. */
const composeWith = (image: string): string => `x-usual: &usual
  image: ${image}
  mem_limit: 64m
  cpus: 0.25
  x-aether: { deployment: { healthy_within: 15m } }
services:
  db:
    <<: *usual
    command: [sh, -c, "echo -n $$DB_PASSWORD >/data/row; exec httpd -f -p 5432 -h /data"]
    environment: { DB_PASSWORD: "\${PASSWORD}" }
    volumes: [data:/data]
    healthcheck: { test: [CMD, test, -e, /data/healthy], interval: 30s, timeout: 2m }
  api:
    <<: *usual
    command: [sh, -c, "cd /cache && wget -qO row http://db:5432/row && cat /proc/sys/net/ipv4/ip_default_ttl >>row && exec httpd -f -p 9000"]
    depends_on: { db: { condition: service_healthy } }
    expose: [9000]
    read_only: true
    tmpfs: [/cache]
    sysctls: { net.ipv4.ip_default_ttl: 77 }
  web:
    <<: *usual
    ports: ["18080:8080"]
    volumes: [./www:/www:ro]
    depends_on: [api]
volumes:
  data:
    x-aether: { size: 16MiB }
`;

describe.skipIf(guestObstacle() !== null || !hasRegistry()).each(["podman", "docker"])("under %s", (engine) => {
  let operator: Operator;
  let registry: ImageRegistry | undefined;
  let guest: Guest;

  async function aether(...words: readonly string[]): Promise<string> {
    const ended = await operator.run(...words);
    expectExit(ended, 0);
    return ended.stdout;
  }

  beforeAll(async () => {
    operator = new Operator("local", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
    operator.runMs = 900_000;
    const archive = join(operator.folder, "image.tar");
    const folder = join(operator.folder, "guest");
    buildExampleImage(archive);
    const open = await startRegistry(operator.folder);
    await pushArchive(open, "shop", archive);
    await open.close();
    registry = await startRegistry(operator.folder, withPassword(operator.folder));

    expectExit(await operator.bootstrap(), 0);
    const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>("agent", "token", "create");
    mkdirSync(folder);
    cpSync(join(import.meta.dirname, "../../../../node/dist"), folder, { recursive: true });
    writeFileSync(join(folder, "package.json"), '{"type":"module"}');
    const ports = [...addresses.map((address) => Number(address.split(":")[1])), registry.port];
    guest = await bootDockerGuest({ folder, ports });
    // Nobody tells the agent which engine it has.
    if (engine === "docker") await guest.run("rm /bin/podman").then(() => startDockerd(guest));
    await guest.run(`AETHER_JOIN=${addresses.join(",")} AETHER_TOKEN=${token} AETHER_WORKLOAD_HOST=${node} AETHER_DNS_UPSTREAM=none \\
        AETHER_WORKLOAD_USER=root setsid node aetherd-agent.js agent --data-dir /var/lib/agent >agent.log 2>&1 &
      until grep -q 'info joined' agent.log; do kill -0 $! || { cat agent.log; exit 1; }; sleep 2; done`);
  }, 900_000);

  afterAll(async () => {
    await Promise.allSettled([guest?.close(), registry?.close()]);
    await operator.dispose();
  });

  it(
    "three services of a private image find each other, wait for health, and get their files",
    { timeout: 1_500_000 },
    async () => {
      onTestFailed(
        async () => void process.stderr.write(await guest.run("tail -n 40 agent.log /var/lib/agent/tasks/*/output.log || :")),
      );
      const folder = projectWith({
        "compose.yaml": composeWith(`${registry?.host}/shop`),
        ".env": "PASSWORD=hush\n",
        "www/index.html": "the shop's page",
      });
      const file = join(folder, "compose.yaml");
      const login = join(operator.folder, "login");
      expect((await operator.run("deploy", file)).stderr).toContain("aether secret set registries/127.0.0.1_");
      writeFileSync(login, `${registryLogin}\n`);
      await aether("secret", "set", `registries/${registry?.host}`, `@${login}`);

      const deploying = operator.begin(["deploy", file, "--timeout", "14m"]);
      const findRow = () => guest.run("sleep 3; find /var/lib/agent/volumes -name row 2>/dev/null || :");
      let row = "";
      while (row === "" && deploying.process.exitCode === null) row = (await findRow()).trim();
      expect(row, deploying.stderr()).not.toBe("");
      expect(await guest.run(`sleep 15; cd /var/lib/agent/tasks; ls */pid; touch ${dirname(row)}/healthy`)).toMatch(/^db.*\n$/);
      expectExit(await deploying.ended, 0);
      expect(await guest.run(`wget -qO- http://${node}:18080/`)).toBe("the shop's page");
      expect(await aether("exec", "web", "--", "wget", "-qO-", "http://api:9000/row")).toBe("hush77\n");
      // It started before `web`, and does not name it.
      expect(await aether("exec", "db", "--", "wget", "-qO-", "http://web:8080/")).toBe("the shop's page");
      // Otherwise a container's start can cut off the others. 3 means that a program has set the bridge's MAC address.
      if (engine === "podman") expect(await guest.run("cat /sys/class/net/podman*/addr_assign_type")).toBe("3\n");
      const forward = operator.begin(["forward", "api", "0:9000"]);
      onTestFinished(() => void forward.process.kill());
      await forward.sees("until Ctrl-C");
      // That was on standard error, which may overtake the address.
      await expect.poll(() => forward.stdout()).toContain(" leads to ");
      expect(await (await fetch(`http://${forward.stdout().split(" ")[0]}/row`)).text()).toBe("hush77\n");
      expect(await guest.run(`${engine} ps -q | wc -l; cat ${row}`)).toBe("3\nhush");
    },
  );
});
