import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { isName, name as nameValue } from "@aether/core/internal/workloads/spec/keys/values";
import { nameInApplication, withoutApplication } from "@aether/core/internal/workloads/names/words";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readServices, servicesNamed } from "./targets.ts";

/** What is renamed. `id` is that of a service or a job, and undefined for the application itself. */
interface Target {
  readonly application: string;
  readonly name: string;
  readonly id: string | undefined;
}

/** `aether app rename NAME NEW`. */
export const run: Run = (call, shell) => {
  const given = call.arg("new");
  const to = withoutApplication(given);
  if (!isName(to)) throw usage(`the new name must be ${nameValue.rule}`, "for example: aether app rename shop/db postgres");
  return withConnection(call, shell, async ({ api }) => {
    const all = await readServices(api);
    const { application, name, id } = findTarget(all, call.arg("name").toLowerCase());
    if (given !== to && (id === undefined || given !== `${application}/${to}`))
      throw usage("a rename moves nothing to another application", `give only the new name, ${to}`);
    const { renames } = clientOf(api);
    const request = once({ body: { to } });
    const { index, answer } = await (id === undefined ? renames.application(application, request) : renames.service(id, request));
    const [done] = answer.renamed;
    const words = done === undefined ? `${to} has that name already` : `${done.from} is renamed to ${done.to}`;
    printResult(call, shell, { index, renamed: answer.renamed }, words);
    if (done === undefined) return exit.done;
    const hadLifetime = id === undefined && all.some((each) => each.application === application && each.expiresAt !== undefined);
    const advice = hadLifetime
      ? `${to} has lost its lifetime, and stays until you remove it; from now on deploy it with --name ${to}`
      : `before you deploy its file again, write there: name = "${to}" and renamed_from = "${name}"`;
    shell.err(`note: ${advice}\n`);
    return exit.done;
  });
};

function findTarget(all: readonly ServiceShown[], given: string): Target {
  if (all.some(({ application }) => application === given)) return { application: given, name: given, id: undefined };
  for (const { application, jobs = [] } of all) {
    const job = jobs.find(({ fullName }) => fullName === given);
    if (job !== undefined) return { application, name: nameInApplication(job), id: job.name };
  }
  const [service] = servicesNamed(all, given, "service") as readonly [ServiceShown];
  return { application: service.application, name: nameInApplication(service), id: service.name };
}
