/** Changes HAProxy's certificates without a reload. It also writes them to files, which the next reload reads. */
import { normalPem } from "../pem.ts";
import type { ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { digestOf } from "../sticky-sessions.ts";
import type { RuntimeApi } from "./runtime-api.ts";

const list = "certificates.list";
const fileOf = (host: string): string => `${digestOf(host)}.pem`;
/** A crt-list line with an SNI filter. Without it HAProxy would serve the certificate for every name in it, also for another tenant's host. */
const lineOf = (host: string): string => `${fileOf(host)} ${host.replaceAll(/(?!^\*\.)[^a-z0-9.-]/g, "_")}`;

export class HaproxyCertificates {
  readonly #folder: ProxyFolder;
  readonly #api: RuntimeApi;
  /** What the worker has, by file. Null: not known. */
  #loaded: Map<string, string | null> | null = null;

  constructor(folder: ProxyFolder, api: RuntimeApi) {
    this.#folder = folder;
    this.#api = api;
  }

  /** Resolves with the certificates that HAProxy did not take. It keeps the earlier ones of those hosts. */
  async apply(certificates: ProxyTable["certificates"]): Promise<readonly string[]> {
    const loaded = this.#loaded ?? new Map(await this.#listed());
    const hosts = Object.keys(certificates);
    const faults: string[] = [];
    let isChanged = this.#loaded === null;
    this.#loaded = null;
    for (const [host, pem] of Object.entries(certificates)) {
      if (pem === null || loaded.get(fileOf(host)) === pem) continue;
      const fault = await this.#load(host, pem, loaded.has(fileOf(host)));
      if (fault === null) loaded.set(fileOf(host), pem);
      else faults.push(`the certificate of ${host}: ${fault}`);
      isChanged = true;
    }
    const wanted = new Set(hosts.map(fileOf));
    const gone = [...loaded.keys()].filter((file) => !wanted.has(file));
    for (const file of gone) loaded.delete(file);
    if (isChanged || gone.length > 0)
      this.#folder.write(list, hosts.flatMap((host) => (loaded.has(fileOf(host)) ? [`${lineOf(host)}\n`] : [])).join(""));
    for (const file of gone) {
      await this.#api.ask(`del ssl crt-list ${list} ${file};del ssl cert ${file}`);
      this.#folder.remove(file);
    }
    this.#loaded = loaded;
    return faults;
  }

  async #listed(): Promise<readonly (readonly [string, null])[]> {
    return [...(await this.#api.ask(`show ssl crt-list ${list}`)).matchAll(/^\w+\.pem/gm)].map(([file]) => [file, null]);
  }

  async #load(host: string, text: string, isListed: boolean): Promise<string | null> {
    const file = fileOf(host);
    const parsed = normalPem(text);
    if ("fault" in parsed) return parsed.fault;
    if (!isListed) await this.#api.ask(`new ssl cert ${file}`);
    const set = await this.#api.ask(`set ssl cert ${file} <<\n${parsed.chain}${parsed.key}`);
    let answer = set.startsWith("Transaction") ? await this.#api.ask(`commit ssl cert ${file}`) : set;
    if (answer.includes("Success!") && !isListed) answer = await this.#api.ask(`add ssl crt-list ${list} <<\n${lineOf(host)}\n`);
    if (answer.includes("Success!")) {
      this.#folder.write(file, parsed.chain + parsed.key);
      return null;
    }
    await this.#api.ask(`abort ssl cert ${file}`);
    return `HAProxy refuses it: ${answer.trim().replaceAll(/\s+/g, " ").slice(0, 200)}`;
  }
}
