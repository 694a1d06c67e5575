export { type WaitEnded, type WaitingRoomOptions, awaitMaker, doors } from "../adapters.ts";
export { proofHeader } from "../../src/enrolment/listener.ts";
