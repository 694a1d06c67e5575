/** Chooses the instance for each forwarded connection, and opens the stream to it. */
import { setTimeout as sleep } from "node:timers/promises";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { ForwardRequest } from "@aether/core/internal/workloads/exec/routes";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { primaryRole, roleNamesOf } from "@aether/core/internal/workloads/spec/roles";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { connect } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { typedArgument, type Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseTarget, readTarget, selectPlacements } from "../../workloads/exec/instances.ts";
import { openStream, type Stream } from "../../workloads/exec/stream.ts";
import { findPort, type DeclaredPort, type PortMapping } from "./ports.ts";

interface Choice {
  readonly context: Context;
  readonly instance: InstanceShown;
  readonly ports: Template["ports"];
  readonly stale: boolean;
}

/** How long a new connection waits for an instance, as while one is replaced. */
const waitMs = 30_000;
const pauseMinMs = 250;
const pauseMaxMs = 2_000;
const rolePollMs = 1_000;
/** Each opening costs up to three TLS handshakes, so a pool that starts takes turns. */
const openingsMax = 8;

/** Waiting does not mend it: the person has lost their access. */
export const isDenied = ({ reason }: Failure): boolean => reason === "forbidden" || reason === "unauthenticated";

export class ForwardTarget {
  readonly #call: Invocation;
  readonly #shell: Shell;
  readonly #note: (text: string) => void;
  readonly #queue: (() => void)[] = [];
  /** With `--role`: the open streams, and the placement of each. */
  readonly #streams = new Map<Stream, string>();
  #isFollowingRole = false;
  #openings = 0;
  #lookup: Promise<Choice> | undefined;
  #current: InstanceShown | undefined;

  /** `note` gets lines for the person, with many repetitions. */
  constructor(call: Invocation, shell: Shell, note: (text: string) => void) {
    this.#call = call;
    this.#shell = shell;
    this.#note = note;
  }

  /** Throws what would refuse a connection. It makes none, because some programs, such as debuggers, accept only one. */
  async check(remote: PortMapping["remote"]): Promise<{ instance: InstanceShown; port: DeclaredPort }> {
    const choice = await this.#choose();
    const port = this.#portOf(choice, remote);
    await openStream(choice.context, choice.instance, { ...requestOf(choice, port), dryRun: true });
    return { instance: choice.instance, port };
  }

