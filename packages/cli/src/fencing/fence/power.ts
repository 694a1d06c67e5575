import type { BootOrder } from "@aether/core/internal/fencing/power/events";
import { imageUrl } from "@aether/core/internal/fencing/power/image-url";
import type { PowerRequest } from "@aether/core/internal/fencing/power/routes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { findMachineNamed } from "../../base/members/machine-name.ts";
import { orNull, readCarried } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { readFence, readPower, waitOutOutage, withNode } from "./api.ts";
import { powerActions } from "./commands.ts";

/** `aether node power NODE ACTION`. */
export const run: Run = (call, shell) => {
  const operation = powerOperation(call, shell);
  return withNode(call, shell, async (api, name) => operation(api, await findTarget(api, name)));
};

/** The name under which the fence devices are declared. A machine has them before it has a node. */
async function findTarget(api: Api, name: string): Promise<string> {
  const machine = await findMachineNamed(api, name);
  if (machine === null) return name;
  const { target, switches } = await clientOf(api).machinePower.switch(machine.name);
  if (switches > 0) return target;
  const hint = `do it by hand, or declare its BMC: aether machine bmc ${machine.name} FILE`;
  throw new Failure(exit.rejected, `machine ${machine.name} has no fence device`, hint);
}

/** Validates the command line, and returns the operation to run on a node. */
function powerOperation(call: Invocation, shell: Shell): (api: Api, node: string) => Promise<void> {
  const action = powerActions.find((each) => each === call.arg("action").toLowerCase());
  if (action === undefined)
    throw usage(
      `${JSON.stringify(call.arg("action"))} is none of ${powerActions.join(", ")}`,
      "for example: aether node power n2 status",
    );
  const from = call.text("boot-source");
  if ((action === "boot") !== (from !== undefined))
    throw usage("the action boot and --boot-source go together", "for example: aether node power box7 boot --boot-source pxe");
  if (action === "status") return (api, node) => showStatus(api, node, call, shell);
  const order = orderFor(action, from);
  return (api, node) => setNodePower(api, node, order, call, shell);
}

interface Order {
  readonly action: keyof typeof words;
  readonly boot?: BootOrder;
}

/** For each action: the verb in the confirmation prompt, and the words for the result. */
const words = {
  on: ["", "is on"],
  off: ["cuts the power of", "is off"],
  reset: ["resets", "is reset"],
  boot: ["cuts the power of, and then boots,", "boots from the chosen device"],
  eject: ["", "has no virtual media"],
} as const;

/** The API takes an eject as a boot order too. */
function orderFor(action: Order["action"], bootSource: string | undefined): Order {
  if (action === "boot") return { action, boot: bootOrder(bootSource ?? "") };
  return action === "eject" ? { action, boot: { from: action } } : { action };
}

function bootOrder(from: string): BootOrder {
  const device = (["pxe", "cdrom", "usb"] as const).find((each) => each === from.toLowerCase());
  if (device !== undefined) return { from: device };
  if (imageUrl.pattern.test(from)) return { from: "image", image: from };
  throw usage(
    `--boot-source takes pxe, cdrom, usb, or ${imageUrl.expected}`,
    "the BMC fetches the image itself, so put it on a web server",
  );
}

const readRequest = (api: Api, node: string): Promise<PowerRequest> => clientOf(api).power.request(node);

function verbOf({ action, boot }: PowerRequest): string {
  if (boot === undefined) return action;
  return boot.from === "eject" ? "eject" : "boot";
}

async function showStatus(api: Api, node: string, call: Invocation, shell: Shell): Promise<void> {
  const [status, request] = await Promise.all([readPower(api, node), orNull(readRequest(api, node))]);
  const switches = status.readings.filter(({ power }) => power !== null);
  if (switches.length === 0)
    throw new Failure(exit.rejected, `node ${node} has no fence device`, "declare one; see: aether fence levels --help");
  const lines = [
    `power of ${node}: ${status.power}`,
    switches.map(({ level, power, evidence }) => `  ${level} reads ${power}: ${evidence}`),
    request === null
      ? []
      : `last request: ${verbOf(request)} by ${request.requested.by}, ${request.state} at ${momentText(request.since)}`,
  ];
  printResult(call, shell, { ...status, request }, lines.flat().map(printable).join("\n"));
  if (status.power === "unknown")
    throw new Failure(exit.failed, `${status.readBy} can read no fence device of ${node}`, `see: aether fence levels ${node}`);
}

const missingMachine = /has no machine \S+ any more/;
/** One lookup proves no deletion, and the right step depends on the node's volumes. So the hint names no replacement. */
const deletionHint = "the cluster confirms a deletion within a minute; then follow the first remedy of: aether health";

async function setNodePower(api: Api, node: string, { action, boot }: Order, call: Invocation, shell: Shell): Promise<void> {
  const { state, contact } = (await orNull(readFence(api, node))) ?? {};
  const carried = contact === undefined ? 0 : (await readCarried(api, node)).instances.length;
  const what = `this ${words[action][0]} ${node} (${contact ?? "no node"}, ${counted(carried, "instance")})`;
  if (action !== "on" && action !== "eject") await confirmByName(shell, what, node, call.switched("yes"));
  const { index } = await (boot === undefined
    ? clientOf(api).power.set(node, once({ body: { action: action as "on" | "off" | "reset" } }))
    : clientOf(api).power.boot(node, once({ body: { boot } })));
  if (action !== "off" && (state === "requested" || state === "unproven"))
    shell.err(`note: its open fence may switch it off again; to prevent that: aether fence cancel ${node} --reason TEXT\n`);
  else if (action === "reset" && carried > 0) shell.err("note: it has work, and 10 minutes to boot before a fence\n");
  if (call.switched("detach"))
    return printResult(call, shell, { node, action, index }, `power ${action} of ${node} is requested`);

  const progress = follow(shell);
  const hint = `see: aether node power ${node} status`;
  const probe = async (): Promise<Probed<PowerRequest>> => {
    const request = await readRequest(api, node);
    // A node has one power request at a time, so a newer one has replaced this command's.
    if (request.requested.index > index)
      throw new Failure(exit.failed, `${request.requested.by} has switched ${node} since`, hint);
    if (request.state === "failed")
      throw new Failure(
        exit.failed,
        `power ${action} of ${node} failed: ${printable(request.evidence)}`,
        missingMachine.test(request.evidence) ? deletionHint : hint,
      );
    if (request.state === "done") return { ready: request };
    return { waiting: request.level === null ? `reading the fence device of ${node}` : `${request.level} is switching ${node}` };
  };
  const waiting = {
    what: `${node} ${words[action][1]}`,
    withinMs: call.duration("timeout") ?? 300_000,
    everyMs: 200,
    hint: `the request stands; ${hint}`,
    inform: (text: string) => progress.inform(text),
  };
  const done = await untilInterrupted(shell, () => waitFor(waiting, () => probe().catch(waitOutOutage)), waiting.hint);
  progress.end();
  printResult(call, shell, done, `${node} ${words[action][1]} (${done.level}: ${printable(done.evidence)})`);
}
