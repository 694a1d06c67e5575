/** The agent's side of the built-in proxy: one line of JSON each way on a Unix socket. */
import { isProxyTooOldFor, withListedProxies } from "../../../old-data/old-relays-and-proxies.ts";
import { exchange } from "../../../helper-process/control-socket.ts";
import type { ProxyProgram } from "../guarded-proxy.ts";
import type { Cut, Proxy, ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";

export const controlSocket = "control.sock";

export type Order =
  | { readonly t: "apply"; readonly table: ProxyTable }
  | { readonly t: "cut"; readonly cut: Cut }
  | { readonly t: "traffic"; readonly routings: readonly string[] }
  | { readonly t: "draining" | "finish" | "level" };

export class BuiltinProxy implements ProxyProgram {
  readonly #folder: ProxyFolder;
  readonly #command: readonly string[];

  constructor(folder: ProxyFolder, command: readonly string[]) {
    this.#folder = folder;
    this.#command = command;
  }

  /** There is no configuration to write: the proxy opens its ports when it gets its first table. */
  prepare = async (): Promise<readonly string[]> => this.#command;
  ping = (): Promise<void> => this.#ask({ t: "draining" });
  finish = (): Promise<void> => this.#ask({ t: "finish" });
  apply = (table: ProxyTable): ReturnType<Proxy["apply"]> => this.#ask({ t: "apply", table: withListedProxies(table) });
  draining = (): ReturnType<Proxy["draining"]> => this.#ask({ t: "draining" });
  cut = (cut: Cut): Promise<void> => this.#ask({ t: "cut", cut });
  traffic = (routings: readonly string[]): ReturnType<Proxy["traffic"]> => this.#ask({ t: "traffic", routings });

  isOutdated = async (table: ProxyTable): Promise<boolean> =>
    table.settings.proxyProtocol === true || isProxyTooOldFor(table, this.#folder.pathOf(controlSocket));

  async #ask<T>(order: Order): Promise<T> {
    const text = await exchange(this.#folder.pathOf(controlSocket), JSON.stringify(order));
    const { result, fault } = JSON.parse(text || '{"fault":"the proxy has ended"}') as {
      readonly result: T;
      readonly fault?: string;
    };
    if (fault !== undefined) throw new Error(fault);
    return result;
  }
}
