/** The Docker host that a project comes from. The `docker` command reaches it, so contexts, ssh and TLS work as the user knows them. */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { text } from "node:stream/consumers";
import { tarEnd, tarHeader } from "@aether/node/internal/host/tar";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export interface DockerMount {
  readonly Type: string;
  readonly Name?: string;
  readonly Source: string;
  readonly Destination: string;
}

export interface DockerContainer {
  readonly Id: string;
  readonly Name: string;
  readonly Image: string;
  readonly State: { readonly Running: boolean };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
  readonly Mounts: readonly DockerMount[];
}

export const projectLabel = "com.docker.compose.project";
export const serviceLabel = "com.docker.compose.service";

/** Its value is "SERVICE:CONDITION:RESTART,…". */
const dependsOnLabel = "com.docker.compose.depends_on";

/** Each wave has the containers that none of the later ones needs. */
export function inStopOrder(containers: readonly DockerContainer[]): readonly (readonly DockerContainer[])[] {
  if (containers.length === 0) return [];
  const dependencies = containers.flatMap(({ Config }) => Config.Labels?.[dependsOnLabel]?.split(",") ?? []);
  const needed = new Set(dependencies.map((dependency) => dependency.split(":")[0]));
  const { now = [], later = [] } = Object.groupBy(containers, ({ Config }) =>
    needed.has(Config.Labels?.[serviceLabel]) ? "later" : "now",
  );
  return now.length === 0 ? [later] : [now, ...inStopOrder(later)];
}

export class DockerHost {
  readonly #env: NodeJS.ProcessEnv;
  readonly #options: readonly string[];

  /** Without `address`, DOCKER_HOST and the current context decide. */
  constructor(env: NodeJS.ProcessEnv, address: string | undefined) {
    this.#env = env;
    this.#options = address === undefined ? [] : [`--host=${address}`];
  }

  /** Of all Compose projects, also those that are stopped. */
  async listContainers(): Promise<readonly DockerContainer[]> {
    const ids = (await text(this.#run("ps", "--all", "--quiet", `--filter=label=${projectLabel}`))).split("\n").filter(Boolean);
    return ids.length === 0 ? [] : (JSON.parse(await text(this.#run("container", "inspect", ...ids))) as DockerContainer[]);
  }

  /** Why the data of these mounts cannot be read at their paths on the host, as the containers see it. Null if it can. */
  async findPathObstacle(mounts: readonly DockerMount[]): Promise<string | null> {
    const security = await text(this.#run("info", "--format={{.SecurityOptions}}"));
    if (/rootless|userns/.test(security)) return "that Docker maps users, so the files on its host have other owners";
    for (const { Name: name } of mounts) {
      if (name === undefined) continue;
      // Such a volume's path is an empty folder once its containers have stopped.
      const kind = await text(this.#run("volume", "inspect", "--format={{.Driver}} {{len .Options}}", "--", name));
      if (kind.trim() !== "local 0") return `Docker mounts the volume ${name} only while a container uses it`;
    }
    return null;
  }

  /** A service stops before those that it depends on, as with `docker compose stop`. */
  async stop(containers: readonly DockerContainer[]): Promise<void> {
    for (const wave of inStopOrder(containers)) await text(this.#run("stop", ...wave.map(({ Id }) => Id)));
  }

  async start(containers: readonly DockerContainer[]): Promise<void> {
    for (const wave of inStopOrder(containers).toReversed()) await text(this.#run("start", ...wave.map(({ Id }) => Id)));
  }

  /**
   * The mount's content as the folder "item", and then a second archive that says that the first is complete. `file` is the name that a
   * bound file gets in that folder. It is read through a container that is never started, and that has no other mount: the project's own
   * would add those that lie inside this one.
   */
  async *archive(image: string, mount: DockerMount, file: string | undefined): AsyncGenerator<Buffer> {
    const name = `aether-import-${randomBytes(6).toString("hex")}`;
    const source =
      mount.Type === "volume"
        ? ["type=volume", `source=${mount.Name}`, "volume-nocopy"]
        : [`source=${mount.Source}`, "type=bind"];
    const fields = [...source, `target=/aether/item${file === undefined ? "" : `/${file}`}`, "readonly"];
    const option = `--mount=${fields.map((field) => `"${field.replaceAll('"', '""')}"`).join(",")}`;
    await text(this.#run("create", `--name=${name}`, "--network=none", "--entrypoint=/none", option, image));
    try {
      yield* this.#run("cp", `${name}:/aether/item`, "-");
      yield Buffer.concat([tarHeader({ name: "complete" }), tarEnd]);
    } finally {
      // Docker removes only the image's own anonymous volumes with it, and none that was mounted by its name.
      await text(this.#run("rm", "--volumes", name)).catch(() => undefined);
    }
  }

  async *#run(...words: readonly string[]): AsyncGenerator<Buffer> {
    const docker = spawn("docker", [...this.#options, ...words], { env: this.#env, stdio: ["ignore", "pipe", "pipe"] });
    const ended = new Promise<number | Error | null>((resolve) => docker.on("error", resolve).on("close", resolve));
    const errors = text(docker.stderr).catch(() => "");
    try {
      yield* docker.stdout as AsyncIterable<Buffer>;
      const outcome = await ended;
      if (outcome instanceof Error)
        throw new Failure(
          exit.failed,
          `cannot run docker: ${outcome.message}`,
          "install Docker's command; it needs no engine here",
        );
      if (outcome === 0) return;
      const why = printable((await errors).trim().replaceAll("\n", "; ").slice(-500));
      throw new Failure(
        exit.failed,
        `docker ${words[0]} failed: ${why}`,
        `check: ${printable(["docker", ...this.#options, "ps"].join(" "))}`,
      );
    } finally {
      docker.kill();
    }
  }
}
