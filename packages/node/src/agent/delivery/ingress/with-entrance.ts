/** Adds the entrance to a node's work. The entrance's code is loaded only when the node becomes one. */
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { entrancesInView } from "@aether/core/internal/delivery/ingress/view-key";
import type { ReleaseProbe } from "@aether/core/internal/delivery/routing/release-probe";
import { certificatesFile, passwordsFile } from "../../folder.ts";
import type { NodeWorkOptions } from "../../node-work-options.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Orders, Work } from "../../ports.ts";
import { checkInstance } from "../../workloads/resources/health-check.ts";
import { copyOnDisk } from "../../workloads/resources/secret-copies.ts";
import type { Entrance } from "./entrance.ts";
import type { NetworkPorts } from "./network-ports.ts";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";

type EntranceOptions = Pick<NodeWorkOptions, "node" | "folder" | "clock" | "log" | "address" | "fetchSecrets" | "onChange"> &
  Partial<Pick<NodeWorkOptions, "key">> & { readonly network?: NetworkPorts };

/** As `aetherd agent --proxy`, it runs the built-in proxy. */
export const proxyFlag = "--proxy";

export class WithEntrance implements Work {
  readonly #work: Work;
  readonly #options: EntranceOptions;
  readonly #folder: ProxyFolder;
  readonly #hadProxy: boolean;
  #orders: Orders | undefined;
  #entrance: Entrance | undefined;
  #loading: Promise<void> | undefined;

  constructor(work: Work, options: EntranceOptions) {
    this.#work = work;
    this.#options = options;
    this.#folder = new ProxyFolder(options.folder.path);
    this.#hadProxy = this.#folder.exists;
  }

  /** The entrance goes first: a switch of traffic waits for it. */
  obey(orders: Orders): void {
    this.#orders = orders;
    this.#entrance?.obey(orders);
    if (this.#hadProxy || entrancesInView.has(orders.view, this.#options.node))
      this.#loading ??= this.#load().catch((error: unknown) =>
        this.#options.log.warn("entrance-stuck", { why: reasonOf(error) }),
      );
    this.#work.obey(orders);
  }

  observe(): ReturnType<Work["observe"]> {
    const seen = this.#work.observe();
    const own = this.#entrance?.observe();
    return own === undefined
      ? seen
      : { ...seen, running: [...seen.running, ...own.running], states: { ...own.states, ...seen.states } };
  }

  async traffic(routings: unknown): Promise<unknown> {
    await this.#loading;
    return this.#entrance?.traffic(routings as readonly string[]) ?? [];
  }

  probe = async (probe: ReleaseProbe): Promise<unknown> => this.#entrance?.probe(probe) ?? null;

  readFrontPages = async (service: unknown): Promise<unknown> => this.#entrance?.readFrontPages(String(service)) ?? null;

  answersChallenge = (token: unknown): boolean => this.#entrance?.answersChallenge(String(token)) === true;

  /** The proxy keeps running after this. */
  async close(): Promise<void> {
    await this.#loading;
    await this.#entrance?.close();
  }

  async #load(): Promise<void> {
    const [{ Entrance }, { GuardedProxy }] = await Promise.all([import("./entrance.ts"), import("./guarded-proxy.ts")]);
    const builtin = [process.execPath, process.argv[1] ?? "", "agent", proxyFlag];
    const readSecret = async (path: string): Promise<string> => {
      const [found = { fault: "this agent fetches no secrets", isOutage: false }] =
        (await this.#options.fetchSecrets?.([path])) ?? [];
      if ("fault" in found) throw Object.assign(new Error(found.fault), { isOutage: found.isOutage });
      const decoded = decodeText(Buffer.from(found.value, "base64"));
      return "text" in decoded ? decoded.text : "";
    };
    const { folder, key } = this.#options;
    const copy =
      key === undefined
        ? {}
        : { certificateCopy: copyOnDisk(folder, key, certificatesFile), passwordCopy: copyOnDisk(folder, key, passwordsFile) };
    this.#entrance = new Entrance({
      ...this.#options,
      ...copy,
      readSecret,
      checkInstance,
      repeatRequest: async (request) => (await import("./repeat-request.ts")).repeatRequest(request),
      proxy: new GuardedProxy(this.#folder, builtin),
    });
    if (this.#orders !== undefined) this.#entrance.obey(this.#orders);
  }
}
