import { DeleteVolume } from "@aether/core/internal/storage/volume/commands";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { readVolume, requireVolume, watchDeletion } from "../../base/placement/volumes.ts";
import { readCatalogs } from "../backup/api.ts";
import { removalText } from "../backup/text.ts";
import { confirmCompanions } from "./kept-companions.ts";
import { runVerb } from "../backup/volume.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";
import { nameFor } from "../../base/terminal/command.ts";

/** `aether volume remove ID`. */
export const run: Run = (call, shell) => {
  const [part, other] = [
    ...(call.switched("kept-copy") ? [{ flag: "--kept-copy", remove: removeKeptCopy }] : []),
    ...(call.text("snapshot") === undefined ? [] : [{ flag: "--snapshot", remove: runVerb("removeSnapshot") }]),
    ...(call.text("copy") === undefined ? [] : [{ flag: "--copy", remove: removeCopy }]),
  ];
  if (other !== undefined) throw usage(`${part?.flag} and ${other.flag} exclude each other`, "give one of them");
  return (part?.remove ?? removeVolume)(call, shell);
};

interface Removal {
  /** What is waited for: "the copy is deleted". */
  readonly what: string;
  readonly node: string;
  /** The command that shows the order. */
  readonly showCommand: string;
  readonly isPending: () => Promise<boolean>;
}

/** A node that is away confirms only when it returns. */
function awaitRemoval(call: Invocation, { what, node, showCommand, isPending }: Removal): Promise<null> {
  const hint = `see: ${showCommand}`;
  const waiting = { what, withinMs: call.duration("timeout") ?? 120_000, hint };
  return waitFor(waiting, async () =>
    (await isPending()) ? { waiting: `${node} has not confirmed it; the order stands if you stop waiting` } : { ready: null },
  );
}

const removeCopy: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const name = nameFor(call, id);
    const node = call.text("copy")?.toLowerCase() ?? "";
    const removed = !call.switched("detach");
    if (node === "") throw usage("--copy takes a node", `see: aether volume show ${name}`);
    await requireVolume(api, id);
    await confirmByName(shell, `this removes the copy of ${name} on ${node} for good`, node, call.switched("yes"));
    const { index } = await clientOf(api).workloads.removeVolumeCopy(id, node, once());
    if (removed)
      await awaitRemoval(call, {
        what: "the copy is removed",
        node,
        showCommand: `aether volume show ${name}`,
        isPending: async () => (await readVolume(api, id))?.copies?.some((copy) => copy.node === node) === true,
      });
    printResult(
      call,
      shell,
      { id, node, index, removed },
      `the copy of ${name} on ${node} is ${removed ? "removed" : "being removed"}`,
    );
    return exit.done;
  });

const removeKeptCopy: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const name = nameFor(call, id);
    const deleted = !call.switched("detach");
    const { spareCopy } = await requireVolume(api, id);
    if (spareCopy === undefined)
      throw new Failure(exit.notFound, `no node keeps a copy of ${name}`, `see: aether volume show ${name}`);
    const { migration, node } = spareCopy;
    const { companions, agreed } = await confirmCompanions(api, shell, id, spareCopy, confirmedVolumes(call));
    await confirmByName(
      shell,
      `this deletes what migration ${migration} has left on ${node} for good`,
      name,
      call.switched("yes"),
    );
    const query = { confirmVolumes: agreed.join() };
    const { index } = await clientOf(api).volumeMigrations.discardSource(migration, { query, ...once() });
    const failIfStuck = watchDeletion();
    if (deleted)
      await awaitRemoval(call, {
        what: "the copy is deleted",
        node,
        showCommand: `aether node show ${node}`,
        async isPending() {
          const volume = await readVolume(api, id);
          if (volume?.spareCopy?.migration !== migration) return false;
          failIfStuck(volume);
          return true;
        },
      });
    printResult(
      call,
      shell,
      { id, node, index, deleted, ...(companions.length > 0 && { companions }) },
      `the copy of ${name} on ${node} is ${deleted ? "deleted" : "being deleted"}`,
    );
    return exit.done;
  });

async function refuseVolumeInUse(api: Api, id: string, name: string, workload: string): Promise<never> {
  const refusal = await clientOf(api)
    .stakes.preview({ body: { command: DeleteVolume.unparsed(id, {}), uploads: [] } })
    .catch((error: unknown) => error);
  const isExplained = refusal instanceof Failure && refusal.reason === "conflict";
  const nameOf = await lookUpFullNames(api, "workload", [workload]);
  throw new Failure(
    exit.rejected,
    `volume ${name} is in use`,
    isExplained ? refusal.hint : `first: aether workload stop ${nameOf(workload)}`,
  );
}

const removeVolume: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const id = call.arg("volume");
    const name = nameFor(call, id);
    const {
      node,
      inUse,
      replication,
      standalone,
      copies: held = [],
      workload = id.split(".")[0] ?? id,
    } = await requireVolume(api, id);
    if (standalone?.attachment != null)
      throw new Failure(
        exit.rejected,
        `volume ${name} is attached to ${standalone.attachment.instance}`,
        `first: aether volume detach ${name}`,
      );
    // The member names the instance to stop. It is asked now, so that nobody confirms a deletion that is then refused.
    if (inUse) await refuseVolumeInUse(api, id, name, workload);
    const others = replication?.node ?? held.flatMap((copy) => (copy.node === node ? [] : copy.node)).join(" and ");
    const replica = others === "" ? "" : `, and its replica on ${others},`;
    const copies = removalText((await readCatalogs(api, id)).get(id));
    await confirmByName(
      shell,
      `this deletes the data of ${name}${node && ` on ${node}`}${replica} for good${copies}`,
      name,
      call.switched("yes"),
    );
    const { index } = await clientOf(api).workloads.deleteVolume(id, once());
    const deleted = !call.switched("detach");
    const failIfStuck = watchDeletion();
    if (deleted)
      await awaitRemoval(call, {
        what: `${name} is deleted`,
        node,
        showCommand: `aether node show ${node}`,
        async isPending() {
          const volume = await readVolume(api, id);
          if (volume?.deleting !== true) return false;
          failIfStuck(volume);
          return true;
        },
      });
    printResult(call, shell, { id, node, index, deleted }, `volume ${name} is ${deleted ? "deleted" : "being deleted"}`);
    return exit.done;
  });
