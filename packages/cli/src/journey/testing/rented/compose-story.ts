/** Three Compose projects, written as people write them, on one cluster of rented servers. A failed step does not end its project's later ones. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { exit } from "../../../base/terminal/failure.ts";
import { composeProgram } from "../../../delivery/compose/testing/oracle.ts";
import { ComposeCluster, eventually, oldHost, type Engine } from "./compose-cluster.ts";
import { projects, type Project } from "./projects.ts";
import { buildImages, registryAddress } from "./registry.ts";
import { keptSecondsMax, rentedObstacle } from "./servers.ts";

/** Why the story cannot run on this computer, or null. */
export const storyObstacle = rentedObstacle() ?? (hasRegistry() ? null : "it needs docker-registry");
const inTurn = { concurrent: false };

/** In the order of the alphabet, in which the sites list them. */
const words = ["apple", "birch", "cedar", "daisy", "elder"];

/** The only thing that the owner adds to a project. */
const backupOverride = `x-aether:
  backup:
    repository: /mnt/backups/\${COMPOSE_PROJECT_NAME}
    password: $\${secrets:backup/password}
    schedule: "30 2 1 1 *"
    method: snapshot
    max_pause: 1m
`;

/** Shows the list of its node's containers, and nothing else of the engine. */
const monitorFile = `services:
  dashboard:
    image: nginx:1.22
    command: [nginx, -c, /etc/monitor.conf, -g, "daemon off;"]
    ports: ["9000:80"]
    configs: [{ source: monitor, target: /etc/monitor.conf }]
    volumes: [/var/run/docker.sock:/var/run/docker.sock:ro]
    x-aether: { constraints: { nodes: [a1] } }
configs:
  monitor:
    content: |
      user root;
      events {}
      http { server { location = /containers/json { proxy_pass http://unix:/var/run/docker.sock; } } }
`;

/** The steps of one cluster. */
class Story {
  cluster!: ComposeCluster;
  hasFailed = false;
  /** What the visitor has written to each project, and expects to read. */
  readonly #written = new Map<Project, readonly string[]>();

  /** After a failure it prints the state of these services. */
  step(title: string, services: readonly string[], act: (cluster: ComposeCluster) => Promise<void>): void {
    it(title, { ...inTurn, timeout: 600_000 }, async () => {
      try {
        await act(this.cluster);
      } catch (error) {
        this.hasFailed = true;
        process.stderr.write(`${this.cluster.engine}: ${title}: ${String(error)}\n${await this.cluster.describe(services)}\n`);
        throw error;
      }
    });
  }

  async write(project: Project, word: string): Promise<void> {
    await project.write(this.cluster.curl, await this.cluster.findAddress(project), word);
    await this.expectWords(project, [...this.writtenTo(project), word]);
  }

  writtenTo(project: Project): readonly string[] {
    return this.#written.get(project) ?? [];
  }

  /** Waits until each store of the project holds these words, and no others. */
  async expectWords(project: Project, expected = this.writtenTo(project), timeoutMs?: number): Promise<void> {
    this.#written.set(project, expected);
    const address = await eventually(() => this.cluster.findAddress(project));
    await eventually(async () => {
      const stores = await project.read(this.cluster.curl, address, words);
      expect(stores).toEqual(Object.fromEntries(Object.keys(stores).map((store) => [store, expected])));
    }, timeoutMs);
  }

  async expectSettings(project: Project, word: string): Promise<void> {
    const settings = await project.readSettings(this.cluster.curl, await this.cluster.findAddress(project));
    expect(settings).toEqual({ variable: word, configuration: word });
  }
}

function deployAndUpdate(story: Story, project: Project): void {
  const { services, bystanders } = project;

  story.step("runs from its unchanged file, and keeps what a visitor writes", services, async (cluster) => {
    await cluster.checkOut(project);
    await cluster.deploy(project);
    await project.setUp?.(cluster.curl, await cluster.findAddress(project));
    await story.write(project, "apple");
    await story.expectSettings(project, "original");
  });

  story.step("restarts nothing when it is deployed again, also with a backup policy", services, async (cluster) => {
    const before = await cluster.readStartTimes(services);
    await cluster.deploy(project);
    await cluster.deploy(project, "--override", cluster.rented.writeFile(`${project.name}/backup.yaml`, backupOverride));
    expect(await cluster.readStartTimes(services)).toEqual(before);
  });

  story.step("gets a changed value of .env and an edited file, and restarts no other service", services, async (cluster) => {
    const before = await cluster.readStartTimes(bystanders);
    cluster.edit(project, ".env", "original", "edited");
    cluster.edit(project, project.configurationFile, "original", "edited");
    await cluster.deploy(project, "--override", cluster.rented.writeFile(`${project.name}/backup.yaml`, backupOverride));
    await story.expectSettings(project, "edited");
    await story.write(project, "birch");
    expect(await cluster.readStartTimes(bystanders)).toEqual(before);
  });
}

