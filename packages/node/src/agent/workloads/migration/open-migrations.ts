/** Puts together the migrations of a real node. Their code is loaded when it is first needed. */
import type { Orders } from "../../ports.ts";
import { LazyMigrations, type LazyPorts } from "./lazy-migrations.ts";
import type { QemuDriver } from "./qemu-driver.ts";

type DriverPorts = ConstructorParameters<typeof QemuDriver>[0];

export function openMigrations(
  ports: Omit<LazyPorts, "load">,
  driverPorts: DriverPorts,
  obeyAgain: (orders: Orders) => void,
): LazyMigrations {
  const load: LazyPorts["load"] = async (given) => {
    const { Migrations } = await import("./migrations.ts");
    const qemu = await import("./qemu-driver.ts");
    return new Migrations({ ...given, driver: new qemu.QemuDriver(driverPorts) });
  };
  return new LazyMigrations({ ...ports, load }, obeyAgain);
}
