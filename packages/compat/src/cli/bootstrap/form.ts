import * as current from "@aether/cli/internal/cluster/provision/form";
import { withMaker } from "../adapters.ts";

export type { Peer, Peers } from "@aether/cli/internal/cluster/provision/form";
export const awaitLeader = withMaker(current.awaitLeader);
export const discoverPeers = withMaker(current.discoverPeers);
export const formConsensus = withMaker(current.formConsensus);
export const initialiseStore = withMaker(current.initialiseStore);
export const submit = withMaker(current.submit);