function internalNetwork(story: Story): void {
  story.step("keeps its internal network apart", projects.wiki.services, async ({ rented }) => {
    const connects = async (service: string, host: string, port: number): Promise<boolean> => {
      const script = `if nc -w 3 ${host} ${port} </dev/null >/dev/null; then echo yes; else echo no; fi`;
      return (await rented.operator.succeed("exec", `wiki/${service}`, "--", "sh", "-c", script)).stdout === "yes\n";
    };
    const [, address = ""] =
      /\(([\d.]+):80\)/.exec(await rented.aether("exec wiki/proxy -- wget -O /dev/null http://app/")) ?? [];
    const ways = {
      proxyToAddress: connects("proxy", address, 80),
      proxyOut: connects("proxy", registryAddress, 443),
      statusToName: connects("status", "app", 80),
      statusToAddress: connects("status", address, 80),
      appOut: connects("app", registryAddress, 443),
    };
    const results = await Promise.all(Object.values(ways));
    expect(Object.keys(ways).filter((_, at) => results[at])).toEqual(["proxyToAddress", "proxyOut"]);
  });
}

function engineSocket(story: Story): void {
  const monitor = { name: "monitor", publisher: "dashboard" };

  story.step("gets the engine's socket only with a grant", ["monitor/dashboard"], async (cluster) => {
    const { rented } = cluster;
    const grant = "app access grant monitor --engine-socket";
    mkdirSync(cluster.folderOf(monitor));
    const file = rented.writeFile("monitor/compose.yaml", monitorFile);
    expect(await rented.aether(`deploy ${file}`, exit.rejected)).toContain(grant);
    await rented.aether(grant);
    await cluster.deploy(monitor);
    expect(await cluster.curl(`http://${await cluster.findAddress(monitor)}:9000/containers/json`)).toContain("aether-dashboard");
  });
}

function rebootAndRestore(story: Story, project: Project): void {
  story.step("comes back by itself, with its data and its settings", project.services, async () => {
    await story.expectWords(project, story.writtenTo(project), 300_000);
    await story.expectSettings(project, "edited");
  });

  story.step("is restored from the backups of all its volumes", project.services, async (cluster) => {
    const volumes = await cluster.listVolumes(project);
    expect(volumes).toHaveLength(project.volumeCount);
    const backedUp = story.writtenTo(project);
    for (const volume of volumes) await cluster.rented.aether(`volume backup create ${volume}`);
    await story.write(project, "cedar");
    for (const volume of volumes) await cluster.rented.aether(`volume restore ${volume} --yes`);
    await story.expectWords(project, backedUp);
    await story.write(project, "daisy");
  });
}

/** The old host runs the same folder under Compose itself. */
function importData(story: Story): void {
  const { gallery } = projects;

  story.step("takes over the data that it has under Compose on a Docker host", gallery.services, async (cluster) => {
    const { rented, curl } = cluster;
    const compose = (line: string) => rented.lab.on(oldHost.name, `cd /srv/gallery && docker-compose ${line}`);
    await cluster.install(oldHost.name, composeProgram, "docker-compose");
    await rented.lab.sh(
      `tar -c -C ${join(cluster.folderOf(gallery), "..")} gallery | sh machine.sh ${oldHost.name} run 'tar -x -C /srv'`,
    );
    await compose("up --detach --wait");
    await gallery.write(curl, oldHost.address, "elder");
    await eventually(async () => expect(await gallery.read(curl, oldHost.address, words)).toMatchObject({ database: ["elder"] }));

    await rented.aether(`import data gallery --docker-host ssh://root@${oldHost.address} --switch-over --replace`);
    expect(await compose("ps --quiet --status running")).toBe("");
    await story.expectWords(gallery, ["elder"]);
    await story.write(gallery, "fir");
  });
}

/** `findRoot`: the Debian of the servers, if it is not this computer's release. Further steps can be added to the result. */
export function composeStory(engine: Engine, findRoot?: () => Promise<string>): Story {
  const story = new Story();
  beforeAll(async () => {
    story.cluster = await ComposeCluster.rent(engine, await findRoot?.());
  }, 900_000);
  afterAll(
    async () => {
      if (story.hasFailed && process.env["AETHER_KEEP_LAB"] === "yes") await story.cluster.rented.keepForInspection();
      await story.cluster.rented.close();
    },
    (keptSecondsMax + 60) * 1_000,
  );

  story.step("a member and an agent form a cluster behind their firewalls", [], async (cluster) => {
    await cluster.form(await buildImages());
    await cluster.rented.aether(`secret set backup/password @${cluster.rented.writeFile("password", "only-for-tests")}`);
  });

  describe("at first", inTurn, () => {
    for (const project of Object.values(projects))
      describe(project.name, { concurrent: true }, () => {
        deployAndUpdate(story, project);
        if (project === projects.wiki) internalNetwork(story);
      });
    describe("a monitor", { concurrent: true }, () => {
      engineSocket(story);
    });
  });

  story.step("both servers lose power, and boot", [], (cluster) => cluster.rebootNodes());

  describe("after that", inTurn, () => {
    for (const project of Object.values(projects))
      describe(project.name, { concurrent: true }, () => {
        rebootAndRestore(story, project);
        if (project === projects.gallery && engine === "podman") importData(story);
      });
  });
  return story;
}
