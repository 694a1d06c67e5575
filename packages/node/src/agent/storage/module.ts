/** DRBD on an agent. Nothing of it is loaded unless AETHER_DRBD is set. The other drivers and replication are parts of `NodeWork`. */
import type { Report } from "@aether/core/internal/cluster/agent/events";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { AgentModule } from "../module-contract.ts";
import type { Orders } from "../ports.ts";
import type { DrbdDriver } from "./drbd/driver.ts";

const retryMs = 30_000;

export const storageModule: AgentModule = ({ options, work, signal }, inner) => {
  if (!process.env["AETHER_DRBD"]) return {};
  let opened: { readonly driver: DrbdDriver; readonly drbd: NonNullable<Report["drbd"]> } | undefined;
  let orders: Orders | undefined = undefined;
  let fault: string = "";
  const open = async (): Promise<DrbdDriver> => {
    const host = await (await import("./drbd/kernel.ts")).openDrbd();
    const { DrbdDriver: Driver } = await import("./drbd/driver.ts");
    signal.throwIfAborted();
    const driver = new Driver(options, options.folder.path, host);
    opened = { driver, drbd: { address: host.address, version: host.version } };
    if (orders !== undefined) driver.obey(orders);
    options.onChange();
    return driver;
  };
  const tryToOpen = (): void => {
    const opening = open();
    work.runtimes.drbd = () => opening;
    opening.catch((error: unknown) => {
      if (signal.aborted) return;
      if (fault !== errorText(error)) options.log.warn("no-drbd", { why: (fault = errorText(error)) });
      setTimeout(tryToOpen, retryMs).unref();
    });
  };
  tryToOpen();
  return {
    work: {
      obey(next) {
        opened?.driver.obey(next);
        orders = next;
        inner.obey(next);
      },
      observe() {
        const seen = inner.observe();
        // A deletion and a lost promotion are receipts of the same thing, and come first.
        return opened ? { ...seen, drbd: opened.drbd, states: { ...opened.driver.followers.states, ...seen.states } } : seen;
      },
    },
    close: async () => opened?.driver.close(),
  };
};
