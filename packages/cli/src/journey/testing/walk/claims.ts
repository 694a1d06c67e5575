/** A command that ends with 0 and says that something serves is right. A visitor whose request needs the database tries that at once. */
import type { Ended } from "../../../testing/operator.ts";
import { Fault } from "./fault.ts";
import { listDeployed, shouldServe, type Application, type Model } from "./model.ts";
import type { Visit, Visitor } from "./visitor.ts";

/** The model knows no rows of this period, so it expects nothing of them. */
const noPeriod = 0;
const attemptsMax = 10;

export async function checkClaim(visitor: Pick<Visitor, "visit">, line: string, ended: Ended, model: Model): Promise<void> {
  for (const { owner } of listClaimed(line, ended, model)) {
    let visit = await visitor.visit(owner, "web", noPeriod);
    for (let attempts = 1; isRecovering(visit) && attempts < attemptsMax; attempts++)
      visit = await visitor.visit(owner, "web", noPeriod);
    if (visit.outcome !== "served")
      throw new Fault(
        `${line.split(" ")[0]} says that it serves, and it does not`,
        `$ aether ${line}\n${ended.stderr}${visit.text}`,
      );
  }
}

function listClaimed(line: string, { code, stdout, stderr }: Ended, model: Model): readonly Application[] {
  if (code !== 0) return [];
  const running = listDeployed(model).filter((application) => shouldServe(application, "web"));
  // The walk learns the entrances of a rebuilt cluster only after the command.
  if (stdout.includes("and all serves") && !line.startsWith("cluster rebuild")) return running;
  const words = line.split(/[^\w-]|-(?=\d)/);
  if (!words.includes("--wait") && !stderr.includes("it serves again")) return [];
  return running.filter(({ owner, settings }) => words.includes(owner) || words.includes(settings.name));
}

/** The blueprint checks only the database's port, which PostgreSQL opens before it has replayed its log. */
const isRecovering = ({ text }: Visit): boolean => /the database system is (?:starting up|not yet accepting)/.test(text);
