/** An import in passes, from the old host straight to the nodes. The old project stops only for the last pass. */
import { bytesText } from "../../base/nodes/profile.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { DockerContainer } from "./docker-host.ts";
import type { LentPath } from "./lent-path.ts";
import { otherWay, Pull } from "./pull.ts";
import { placeOf, sourceText, type Copy, type Session } from "./session.ts";

type FindContainers = () => Promise<readonly DockerContainer[]>;

const bothStopped = "the project may be stopped on the old host; to go back to it, run there: docker compose start";

/** Refuses, before anything stops, what a node could not read by a path on the old host. */
export async function requireSwitchable({ call, docker }: Session, copies: readonly Copy[]): Promise<void> {
  if (call.text("docker-host")?.startsWith("ssh://") !== true)
    throw usage("the nodes fetch the data by ssh", `add --docker-host ssh://USER@HOST; or ${otherWay}`);
  const obstacle = await docker.findPathObstacle(copies.map(({ source }) => source.mount));
  if (obstacle !== null) throw new Failure(exit.rejected, printable(obstacle), otherWay);
}

/** Resolves with the size of each copy. Until the commits, a failure leaves the volumes as they were, and the old project running. */
export async function switchOver(
  session: Session,
  copies: readonly Copy[],
  findContainers: FindContainers,
): Promise<readonly number[]> {
  const { connection, call, shell } = session;
  const paths: LentPath[] = [];
  const pulls: Pull[] = [];
  const progress = follow(shell);
  const sources = copies.map(sourceText).join(", ");
  const reportBytes = (): void => {
    const bytes = pulls.reduce((sum, pull) => sum + pull.bytes, 0);
    progress.inform(printable(`copying ${sources}: ${bytesText(bytes)}`));
  };
  const timer = setInterval(reportBytes, shell.errIsTerminal ? 200 : 5_000);
  try {
    for (const copy of copies) {
      const path = await session.lendPath(shell.env, call.text("docker-host") ?? "", copy.source);
      paths.push(path);
      const { instance, request } = placeOf(copy);
      const stream = await session.openStream(connection.context, instance, { t: "pull", ...request, source: path.source });
      pulls.push(new Pull(copy.fullName, stream, path));
    }
    await Promise.all(pulls.map((pull) => pull.passLive()));
    clearInterval(timer);
    // The first pass may have taken hours. The second leaves only the changes of its own short time for the last.
    progress.inform("copying what has changed meanwhile");
    await Promise.all(pulls.map((pull) => pull.passLive()));
    progress.inform("stopping the project on the old host, and copying the last changes");
    // The passes may have taken hours, in which containers were started or replaced.
    const running = (await findContainers()).filter(({ State }) => State.Running);
    await untilInterrupted(shell, () => stopAndCommit(session, pulls, running), bothStopped);
    return pulls.map(({ bytes }) => bytes);
  } finally {
    clearInterval(timer);
    progress.end();
    for (const pull of pulls) pull.close();
    await Promise.all(paths.map((path) => path.close()));
  }
}

async function stopAndCommit({ shell, docker }: Session, pulls: readonly Pull[], running: readonly DockerContainer[]) {
  try {
    await docker.stop(running);
    await Promise.all(pulls.map((pull) => pull.passLast()));
  } catch (error) {
    // The first failure is the cause, which a failed start must not hide.
    await docker.start(running).catch(() => shell.err(`${bothStopped}\n`));
    throw error;
  }
  try {
    await Promise.all(pulls.map((pull) => pull.commit()));
  } catch (error) {
    shell.err(`${bothStopped}\n`);
    throw error;
  }
}
