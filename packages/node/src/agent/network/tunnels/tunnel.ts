/**
 * One peer on one interface: the key and the endpoint that are tried now. While probes get no answer it goes through all pairs of them,
 * the keys of one endpoint first. WireGuard itself follows a peer that sends from elsewhere, so an endpoint is written only when it is chosen.
 */
import { isEndpoint } from "./endpoints.ts";

export interface Choice {
  readonly key: string;
  readonly endpoint?: string | undefined;
}

/** How many probes in a row a choice may miss that has been answered. */
export const missesOfProven = 3;
/** WireGuard repeats a handshake only after 5 s. A new choice that was given up sooner might never be tried. */
const missesOfNew = 7;

export class Tunnel {
  /** Every choice has failed since the last answer. */
  isExhausted = false;
  #choice: Choice;
  #keys: readonly string[] = [];
  #endpoints: readonly string[] = [];
  /** Where the peer was last heard from. Behind NAT that is none of the endpoints that it names. */
  #learned: string | undefined;
  /** The endpoint that the kernel had or was given last. */
  #written: string | undefined;
  #isEndpointDue = false;
  #missesLeft = missesOfNew;
  /** The rest of this pass through the choices. Undefined while none is under way. */
  #untried: Choice[] | undefined;

  constructor(stored: Choice = { key: "" }) {
    this.#choice = stored;
    this.#learned = stored.endpoint;
  }

  get choice(): Choice {
    return this.#choice;
  }

  /** What a later agent begins with. The endpoints of a search are left out, so that a dead peer causes no writes. */
  get stored(): Choice {
    return { key: this.#choice.key, endpoint: this.#learned };
  }

  /** Takes the peer's present and next key, and its endpoints. A new key keeps the endpoint of the old one. */
  offer(keys: readonly string[], endpoints: readonly string[]): void {
    this.#keys = keys;
    this.#endpoints = endpoints;
    const { key, endpoint = endpoints[0] } = this.#choice;
    this.#choice = { key, endpoint };
    if (keys.includes(key)) return;
    this.#choice = { key: keys[0] ?? "", endpoint: this.#learned ?? endpoint };
    this.restart();
  }

  /** Leaves an endpoint that is not offered, without waiting for probes to fail. */
  keepToOffered(): void {
    const { key, endpoint } = this.#choice;
    this.#learned = undefined;
    if (this.#endpoints.length === 0 || this.#endpoints.includes(endpoint ?? "")) return;
    this.#choose({ key, endpoint: this.#endpoints[0] });
    this.restart();
  }

  /** Takes the endpoint that the kernel has. If the peer has sent from there meanwhile, that is better than a choice which is still due. */
  observe(endpoint: string | undefined): void {
    if (endpoint === undefined || endpoint === this.#written || !isEndpoint(endpoint)) return;
    this.#choice = { key: this.#choice.key, endpoint };
    this.#isEndpointDue = false;
    this.#learned = endpoint;
  }

  /** Whether the kernel must be given the endpoint. True once for each choice. */
  takeDueEndpoint(): boolean {
    const isDue = this.#isEndpointDue;
    this.#isEndpointDue = false;
    this.#written = this.#choice.endpoint;
    return isDue;
  }

  /** Forgets what has failed. */
  restart(): void {
    this.isExhausted = false;
    this.#untried = undefined;
    this.#missesLeft = missesOfNew;
  }

  answered(): void {
    this.restart();
    this.#missesLeft = missesOfProven;
    this.#learned = this.#choice.endpoint;
  }

  /** Returns whether it has made another choice. */
  missed(passesSmallPackets: boolean): boolean {
    if (--this.#missesLeft > 0) return false;
    this.#missesLeft = missesOfNew;
    this.#untried ??= this.#otherChoices();
    if (this.#untried.length === 0) {
      this.isExhausted = true;
      // No choice is better, and this one serves small requests.
      if (passesSmallPackets) return false;
      this.#untried = this.#otherChoices();
    }
    const next = this.#untried.shift();
    if (next === undefined || !this.#keys.includes(next.key)) return false;
    this.#choose(next);
    return true;
  }

  #choose(choice: Choice): void {
    this.#choice = choice;
    this.#isEndpointDue = true;
  }

  #otherChoices(): Choice[] {
    const present = this.#choice;
    const endpoints = new Set([present.endpoint, this.#learned ?? present.endpoint, ...this.#endpoints]);
    return [...endpoints]
      .flatMap((endpoint) => this.#keys.map((key) => ({ key, endpoint })))
      .filter(({ key, endpoint }) => key !== present.key || endpoint !== present.endpoint);
  }
}
