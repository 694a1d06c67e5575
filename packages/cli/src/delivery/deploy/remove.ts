import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { readAllStakes, readStakes } from "../../base/placement/stakes.ts";
import { typedArgument, type Run } from "../../base/terminal/command.ts";
import { askForConsent, confirmedVolumes, stakesText } from "../../base/terminal/confirm-stakes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followUntil } from "./follow.ts";
import { readServices, serviceOf, servicesNamed } from "./targets.ts";
import { RemoveService } from "@aether/core/internal/delivery/application/commands";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import { nameCell } from "@aether/core/internal/workloads/names/words";
import { describeLeftUsers, listUsersFirst } from "@aether/core/internal/delivery/application/removal";
import { readSharedStakesOrWarn } from "./removal.ts";

const patienceMs = 600_000;

/** `aether app remove NAME [--service NAME]`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { api } = connection;
    const only = call.text("service");
    const name = only ?? typedArgument(call, "name");
    const all = await readServices(api);
    const named = only === undefined ? servicesNamed(all, call.arg("name")) : [serviceOf(all, call.arg("name"), only)];
    const services = named.map((each) => each.name);
    const isWhole = all.every((each) => each.application !== named[0]?.application || named.includes(each));
    const jobs = (isWhole ? named[0]?.jobs : undefined) ?? [];
    const stopped = [...named, ...jobs].map(nameCell<Pick<ServiceShown, "name" | "fullName">>(all, (each) => each.name));
    const removals = services.map((service) => RemoveService.unparsed(service, {}));
    const { volumes } = await readAllStakes(api, removals);
    const mayShareVolumes = isWhole && named.length > 1;
    const shared = mayShareVolumes ? await readSharedStakesOrWarn(api, named[0]!.application, shell) : [];
    const unlisted = shared.filter((stake) => volumes.every(({ volume }) => volume !== stake.volume));
    // The question below says what stops serving.
    const stakes = { volumes: [...volumes, ...unlisted].filter((stake) => !isWhole || !losesBackups(stake)), serving: [] };
    shell.err(stakesText(stakes));
    for (const line of describeLeftUsers(all, named)) shell.err(`warning: ${line}\n`);
    if (!isWhole) await askForConsent(shell, stakes, confirmedVolumes(call));
    await confirmByName(shell, `this stops ${stopped.join(", ")} and removes the routes`, name, call.switched("yes"));
    for (const service of listUsersFirst(named)) await removeService(api, service);
    const state = call.switched("detach")
      ? "being removed"
      : await followUntil(
          { connection, call, shell },
          `${name} is removed`,
          "it goes on; see: aether app list",
          patienceMs,
          async () => {
            const left = (await readServices(api)).map((each) => each.name).filter((each) => services.includes(each));
            return left.length === 0 ? { ready: "removed" } : { waiting: `draining ${left.join(", ")}` };
          },
        );
    printResult(call, shell, { name, services, state }, `${name} is ${state}`);
    return exit.done;
  });

const losesBackups = ({ effect }: VolumeAtStake): boolean => effect === "loses-backups";

/** A shared volume may come under the policy of another service. The person has agreed to that, or the other service goes next. */
async function removeService(api: Api, service: string): Promise<void> {
  const { volumes } = await readStakes(api, RemoveService.unparsed(service, {}));
  const ids = volumes.filter(losesBackups).map(({ volume }) => volume);
  await clientOf(api).applications.remove(service, once({ query: ids.length === 0 ? {} : { confirmVolumes: ids.join(",") } }));
}
