import { viewKey } from "../../kernel/view-key.ts";
import type { AddressRow } from "./address.ts";
import type { EndpointRow } from "./endpoint.ts";

/** A service's lasting address and its ports, under the service's id. All agents get it. */
export const addressesInView = viewKey<AddressRow>("service-address");
/**
 * Where an instance answers, under its placement's id. The nodes that watch one of its groups get it in their views, and all
 * agents get it in `broadcast` frames unless it is private.
 */
export const endpointsInView = viewKey<EndpointRow>("endpoint");
