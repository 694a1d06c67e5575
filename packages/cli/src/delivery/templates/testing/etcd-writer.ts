/** Writes one key after another to the etcd of a local cluster, through each member in turn, and remembers which were acknowledged. */
import { setTimeout as sleep } from "node:timers/promises";

const membersMax = 5;
const writesMax = 100_000;
const pauseMs = 50;

const encode = (text: string): string => Buffer.from(text).toString("base64");

export class EtcdWriter {
  readonly acknowledged: string[] = [];
  #hosts: readonly string[] = [];
  #writing: Promise<void> | undefined;
  #isStopped = false;

  /** `subnet`: the first three numbers of the members' loopback addresses. */
  start(subnet: string): void {
    if (!subnet.startsWith("127.")) throw new Error(`"${subnet}" is not on loopback`);
    this.#hosts = Array.from({ length: membersMax }, (_, slot) => `${subnet}.${slot + 1}`);
    this.#writing = this.#write();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#writing;
  }

  /** For each member that answers with a quorum behind it: the acknowledged keys that it lacks. */
  async findMissing(): Promise<readonly (readonly string[])[]> {
    const expected = [...this.acknowledged];
    const range = { key: encode("write/"), range_end: encode("write0"), keys_only: true };
    const answers = await Promise.all(this.#hosts.map((host) => call(host, "range", range)));
    return answers
      .filter((answer) => answer !== undefined)
      .map(({ kvs = [] }) => {
        const stored = new Set(kvs.map(({ key }) => key));
        return expected.filter((key) => !stored.has(encode(key)));
      });
  }

  async #write(): Promise<void> {
    for (let count = 0; count < writesMax && !this.#isStopped; count++) {
      const key = `write/${count}`;
      const answer = await call(this.#hosts[count % membersMax] ?? "", "put", { key: encode(key), value: encode("x") });
      if (answer !== undefined) this.acknowledged.push(key);
      await sleep(pauseMs);
    }
  }
}

/** Undefined unless etcd has answered with success. */
async function call(host: string, method: string, body: object): Promise<{ kvs?: readonly { key: string }[] } | undefined> {
  try {
    const request = { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(3_000) };
    const response = await fetch(`http://${host}:2379/v3/kv/${method}`, request);
    const answer = (await response.json()) as { kvs?: readonly { key: string }[] };
    return response.ok ? answer : undefined;
  } catch {
    return undefined;
  }
}
