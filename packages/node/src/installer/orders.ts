/** The installer's main loop: it asks the cluster for its next order and carries it out, until the machine is to reboot. */
import type { MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import type { Order } from "@aether/core/internal/metal/install-protocol/calls";
import type { Bench } from "./attempt.ts";
import { bootDiskNext } from "./boot-order.ts";
import { pauseMs } from "./cluster.ts";
import { faultText } from "./fault.ts";
import { install } from "./install-order.ts";
import { testHardware } from "./test-order.ts";
import { wipeMachine } from "./wipe-order.ts";

export interface OrderPorts extends Bench {
  readonly inspect: () => Promise<MachineInventory>;
  /** Opens or closes the root shells of a rescue. */
  readonly shells: (areOpen: boolean) => void;
  readonly sleep: (ms: number) => Promise<void>;
  /** A clock that only goes forward. */
  readonly now: () => number;
}

/** Without an answer for this long the machine reboots. That resets its NICs, or returns it to the system that it came from. */
const silenceMsMax = 30 * 60_000;
const failurePauseMsMax = 60_000;

/** Returns when the machine should reboot. */
export async function followOrders(ports: OrderPorts): Promise<void> {
  const { cluster, inform, now } = ports;
  let after: string | undefined;
  let failures = 0;
  let heardAt = now();
  let isRescue = false;
  while (isRescue || now() - heardAt < silenceMsMax) {
    try {
      const order = await cluster.call("order", after === undefined ? {} : { after });
      // An inspection during a rescue leaves its shells open.
      heardAt = now();
      isRescue = order.order === "rescue" || (isRescue && order.order === "inspect");
      after = undefined;
      if (!isRescue) ports.shells(false);
      const outcome = await carryOut(ports, order);
      if (outcome === "reboot") return;
      if (outcome === "wait") after = order.tag;
      // The silence counts from the end of the order, because an erasure can take days.
      heardAt = now();
      failures = 0;
    } catch (error) {
      inform(`error: ${faultText(error)}`);
      await ports.sleep(pauseMs(3 + failures++, failurePauseMsMax));
    }
  }
  inform(`the cluster has given no order for ${silenceMsMax / 60_000} minutes; rebooting`);
}

async function carryOut(ports: OrderPorts, order: Order): Promise<"ask" | "wait" | "reboot"> {
  const { inform } = ports;
  switch (order.order) {
    case "wait":
      inform(`waiting: ${order.reason}${order.next && `; next: ${order.next}`}`);
      return "wait";
    case "inspect": {
      const facts = await ports.inspect();
      await ports.cluster.call("facts", { facts });
      ports.reported.splice(0, Infinity, ...facts.disks);
      return "ask";
    }
    case "test":
      await testHardware(ports, order);
      return "ask";
    case "install":
      await install(ports, order);
      return "ask";
    case "wipe":
      await wipeMachine(ports, order);
      return "ask";
    case "rescue":
      inform("rescue: this console is a root shell, and no disk is mounted or changed");
      ports.shells(true);
      return "wait";
    case "boot-disk":
      return bootDisk(ports, order.reason);
    default:
      inform("waiting: the cluster gives an order that this image does not know; boot a newer image");
      return "wait";
  }
}

async function bootDisk({ box, inform, sleep }: OrderPorts, reason: string): Promise<"wait" | "reboot"> {
  try {
    const disk = await bootDiskNext(box);
    if (disk === null) inform(`waiting: ${reason}, but no disk holds a system to start`);
    else inform(`${reason}; rebooting from ${disk.facts.name}. The medium may be removed`);
    return disk === null ? "wait" : "reboot";
  } catch (error) {
    inform(`${reason}, but the firmware takes no boot entry (${faultText(error)}). Remove the medium; rebooting in 30 s`);
    await sleep(30_000);
    return "reboot";
  }
}
