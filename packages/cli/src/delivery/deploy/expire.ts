import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followUntil } from "./follow.ts";
import { readServices } from "./targets.ts";

const patienceMs = 600_000;

/** `aether app expire NAME`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const { api } = connection;
    const name = call.arg("name");
    const readOwn = async () => (await readServices(api)).filter(({ application }) => application === name);
    // Anything but a preview with a lifetime gets the cluster's refusal, and no question before it.
    if ((await readOwn()).some(({ expiresAt }) => expiresAt !== undefined))
      await confirmByName(shell, await describeExpiry(api, name), name, call.switched("yes"));
    await clientOf(api).applications.expire(name, once());
    const checkRemoved = async () => {
      const left = (await readOwn()).map((service) => service.name);
      return left.length === 0 ? { ready: "removed" } : { waiting: `draining ${left.join(", ")}` };
    };
    const state = call.switched("detach")
      ? "being removed"
      : await followUntil(
          { connection, call, shell },
          `${name} is removed`,
          "it goes on; see: aether app list",
          patienceMs,
          checkRemoved,
        );
    printResult(call, shell, { name, state }, `${name} is ${state}`);
    return exit.done;
  });

async function describeExpiry(api: Api, application: string): Promise<string> {
  const { items: volumes } = await allItems(api, volumesRoute, {});
  const names = volumes.flatMap(({ fullName = "", deleting }) =>
    !deleting && fullName.startsWith(`${application}/`) ? fullName : [],
  );
  const listed = names.length === 0 ? "" : ` (${names.join(", ")})`;
  return `this removes ${application}, and deletes its volumes${listed} and its own secrets`;
}