  /** Tries for `waitMs`, and gives null once the connection is not wanted. No byte is sent before this resolves, so none is sent twice. */
  async open(remote: PortMapping["remote"], isWanted: () => boolean): Promise<Stream | null> {
    const until = performance.now() + waitMs;
    for (let failures = 0; ; failures++) {
      try {
        return await this.#inTurn(async () => {
          if (!isWanted()) return null;
          const choice = await this.#choose();
          const stream = await openStream(choice.context, choice.instance, requestOf(choice, this.#portOf(choice, remote)));
          if (this.#call.text("role") !== undefined) this.#closeWithRole(stream, choice.instance.placement);
          return stream;
        });
      } catch (error) {
        if (!(error instanceof Failure) || isDenied(error) || performance.now() > until) throw error;
        this.#note(`a connection waits: ${error.message}\n`);
        await sleep(backoffMs(pauseMinMs, failures, pauseMaxMs));
      }
    }
  }

  #closeWithRole(stream: Stream, placement: string): void {
    this.#streams.set(stream, placement);
    void stream.end.closed.then(() => this.#streams.delete(stream));
    if (!this.#isFollowingRole) void this.#followRole();
  }

  /** Ends the connections of an instance that has lost the role. A look-up that fails changes nothing. */
  async #followRole(): Promise<void> {
    this.#isFollowingRole = true;
    while (this.#streams.size > 0) {
      await sleep(rolePollMs);
      await this.#choose().catch(() => undefined);
    }
    this.#isFollowingRole = false;
  }

  #closeAllBut(holders: readonly InstanceShown[]): void {
    for (const [stream, placement] of this.#streams) if (holders.every((one) => one.placement !== placement)) stream.end.abort();
  }

  #portOf({ ports }: Choice, remote: PortMapping["remote"]): DeclaredPort {
    return findPort(typedArgument(this.#call, "workload"), ports, remote);
  }

  async #inTurn<A>(open: () => Promise<A>): Promise<A> {
    if (this.#openings < openingsMax) this.#openings++;
    else await new Promise<void>((resume) => this.#queue.push(resume));
    try {
      return await open();
    } finally {
      const next = this.#queue.shift();
      if (next === undefined) this.#openings--;
      else next();
    }
  }

  /** Connections that come together share one request. */
  #choose(): Promise<Choice> {
    this.#lookup ??= this.#lookUp().finally(() => (this.#lookup = undefined));
    return this.#lookup;
  }

  /** It connects each time, which renews a certificate that is due. */
  async #lookUp(): Promise<Choice> {
    const { name, given } = parseTarget(this.#call);
    const connection = await connect(this.#call, this.#shell);
    try {
      const api = withStaleReads(connection.api, this.#shell);
      const previous = this.#current;
      const workload = await readTarget(api, name, { err: this.#note });
      const role = this.#call.text("role");
      if (role !== undefined) this.#closeAllBut(listHolders(workload, role));
      const instance =
        role === undefined ? chooseInstance(workload, given, previous?.placement) : chooseHolder(workload, role, given);
      if (previous !== undefined && previous.placement !== instance.placement)
        this.#note(`new connections go to ${instance.name} on ${instance.node}\n`);
      this.#current = instance;
      return { context: connection.context, instance, ports: workload.spec.template.ports, stale: api.isStale() };
    } finally {
      connection.close();
    }
  }
}

const requestOf = ({ instance, stale }: Choice, port: DeclaredPort): ForwardRequest => ({
  t: "forward",
  placement: instance.placement,
  port: port.name,
  stale,
});

/** It stays with the previous placement while that is ready. An instance that the person has named need not be ready. */
function chooseInstance(workload: WorkloadShown, given: string | undefined, previous: string | undefined): InstanceShown {
  const named = selectPlacements(workload, given);
  const ready = named.filter((instance) => instance.ready);
  const running = named.find(({ state }) => state === "running");
  const chosen = ready.find(({ placement }) => placement === previous) ?? ready[0];
  if (chosen !== undefined) return chosen;
  if (running === undefined) {
    const { name, state } = named[0] ?? workload;
    throw new Failure(
      exit.rejected,
      `${name} is not running: its state is ${state}`,
      `aether workload show ${workload.fullName ?? workload.name}`,
    );
  }
  if (given !== undefined) return running;
  throw new Failure(exit.notReady, `no instance of ${workload.name} is ready`, `to reach one anyway, name it: ${running.name}`);
}

/** Of two instances that claim to be the primary, neither counts. */
function listHolders({ instances }: WorkloadShown, role: string): readonly InstanceShown[] {
  const claimants = instances.filter(({ roles }) => roles?.includes(role));
  return role === primaryRole && claimants.length > 1 ? [] : claimants;
}

function chooseHolder(workload: WorkloadShown, role: string, given: string | undefined): InstanceShown {
  const { name, spec } = workload;
  if (given !== undefined) throw usage("--role chooses the instance", "leave out the instance, or --role");
  const roles = roleNamesOf(spec.template);
  if (!roles.includes(role))
    throw new Failure(
      exit.notFound,
      `${name} has no role ${role}`,
      roles.length === 0 ? "leave out --role" : `write ${roles.join(" or ")}`,
    );
  const [holder] = listHolders(workload, role);
  if (holder !== undefined) return holder;
  const isDisputed = workload.instances.some((instance) => instance.roles?.includes(role));
  const message = isDisputed
    ? `several instances of ${name} claim the role ${role}`
    : `no instance of ${name} has the role ${role}`;
  throw new Failure(exit.notReady, message, `aether service show ${workload.fullName ?? name}`);
}
