/** The program inside the generic image: docs/internals/metal.md. */
import { networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { thisHost as box } from "../host/boot/host.ts";
import { findNics } from "../host/hardware/nics.ts";
import { inspectHardware, machineIdentity } from "../host/hardware/inspect.ts";
import { factAt } from "../host/hardware/sysfs.ts";
import { InstallClient } from "./client.ts";
import { Cluster } from "./cluster.ts";
import { consoleLine, openConsole } from "./console.ts";
import { faultText } from "./fault.ts";
import { createNicActivator } from "./network/bring-up.ts";
import { Neighbours } from "./network/neighbours.ts";
import { followOrders } from "./orders.ts";
import { readOrigin, unknownOrigin } from "./origin.ts";
import { imageSettings, withAccess, type Settings } from "./settings.ts";

/** Failed tries before the console reports them: the first ones fail while DHCP is under way. */
const quietTries = 4;

async function run(settings: Settings): Promise<void> {
  const screen = openConsole(box.root);
  const report = (text: string): void => {
    const name = `machine ${cluster.machine}`;
    screen.inform(cluster.machine === null || text.startsWith(`${name} `) ? text : `${name}: ${text}`);
  };
  const { serial, uuid, macs } = machineIdentity(box.root);
  screen.inform(`installer on serial ${serial ?? "none"}, UUID ${uuid ?? "none"}, MAC ${macs.join(" ") || "none"}`);
  const neighbours = new Neighbours(box, settings.lldpSeconds);
  const newNics = createNicActivator(box, settings.network, (line) => screen.inform(line));
  const keepNetwork = async (): Promise<void> => neighbours.listen(await newNics());
  const unread = (error: unknown) => (screen.inform(`the boot medium cannot be read: ${faultText(error)}`), unknownOrigin);
  const [origin] = await Promise.all([readOrigin(box).catch(unread), keepNetwork()]);
  const { addresses, token } = withAccess(settings, origin.access);
  const cluster: Cluster = new Cluster({
    client: new InstallClient(addresses, token),
    announcement: async () => ({
      token: token.secret,
      identity: machineIdentity(box.root),
      boot: factAt(box.root, "proc/sys/kernel/random/boot_id"),
      canTest: true,
    }),
    async onRetry({ message }, tries) {
      if (tries >= quietTries) report(`waiting: ${message} (${linksText()})`);
      await keepNetwork();
    },
    sleep,
  });
  if (origin.esp !== null) report("started from the installer's copy on the disk");
  report(`calling the cluster at ${addresses.join(", ")}`);
  const inspect = async () => {
    report(`inspecting the hardware (${linksText()})`);
    await neighbours.settled((seconds) => report(`listening for the switches' LLDP, at most ${seconds} s`));
    const facts = await inspectHardware(box.root);
    return { ...facts, nics: neighbours.added(facts.nics) };
  };
  const shells = (areOpen: boolean): void => screen.shells(areOpen);
  await followOrders({
    box,
    cluster,
    inform: report,
    origin,
    addresses,
    reported: [],
    inspect,
    shells,
    sleep,
    now: () => performance.now(),
  });
  await box.run(["reboot", "-f"]);
}

const linksText = (): string =>
  findNics(box.root, networkInterfaces())
    .map(({ name, carrier, addresses }) => {
      const routable = addresses.filter((address) => !address.startsWith("fe80:"));
      return `${name} ${carrier ? routable.join(" ") || "has no address" : "has no link"}`;
    })
    .join(", ") || "no NIC has a driver in this image";

try {
  const settings = imageSettings(box.root);
  if (settings === null) {
    process.stderr.write("error: the installer runs only in Aether's generic image\nhint: make one with: aether image build\n");
    process.exit(2);
  }
  await run(settings);
} catch (error) {
  process.stdout.write(consoleLine(`error: ${faultText(error)}`));
}
process.exit(1);
