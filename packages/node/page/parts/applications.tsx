/** Applications with their addresses and state, for the first screen and their list. */
import type { DeploymentSummary, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { href } from "../data/navigation.ts";
import type { Application, ShownState } from "../text/applications.ts";
import { Status } from "./basics.tsx";

export interface ServiceList {
  readonly services: readonly ServiceShown[];
  readonly next?: string;
}

/** A TCP address, or one with a wildcard, leads nowhere. */
export const Address = ({ of }: { readonly of: string }) =>
  /^https?:\/\/[^*]+$/.test(of) ? (
    <a class="address" href={of} target="_blank" rel="noreferrer">
      {of}
    </a>
  ) : (
    <span class="address">{of}</span>
  );

export function Addresses({ of: { addresses, services }, max }: { readonly of: Application; readonly max: number }) {
  if (addresses.length === 0)
    return <span class="quiet">{services.some(({ routes }) => routes.length > 0) ? "no entrance serves it" : "no route"}</span>;
  return (
    <span class="addresses">
      {addresses.slice(0, max).map((address) => (
        <Address key={address} of={address} />
      ))}
      {addresses.length > max && <span class="quiet">and {addresses.length - max} more</span>}
    </span>
  );
}

export const ApplicationLink = ({ name }: { readonly name: string }) => (
  <a href={href({ view: "applications", id: name })}>{name}</a>
);

/** `empty` means that no release has completed, which is a warning here. */
export const ServiceState = ({ of }: { readonly of: ShownState }) =>
  of === "empty" ? <Status of="warning">not released</Status> : <Status of={of} />;

export const DeploymentState = ({ of }: { readonly of: DeploymentSummary }) => (
  <Status of={of.isUntried ? "not tried yet" : of.state} />
);

export const stateToRank = ({ state }: Pick<Application, "state">): string => (state === "empty" ? "warning" : state);
