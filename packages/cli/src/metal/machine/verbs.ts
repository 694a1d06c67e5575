/** The commands that change a machine's phase. */
import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import { consentTo, type Consent } from "@aether/core/internal/cluster/consent/commands";
import { clientOf, once, type Api, type Written } from "../../base/context/api.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { confirmDiskLoss } from "../../storage/volume/disk-stakes.ts";
import { readMachine, withMachine } from "./api.ts";
import { followMachines, type Asked, type Goal } from "./follow.ts";
import { statusText, testsText, titleOf, wipesText } from "./text.ts";
import { withConnection, runWithApi } from "../../base/context/connection.ts";

const serves = ({ phase, request }: MachineDetail): boolean => (phase === "active" || phase === "draining") && request === null;
const hasNode = ({ phase }: MachineDetail): boolean => ["active", "draining", "rescue", "reprovisioning"].includes(phase);
const active: Goal = { what: "active", isReached: serves };

const choiceOf = (call: Invocation) => ({ class: call.text("class"), pool: call.text("pool"), node: call.text("node") });

/** Follows the machines to the goal, unless it is null or `--detach` is given, and prints them. `-o json` has one line for each. */
async function finish(api: Api, asked: readonly Asked[], goal: Goal | null, call: Invocation, shell: Shell): Promise<void> {
  const machines =
    goal === null || call.switched("detach")
      ? await Promise.all(asked.map(({ name }) => readMachine(api, name)))
      : await followMachines(api, asked, goal, call, shell);
  for (const machine of machines) {
    const { waits } = machine;
    // A next step that only says to look at the machine's history is not printed.
    const next = waits === null || waits.next.includes(" history ") ? "" : `\nnext: ${printable(waits.next)}`;
    printResult(call, shell, machine, statusText(machine) + next);
  }
}

/** The machine's name with the index of the entry that holds the request. */
const requested = async (name: string, written: Promise<Written>): Promise<Asked> => ({ name, index: (await written).index });

export const approve: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const given = call.texts("machine");
    const names = new Set<string>();
    const asked = new Array<Asked>();
    if (given.length > 1 && call.text("node") !== undefined)
      throw usage("--node names one machine's node", "approve them one by one");
    // All names are resolved first: a machine may be named twice, also by its node, and a wrong name then approves nothing.
    for (const name of given) names.add((await readMachine(api, name)).name);
    for (const name of names)
      asked.push(await requested(name, clientOf(api).machines.approve(name, once({ body: choiceOf(call) }))));
    await finish(api, asked, active, call, shell);
  });

function parseForceFlags(call: Invocation) {
  const force = call.switched("force");
  const reason = call.text("reason");
  if (force && (reason ?? "").trim() === "") throw usage("--force needs --reason", "say why: it stays in the history");
  return { force, reason };
}

/** Without --force the cluster waits until the machine's node has no volume. With it, each volume needs consent. */
export async function confirmVolumeLoss(
  api: Api,
  machine: MachineDetail,
  disk: "erased" | "kept",
  call: Invocation,
  shell: Shell,
): Promise<Consent> {
  if (!call.switched("force")) return {};
  const confirmed = confirmedVolumes(call);
  // A machine that has failed keeps the node that it had.
  const mayHaveVolumes = hasNode(machine) || machine.phase === "failed";
  if (!mayHaveVolumes || machine.node === null) return consentTo(confirmed);
  return consentTo(await confirmDiskLoss(api, shell, machine.node, confirmed, disk));
}

/** Shows the disks to be wiped, asks for consent, and returns their ids. The cluster refuses the request if it would wipe others by then. */
async function consentedDisks(
  api: Api,
  machine: MachineDetail,
  query: { readonly verb: "install" | "release" },
  call: Invocation,
  shell: Shell,
): Promise<readonly string[]> {
  const { wipes, refusal } = await clientOf(api).machines.wipes(machine.name, { query });
  // Nothing to ask: the request that follows will be refused, with a hint.
  if (refusal !== null) return [];
  shell.err(`disks of ${titleOf(machine)} that are wiped:\n${wipesText(wipes).join("\n") || "  none"}\n`);
  const what = `this wipes ${counted(wipes.length, "disk")} of ${titleOf(machine)}`;
  if (!call.switched("consent-wipe") && !shell.inIsTerminal)
    throw new Failure(
      exit.rejected,
      `${what}, and there is no terminal to confirm it on`,
      "add --consent-wipe if this is what you want",
    );
  await confirmByName(shell, what, machine.node ?? machine.name, call.switched("consent-wipe"));
  return wipes.map(({ id }) => id);
}

const installing =
  (verb: "install" | "reinstall"): Run =>
  (call, shell) =>
    withMachine(call, shell, async (api, before) => {
      const { pool, ...choice } = choiceOf(call);
      const options = { ...choice, pool, ...parseForceFlags(call) };
      // The cluster refuses to install a machine that has a node, so no consent is asked for first.
      const isRefused = verb === "install" && hasNode(before);
      const disks = isRefused ? [] : await consentedDisks(api, before, { verb: "install", ...choice }, call, shell);
      const consent = isRefused ? {} : await confirmVolumeLoss(api, before, "erased", call, shell);
      const written = clientOf(api).machines[verb](before.name, once({ body: { ...options, disks, ...consent } }));
      const asked = await requested(before.name, written);
      const isReached = (now: MachineDetail) => serves(now) && now.system?.plan !== before.system?.plan;
      await finish(api, [asked], { what: "active with a new system", isReached }, call, shell);
    });

