/**
 * Refuses all calls made with credentials of the wrong AWS account. There the cluster's machines and disks would seem to be gone, and
 * would be created again.
 */
import { flatMap, type Effect } from "effect/Effect";
import type { Disks } from "../contract/disks.ts";
import { asEffect } from "../contract/failure.ts";
import type { CloudError, Compute } from "../contract/provider.ts";
import { fault } from "./failure.ts";
import type { Sts } from "./sts.ts";

export function guardCompute(compute: Compute, after: Guard): Compute {
  return {
    ensure: (spec) => after(compute.ensure(spec)),
    get: (id) => after(compute.get(id)),
    list: (selector) => after(compute.list(selector)),
    delete: (id) => after(compute.delete(id)),
    power: (id, action) => after(compute.power(id, action)),
    label: (id, patch) => after(compute.label(id, patch)),
    awaitState: (id, want, within) => after(compute.awaitState(id, want, within)),
  };
}

export const guardDisks = (disks: Disks, after: Guard): Disks => ({
  ...disks,
  ensure: (spec) => after(disks.ensure(spec)),
  get: (ref) => after(disks.get(ref)),
  list: (selector) => after(disks.list(selector)),
  attach: (ref, machine) => after(disks.attach(ref, machine)),
  detach: (ref, machine) => after(disks.detach(ref, machine)),
  grow: (ref, sizeGiB) => after(disks.grow(ref, sizeGiB)),
  relabel: (ref, labels) => after(disks.relabel(ref, labels)),
  delete: (ref) => after(disks.delete(ref)),
});

export type Guard = <A>(effect: Effect<A, CloudError>) => Effect<A, CloudError>;

/** `account`: twelve digits. Asks STS for the caller's account before each call, until it has matched once. Fails as Auth forbidden. */
export function accountGuard(sts: Sts, account: string): Guard {
  let isOurs = false;
  const poll = asEffect(async (signal) => {
    if (isOurs) return;
    const caller = await sts.caller(signal);
    isOurs = caller.account === account;
    if (isOurs) return;
    const message = `the credentials are of account ${caller.account}, and [aws] account is ${account}`;
    throw fault({ _tag: "Auth", kind: "forbidden", op: "look whose account it is", message });
  });
  return (effect) => flatMap(poll, () => effect);
}
