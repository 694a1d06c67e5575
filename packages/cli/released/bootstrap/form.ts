import * as current from "../../src/provision/form.ts";
import { withMaker } from "../adapters.ts";

export type { Peer, Peers } from "../../src/provision/form.ts";
export const awaitLeader = withMaker(current.awaitLeader);
export const discoverPeers = withMaker(current.discoverPeers);
export const formConsensus = withMaker(current.formConsensus);
export const initialiseStore = withMaker(current.initialiseStore);
export const submit = withMaker(current.submit);