export const install = installing("install");
export const reinstall = installing("reinstall");

export const release: Run = (call, shell) =>
  withMachine(call, shell, async (api, machine) => {
    const body = {
      ...parseForceFlags(call),
      disks: hasNode(machine) ? await consentedDisks(api, machine, { verb: "release" }, call, shell) : [],
    };
    const goal: Goal = { what: "released", isReached: ({ request, disks }) => request === null && disks === "clean" };
    const consent = hasNode(machine) ? await confirmVolumeLoss(api, machine, "erased", call, shell) : {};
    const written = clientOf(api).machines.release(machine.name, once({ body: { ...body, ...consent } }));
    await finish(api, [await requested(machine.name, written)], goal, call, shell);
  });

export const retire: Run = (call, shell) =>
  withMachine(call, shell, async (api, machine) => {
    const options = parseForceFlags(call);
    const keepDisks = call.switched("keep-disks");
    if (keepDisks && call.switched("consent-wipe"))
      throw usage("give either --keep-disks or --consent-wipe", "see: aether machine retire --help");
    const wipes = !keepDisks && hasNode(machine);
    const disks = wipes ? await consentedDisks(api, machine, { verb: "release" }, call, shell) : [];
    const consent = await confirmVolumeLoss(api, machine, wipes ? "erased" : "kept", call, shell);
    const written = clientOf(api).machines.retire(machine.name, once({ body: { ...options, keepDisks, disks, ...consent } }));
    const asked = await requested(machine.name, written);
    await finish(api, [asked], { what: "retired", isReached: ({ phase }) => phase === "retired" }, call, shell);
  });

export const rescue: Run = (call, shell) =>
  withMachine(call, shell, async (api, { name }) => {
    if (call.switched("end"))
      return finish(api, [await requested(name, clientOf(api).machines.endRescue(name, once()))], active, call, shell);
    const asked = await requested(
      name,
      clientOf(api).machines.rescue(name, once({ body: { force: call.switched("force"), reason: call.text("reason") } })),
    );
    await finish(api, [asked], { what: "in rescue", isReached: ({ phase }) => phase === "rescue" }, call, shell);
  });

const withTestedMachine = (call: Invocation, shell: Shell, use: (api: Api, name: string) => Promise<void>): Promise<number> =>
  withConnection(call, shell, async ({ api }) => {
    await use(api, (await readMachine(api, call.arg("machine"))).name);
    return exit.done;
  });

export const test: Run = (call, shell) =>
  withTestedMachine(call, shell, async (api, name) => {
    const asked = await requested(name, clientOf(api).machines.test(name, once()));
    if (call.switched("detach")) return finish(api, [asked], null, call, shell);
    const goal: Goal = { what: "tested", isReached: ({ phase, tests }) => phase !== "inspected" || tests?.state === "passed" };
    for (const machine of await followMachines(api, [asked], goal, call, shell))
      printResult(call, shell, machine, `${testsText(machine)}\n${statusText(machine)}`);
  });

export const accept: Run = (call, shell) =>
  withTestedMachine(call, shell, async (api, name) => {
    const written = clientOf(api).machines.accept(name, once({ body: { reason: call.text("reason") as string } }));
    await finish(api, [await requested(name, written)], null, call, shell);
  });

export const cancel: Run = (call, shell) =>
  withMachine(call, shell, async (api, { name }) =>
    finish(api, [await requested(name, clientOf(api).machines.cancel(name, once()))], null, call, shell),
  );

export const fail: Run = (call, shell) =>
  withMachine(call, shell, async (api, { name }) =>
    finish(
      api,
      [await requested(name, clientOf(api).machines.fail(name, once({ body: { reason: call.text("reason") as string } })))],
      null,
      call,
      shell,
    ),
  );

export const forget: Run = (call, shell) =>
  withMachine(call, shell, async (api, { name }) =>
    printResult(
      call,
      shell,
      await requested(name, clientOf(api).machines.forget(name, once())),
      `${name} is forgotten; if it boots the image, it is discovered again`,
    ),
  );

export const adopt: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const { index, answer } = await clientOf(api).machines.adopt(await nodeNamed(api, call.arg("node")), once());
    const { machine: name } = answer;
    if (!call.switched("detach"))
      await waitFor(
        {
          what: `the agent of ${name} has reported`,
          withinMs: 60_000,
          everyMs: 200,
          hint: `it is adopted; see: aether machine show ${name}`,
        },
        async () => ((await readMachine(api, name)).boot === null ? { waiting: "no report yet" } : { ready: null }),
      );
    await finish(api, [{ name, index }], null, call, shell);
  });
